internal import RaftAdminTool

/// An operator does routine work on single nodes, while a program at each member writes and reads. All checks of a
/// `Simulation` apply, too. The same seed gives the same run.
package enum RoutineSimulation {
    package static func run(
        seed: UInt64, hasCrashes: Bool, onLine: (@Sendable (String) -> Void)? = nil
    ) throws -> SimulationReport {
        // A session keeps each of these kinds of output in another way.
        switch seed % 3 {
        case 0: try RoutineOperator(seed, hasCrashes, onLine) { $0 }.run()
        case 1: try RoutineOperator(seed, hasCrashes, onLine) { [$0] }.run()
        default: try RoutineOperator(seed, hasCrashes, onLine) { _ in () }.run()
        }
    }
}

/// Begins each step at the instant at which the previous one reports success, as a script would.
private final class RoutineOperator<Output: Sendable> {
    private typealias Node = RoutineCallers<Output>.Node
    private typealias Completion = @Sendable (Result<Void, RaftError>) -> Void

    private let plan: RoutinePlan
    private let callers: RoutineCallers<Output>
    private let world: Simulation
    private var random: RandomSource
    private var voters: [SimulatedNode]
    private var spares: [SimulatedNode]
    /// The nodes that the operator has stopped. All others are started again after a crash.
    private var stopped: Set<NodeID> = []
    private var mayCrash = true

    init(
        _ seed: UInt64, _ hasCrashes: Bool, _ onLine: (@Sendable (String) -> Void)?,
        output: @escaping @Sendable (_ count: UInt64) -> Output
    ) throws {
        random = RandomSource(seed: seed ^ 0x726F_7574)
        plan = RoutinePlan(seed: seed, hasCrashes: hasCrashes, using: &random)
        callers = RoutineCallers(plan, output: output)
        world = try Simulation(seed: seed, profile: plan.profile, guest: callers, onLine: onLine)
        voters = Array(world.nodes.prefix(plan.profile.nodeCount))
        spares = Array(world.nodes.dropFirst(plan.profile.nodeCount))
    }

    func run() throws -> SimulationReport {
        defer { world.end() }
        world.say("\(voters.count) voters; \(plan.profile.layout); restores take \(plan.restoreTime); \(Output.self)")
        world.begin()
        try settle()
        // Enough for a snapshot, after which the log is purged.
        if let program = callers.programs[random.pick(voters).id] {
            for _ in 0..<520 { callers.call(program, .write) }
        }
        // A leader tolerates a second of lag, so in a younger cluster even an empty state counts as caught up.
        try pass(.seconds(2))
        var events = [restartAll, restartOne, handOver, handOverWithReads, replace, backUp, renewCertificates]
        if voters.count == 3 { events += [grow] }
        events = Array(events.shuffled(using: &random).prefix(5))
        for event in events { try event() }
        mayCrash = false
        try settle()
        callers.rest()
        try wait("some calls have not ended") { callers.programs.values.allSatisfy(\.openCalls.isEmpty) }
        try world.converge(voters, "L4", "the logs did not converge")
        if !plan.hasCrashes { world.say("longest pause: \(callers.longestPause) of \(plan.maximumPause)") }
        let counts = callers.counts
        return SimulationReport(
            events: world.scheduler.eventCount, virtualTime: world.scheduler.now, acknowledged: counts.acknowledged,
            reads: counts.reads, unknown: counts.unknown, committed: world.checker.committed.count,
            faults: events.count, highestTerm: world.checker.termHighest, marks: world.tally.marks, trace: world.trace)
    }

    // MARK: Events

    private func restartAll() throws {
        for node in voters.shuffled(using: &random) { try restart(node) }
    }

    /// The handover meets a member that has only just started.
    private func restartOne() throws {
        let node = random.pick(voters)
        try restart(node)
        try handOver(to: random.pick([node, nil]))
    }

    private func handOver() throws { try handOver(to: random.pick([random.pick(voters), nil])) }

    private func handOverWithReads() throws {
        guard !plan.hasCrashes else { return try handOver() }
        try settle()
        callers.usesRead = true
        try handOver()
        try settle()
        callers.usesRead = false
        try wait("some reads have not ended") {
            !callers.programs.values.contains { $0.openCalls.values.contains { $0.kind == .read } }
        }
    }

    private func grow() throws {
        let added = [try addSpare(), try addSpare()]
        try changeVoters(to: voters + added)
        if random.pick([true, false]) { try handOver(to: added[1]) }
    }

    private func replace() throws {
        let old = random.pick(voters)
        let new = try addSpare()
        if random.pick([true, false]) {
            try stop(old)
        } else {
            // A removed member cannot learn what became of its calls.
            callers.drained.insert(old.id)
            try wait("node \(old.id) still has calls") { callers.programs[old.id]?.openCalls.isEmpty ?? true }
        }
        try changeVoters(to: voters.filter { $0 !== old } + [new])
        if !stopped.contains(old.id) { try stop(old) }
        if random.pick([true, false]) { try handOver(to: new) }
    }

    private func backUp() throws {
        let node = random.pick(voters)
        beginStep("node \(node.id) makes a snapshot")
        _ = try ask(node) { node, done in node.triggerSnapshot { done($0.map { _ in }) } }
    }

    private func renewCertificates() throws {
        for node in voters.shuffled(using: &random) {
            beginStep("the links of node \(node.id) are closed")
            // A candidate repeats a lost request for a vote only in its next round.
            if world.leader(of: voters) == nil {
                callers.excuse(for: plan.profile.configuration.electionTimeout.upperBound)
            }
            world.network.closeLinks(of: node.id)
            try pass(plan.roundTrip * random.pick([0, 1, 4]))
        }
    }

    // MARK: Steps

    private func beginStep(_ line: String) {
        world.say(line)
        callers.surge()
        guard plan.hasCrashes, random.next() % 3 == 0 else { return }
        // Often the leader, and now and then a majority.
        let victims = random.pick([[leader], [leader], [random.pick(voters)], [leader, random.pick(voters)]])
        for node in victims.compactMap(\.self) { crashSoon(node) }
    }

    private func crashSoon(_ node: SimulatedNode) {
        callers.later(within: plan.roundTrip * 4) { [self] in
            guard mayCrash, node.isUp else { return }
            world.say("node \(node.id) crashes")
            node.crash(losingPower: random.pick([true, false]))
            world.scheduler.schedule(after: random.pick([0, 100_000_000, 3_000_000_000])) { [self] in
                if !stopped.contains(node.id) { node.start() }
            }
        }
    }

    private func restart(_ node: SimulatedNode) throws {
        try stop(node)
        stopped.remove(node.id)
        node.start()
        try wait("node \(node.id) has not started") { node.role != .stopped }
    }

    /// Stops a node as soon as `raft member may-stop` agrees.
    private func stop(_ node: SimulatedNode) throws {
        try poll("node \(node.id) may not stop") {
            let answers = world.nodes.compactMap { callers.programs[$0.id]?.node }.map { node in
                var status = MemberStatus(node.status)
                status.unavailableReason = node.unavailableReason
                return status
            }
            let isStarting = node.isUp && node.role == .stopped
            return !isStarting && answers.refusal(ofStopping: node.id) == nil
        }
        beginStep("node \(node.id) stops")
        stopped.insert(node.id)
        let program = callers.programs[node.id]
        program?.isStopping = true
        let result = try ask(node) { $0.stop(completion: $1) }
        if result != nil, let call = program?.openCalls.values.min(by: { $0.serial < $1.serial }) {
            throw world.failed("C3", "the node has stopped without an answer to \(call.name)")
        }
        node.crash(losingPower: false)
    }

    private func handOver(to target: SimulatedNode?) throws {
        try askLeader("hand over to \(target.map { "node \($0.id)" } ?? "any node")") { node, done in
            guard node.settings.id != target?.id else { return done(.success(())) }
            node.leadership.transfer(to: target?.id, completion: done)
        }
    }

    private func addSpare() throws -> SimulatedNode {
        let node = spares.removeFirst()
        let request = MembershipRequest.add(node.id, address: "simulated:\(node.id)")
        try askLeader("add node \(node.id)") { $0.membership.perform(request, blocking: true, completion: $1) }
        return node
    }

    private func changeVoters(to nodes: [SimulatedNode]) throws {
        let request = MembershipRequest.replaceVoters(nodes.map(\.id), keepingOthers: false)
        try askLeader("change the voters to \(nodes.map(\.id))") { $0.membership.perform(request, completion: $1) }
        voters = nodes
    }

    // MARK: Requests

    private var leader: SimulatedNode? {
        let leaders = world.nodes.filter { $0.role == .leader }
        return leaders.max { $0.node?.status.currentTerm ?? 0 < $1.node?.status.currentTerm ?? 0 }
    }

    /// Returns nil if the node is down, or crashes before it answers.
    private func ask(_ node: SimulatedNode, _ request: (Node, @escaping Completion) -> Void) throws
        -> Result<Void, RaftError>?
    {
        guard let program = callers.programs[node.id] else { return nil }
        let answer = Locked<Result<Void, RaftError>?>(nil)
        request(program.node) { result in answer.withLock { $0 = result } }
        try wait("node \(node.id) does not answer") { !program.lifetime.isAlive || answer.withLock { $0 != nil } }
        return answer.withLock { $0 }
    }

    /// Repeats a request until a leader reports success.
    ///
    /// Invariant C5: Each of the operator's steps ends within a minute. Without crashes, no change of voters is refused
    /// for a learner whose blocking add has returned.
    private func askLeader(_ what: String, _ request: (Node, @escaping Completion) -> Void) throws {
        beginStep(what)
        try poll("no leader could \(what)") {
            guard let leader, let result = try ask(leader, request) else { return false }
            guard let error = result.failure else { return true }
            world.say("node \(leader.id) cannot \(what): \(error)")
            if error.code == .transferTimedOut { callers.excuse(for: .zero) }
            if error.code == .learnerLags, !plan.hasCrashes { throw world.failed("C5", "cannot \(what): \(error)") }
            return false
        }
    }

    // MARK: Time

    private func settle() throws {
        try poll("the cluster has not settled") {
            world.leader(of: voters) != nil
                && voters.allSatisfy { callers.programs[$0.id].map(callers.isInService) ?? false }
        }
    }

    /// Like ``wait(_:until:)``, for a condition that is too expensive to check after every event.
    private func poll(_ what: String, until isDone: () throws -> Bool) throws {
        let deadline = world.scheduler.now + .seconds(60)
        while try !isDone() {
            guard world.scheduler.now < deadline else { throw world.failed("C5", what) }
            try pass(.milliseconds(50))
        }
    }

    private func pass(_ time: Duration) throws {
        let end = world.scheduler.now + time
        world.scheduler.schedule(after: Int64(time / .nanoseconds(1)) + 1) {}
        try wait("time stands still") { world.scheduler.now >= end }
    }

    private func wait(_ what: String, until isDone: () -> Bool) throws {
        let deadline = world.scheduler.now + .seconds(60)
        while !isDone() {
            guard world.scheduler.now < deadline else { throw world.failed("C5", what) }
            try world.step()
            if let id = world.scheduler.lastNode { callers.observe(id) }
            if world.scheduler.eventCount % 1024 == 0 { callers.judge(isCutShort: true) }
        }
    }
}
