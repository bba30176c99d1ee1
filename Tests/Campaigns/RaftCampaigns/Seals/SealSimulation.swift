internal import Raft

/// Runs a program whose `apply` depends on the order of a `Set`, a clock, random numbers or the build, on single nodes and under
/// faults. A ``ReplyLedger`` judges all that it shows. The same seed gives the same run.
///
/// All checks of a ``Simulation`` apply, too, except those that compare the replies of members.
package final class SealSimulation {
    /// Longer than the longest pause between two repairs of a member.
    private static let patience = Duration.seconds(660)

    let plan: SealPlan
    let callers: JobCallers
    let world: Simulation
    var random: RandomSource
    /// The number of the newest build.
    var buildCount = 0
    var faultCount = 0
    /// Tells a partition from the one that has replaced it.
    var cutCount = 0

    package init(seed: UInt64, onLine: (@Sendable (String) -> Void)? = nil) throws {
        random = RandomSource(seed: seed ^ 0x7365_616C)
        plan = SealPlan(seed: seed, using: &random)
        callers = JobCallers(plan)
        world = try Simulation(seed: seed, profile: plan.profile, guest: callers, onLine: onLine)
        world.tally.sessions = nil
        world.checker.mayCloseMembers = plan.mistake != .nothing
        for node in world.nodes { node.isProgramCorrect = plan.mistake == .nothing }
    }

    package func run() throws -> SimulationReport {
        defer { world.end() }
        world.say("\(plan)")
        world.begin()
        lookRegularly()
        try awaitService("L2")
        if plan.mistake == .setting, random.pick([true, false]) { try runOddFollower() }
        if plan.mistake == .changedApply, random.pick([true, false]) { try goBack() }
        if random.pick([true, false, false]) {
            try runFaults()
            try awaitRest()
            try operate()
        }
        try runFaults()
        let isCopied = try awaitRest()
        // No digest may have shown a hidden difference yet. A stop that begins after the release does not end with it.
        if random.pick([true, true, false]), plan.mistake != .hiddenDate || isCopied {
            try releaseCorrection(losesNothing: isCopied)
        } else {
            try operate()
        }
        try audit()
        let counts = callers.counts
        return SimulationReport(
            events: world.scheduler.eventCount, virtualTime: now, acknowledged: counts.acknowledged,
            reads: counts.reads, unknown: counts.unknown, committed: world.checker.committed.count, faults: faultCount,
            highestTerm: world.checker.termHighest, marks: world.tally.marks, trace: world.trace)
    }

    var now: Instant { world.scheduler.now }
    var newestBuild: JobBuild { callers.builds.values.max { $0.number < $1.number } ?? JobBuild() }

    /// Returns a build that no member has run.
    func makeBuild(_ change: (inout JobBuild) -> Void) -> JobBuild {
        var build = newestBuild
        buildCount += 1
        build.number = buildCount
        build.version += random.pick([0, 1])
        change(&build)
        world.say("the next release is \(build)")
        return build
    }

    // MARK: Without faults

    /// S7: one odd follower beside a matching quorum stops nothing.
    private func runOddFollower() throws {
        guard callers.all.count >= 3, callers.leader?.id != plan.oddMember else { return }
        callers.claimShare = 50
        try pass(.seconds(2))
        callers.claimShare = 0
        if callers.stops.stopCount > 0 { throw failed("S7", "node \(plan.oddMember) alone has stopped the writes") }
    }

    /// S9: all members get a release that changes `apply` at once, and the earlier one comes back.
    private func goBack() throws {
        callers.claimShare = 100
        try wait("L2", "no claim succeeds") { callers.claimCount > 2 }
        callers.claimShare = 0
        try pass(.seconds(1))
        let earlier = newestBuild
        replaceAll(by: makeBuild { $0.position = 1 })
        try pass(.seconds(3))
        // A snapshot may cover the claims.
        guard callers.all.allSatisfy(\.isClosed) else { return }
        guard callers.stops.version == earlier.version else {
            throw failed("S9", "the version has risen, although the release closes all voters")
        }
        replaceAll(by: earlier)
        try awaitService("S9")
    }

    // MARK: After faults

    /// Waits until all members are open, or no voter matches. Returns whether writes are stopped and the state is copied.
    ///
    /// Invariant S8: During a stop, reads go on, and every member gets the state that answered and keeps it in a snapshot. So it
    /// survives a kill of all members, and a corrected release loses no reply.
    @discardableResult
    private func awaitRest() throws -> Bool {
        try awaitSteady("S11", "a member stays closed beside one that matches") {
            callers.leader.map { $0.isClosed ? noVoterMatches($0) : !callers.all.contains(where: \.isClosed) } ?? false
        }
        guard callers.stops.stop != nil, callers.leader?.isClosed == false else { return false }
        try wait("S8", "a member has no snapshot of the stopped state") {
            callers.all.allSatisfy { $0.node.withStatus { $0.snapshot?.last.index ?? 0 } >= callers.stops.lastNote }
        }
        try wait("S6", "effects that have begun wait for the stop") { callers.partner.hasFinishedAllBegun }
        if random.pick([true, false]) { strike(.blackout) }
        let began = now
        try wait("S8", "a member serves no read during the stop") { haveRead(since: began) }
        return callers.stops.stop != nil
    }

    private func noVoterMatches(_ leader: JobMember) -> Bool {
        let purged = leader.node.withStatus(\.purged)
        return voters.allSatisfy { $0.isClosed || $0.node.withStatus(\.last.index) < purged }
    }

    /// Those with data.
    private var voters: [JobMember] {
        callers.all.filter { world.checker.committedConfiguration?.isVoter($0.id) == true }
    }

    /// Invariant S11: If a voter matches, all members open without an operator. A corrected release with `acceptsChangedReplay`
    /// brings the whole service back without one, unless only a later digest shows the difference. So does an operator who ends the stop or accepts a state. In the end all
    /// members have one state, and the version of their release.
    private func releaseCorrection(losesNothing: Bool) throws {
        let acceptanceCount = callers.ledger.acceptanceCount
        let build = makeBuild {
            $0.isCorrected = true
            $0.position = random.pick([0, $0.position])
        }
        callers.claimShare = random.pick([0, 30])
        if random.pick([true, false, false]) {
            replaceAll(by: build)
        } else {
            for node in world.nodes.shuffled(using: &random) {
                update(node, to: build)
                try pass(.milliseconds(random.pick([300, 1500])))
            }
        }
        try awaitService("S11")
        if losesNothing, callers.ledger.acceptanceCount > acceptanceCount {
            throw failed("S8", "the corrected release has given up answers, although the state was copied")
        }
    }

    /// Does what the status advises, until the service is back.
    private func operate() throws {
        try awaitService("S11") {
            guard let leader = callers.leader else { return }
            if !leader.isClosed, leader.isStopped {
                world.say("the operator lets writes go on")
                leader.resumeWrites()
            } else if leader.isClosed, noVoterMatches(leader), callers.all.allSatisfy({ $0.isOfferedUntil < now }) {
                callers.offer(random.pick(voters.filter(\.isClosed) + [leader]))
            }
        }
    }

    private func audit() throws {
        callers.rest()
        try wait("S3", "a reply is never sealed") { callers.ledger.isSettled }
        try wait("S6", "an effect is never done") { callers.stops.stop != nil || callers.partner.hasFinishedAll }
        let began = now
        try awaitSteady("S11", "the members keep different states") {
            haveRead(since: began) && callers.all.allSatisfy { $0.lastRead?.board == callers.all[0].lastRead?.board }
        }
        try wait("S11", "the version does not rise") {
            callers.stops.stop != nil || callers.stops.version == newestBuild.version
        }
        let values = callers.all[0].lastRead?.board.values ?? [:]
        if let entry = callers.ledger.acknowledged.first(where: { values[$0] == nil }) {
            throw failed("S2", "the final state lacks entry \(entry)")
        }
    }

    // MARK: Time

    private func haveRead(since began: Instant) -> Bool {
        callers.all.count == world.nodes.count(where: { !$0.settings.environment.isWitness })
            && callers.all.allSatisfy { $0.lastRead?.began ?? .zero >= began }
    }

    /// Waits until every member has served a write and a read, and nothing has been wrong since.
    private func awaitService(_ invariant: String, meanwhile act: () -> Void = {}) throws {
        var began = now
        try awaitSteady(invariant, "the service does not come back") {
            act()
            if callers.stops.stop != nil || callers.all.contains(where: \.isClosed) { began = now }
            return haveRead(since: began) && callers.all.allSatisfy { $0.wroteAt >= began }
        }
    }

    /// Waits until a condition has held for a second. Callers slow down during a long wait.
    private func awaitSteady(_ invariant: String, _ what: String, until holds: () -> Bool) throws {
        let began = now
        let usualPause = callers.pause
        defer { callers.pause = usualPause }
        var since = now
        while now - since < .seconds(1) {
            guard now - began < Self.patience else { throw failed(invariant, what) }
            callers.pause = min(max(usualPause, (now - began) / 10), .seconds(5))
            try pass(.milliseconds(200))
            if !holds() { since = now }
        }
    }

    func wait(_ invariant: String, _ what: String, until isDone: () -> Bool) throws {
        let deadline = now + .seconds(30)
        while !isDone() {
            guard now < deadline else { throw failed(invariant, what) }
            try pass(.milliseconds(50))
        }
    }

    func pass(_ time: Duration, until isDone: () -> Bool = { false }) throws {
        let end = now + time
        world.scheduler.schedule(after: time.nanoseconds) {}
        while now < end, !isDone() {
            try world.step()
            if let id = world.scheduler.lastNode { callers.observe(id) }
        }
    }

    private func lookRegularly() {
        callers.look()
        world.scheduler.schedule(after: 50_000_000) { [self] in lookRegularly() }
    }

    private func failed(_ invariant: String, _ what: String) -> Violation {
        let lines = callers.all.map { member in
            let obstacle = member.node.gate.reason ?? member.node.withStatus(\.writeStop) ?? "serves"
            return "\n  node \(member.id), build \(member.process.build.number): \(obstacle)"
        }
        return world.failed(invariant, what + lines.joined())
    }
}
