internal import Raft
internal import RaftApplication

/// The processes of a ``SealSimulation``. Each calls its own node, and shows the checks what it is told.
final class JobCallers: CampaignGuest, @unchecked Sendable {
    // @unchecked: used only by the thread that runs the scheduler.

    /// What each node runs from its next start on.
    var builds: [NodeID: JobBuild] = [:]
    /// The member with ``JobMistake/setting``.
    var oddMember: NodeID
    /// How many in 100 writes are claims.
    var claimShare: UInt64 = 0
    /// The longest pause between two calls of a member.
    var pause = Duration.milliseconds(200)
    /// Whether an operator accepts the state of each member at the moment when it closes.
    var acceptsHastily = false
    private(set) var members: [NodeID: JobMember] = [:]
    private(set) var claimCount = 0
    private(set) var counts = (acknowledged: 0, reads: 0, unknown: 0)
    private(set) var ledger: ReplyLedger!
    private(set) var stops: StopChecker!
    private(set) var partner: NoticePartner!

    private let plan: SealPlan
    private var world: SimulationWorld!
    private var random = RandomSource(seed: 0)
    private var writes = true
    /// What a process leaves in its directory for the next one.
    private var marks: [NodeID: ReplayMark] = [:]
    private var outvoted: Set<NodeID> = []

    init(_ plan: SealPlan) {
        self.plan = plan
        oddMember = plan.oddMember
    }

    private var now: Instant { world.scheduler.now }
    /// The running members with data, in the order of their ids.
    var all: [JobMember] { world.nodeIDs.compactMap { members[$0] } }

    /// The one with the highest term.
    var leader: JobMember? {
        let leaders = all.filter { $0.node.withStatus { $0.role == .leader } }
        return leaders.max { $0.node.withStatus(\.currentTerm) < $1.node.withStatus(\.currentTerm) }
    }

    private func voters(reachedBy leader: JobMember) -> [(reached: [NodeID], all: [NodeID])] {
        let sets = leader.node.withStatus { $0.configuration?.voterSets } ?? []
        return sets.map { voters in
            let reached = voters.filter {
                world.isUp($0) && world.network.reaches(leader.id, $0) && world.network.reaches($0, leader.id)
            }
            return (reached, voters)
        }
    }

    /// Whether a leader reaches a majority, and among it as many voters with data as a commit needs.
    ///
    /// - Parameter counts: limits the voters with data. Those that it leaves out are still there, so no witness stands in for them.
    func canCommit(_ leader: JobMember, with counts: (JobMember) -> Bool = { _ in true }) -> Bool {
        voters(reachedBy: leader).allSatisfy { reached, all in
            let withData = reached.compactMap { members[$0] }
            let counted = withData.count(where: counts)
            let majority = all.count / 2 + 1
            return counted + reached.count - withData.count >= majority && counted >= min(majority, withData.count)
        }
    }

    /// Whether a leader reaches no majority of members with data. Even with a witness, its commits then wait for an election
    /// timeout, which is longer than a handover waits for a seal.
    private func isCutOff(_ leader: JobMember) -> Bool {
        voters(reachedBy: leader).contains { reached, all in
            let dataCount = all.count { $0 != plan.profile.witness }
            return reached.count { members[$0] != nil } < min(all.count / 2 + 1, dataCount)
        }
    }

    /// Links come back only some time after a cut has ended.
    private func hasLostLinks(_ leader: JobMember) -> Bool {
        leader.node.withStatus { status in
            let voters = status.configuration?.voters ?? []
            return status.peers.count { voters.contains($0.id) && $0.isReachable } < voters.count / 2
        }
    }

    // MARK: Processes

    func enter(_ world: SimulationWorld) {
        self.world = world
        random = RandomSource(seed: world.seed)
        ledger = ReplyLedger(world)
        stops = StopChecker(world, ledger, self)
        partner = NoticePartner(world, ledger)
    }

    func makeNode(_ parts: NodeParts) throws -> any RunningNode {
        let id = parts.configuration.id
        let build = builds[id] ?? JobBuild()
        let scheduler = world.scheduler
        var configuration = parts.configuration
        configuration.applicationVersion = build.version
        guard !configuration.environment.isWitness else {
            if plan.hasEffects { configuration.environment.clocks = ClockExchange { [clock] in clock().nanoseconds } }
            return try parts.makeNode(WitnessMachine(), configuration)
        }
        configuration.acceptsChangedReplay = build.isCorrected
        configuration.environment.replayCheck = replayCheck(of: id, build)
        if outvoted.contains(id) { configuration.environment.past = .outvoted }
        let mistake = plan.mistake == .setting && id != oddMember ? .nothing : plan.mistake
        let process = JobProcess(build, mistake: mistake, seed: random.next()) { scheduler.nanoseconds }
        let member = try (plan.hasEffects ? makeApplication : makeMachine)(process, configuration, parts)
        member.node.gate.onVerdict { [unowned self] isOutvoted in
            if isOutvoted { outvoted.insert(id) } else { outvoted.remove(id) }
        }
        members[id] = member
        callRegularly(member)
        return member.node
    }

    /// Returns the time since 1970.
    private var clock: @Sendable () -> Duration { { [unowned self] in .seconds(1_893_456_000) + now } }

    private func replayCheck(of id: NodeID, _ build: JobBuild) -> ReplayCheck {
        let name = "build \(build.number)"
        // The operator follows the advice of a start that is refused, and removes the mark.
        let earlier = marks[id].flatMap { $0.build == name || build.isCorrected ? $0 : nil }
        return ReplayCheck(earlier: earlier, build: name, fingerprint: StateFingerprint.of) { [unowned self] in
            marks[id] = $0
        }
    }

    private func makeMachine(_ process: JobProcess, _ configuration: Configuration, _ parts: NodeParts) throws
        -> JobMember
    {
        let engine = try PlainEngine<JobMachine>(
            configuration, on: parts.loops.loop, wallClock: clock, logger: parts.logger
        ) { configuration throws(RaftError) in try parts.makeNode(JobMachine(process: process), configuration) }
        return JobMember(engine, process, parts, now: now)
    }

    private func makeApplication(_ process: JobProcess, _ configuration: Configuration, _ parts: NodeParts) throws
        -> JobMember
    {
        process.onClaim = { [partner] in partner?.claims.insert($0) }
        let engine = try ApplicationEngine<JobApplication>(
            configuration, on: parts.loops.loop, wallClock: clock, logger: parts.logger
        ) { configuration throws(RaftError) in
            try parts.makeNode(HostedApplication(JobApplication(process: process)), configuration)
        }
        engine.setPerformer(
            EffectPerformer(maximumConcurrent: 4) { [unowned self, lifetime = parts.lifetime] effect, id, _, ended in
                guard let member = members[lifetime.node] else { return }
                checkOpen(member, for: "runs effect \(id)")
                partner.begin(effect, id, on: member)
                later(within: .milliseconds(150), in: lifetime) { [self] in
                    partner.finish(effect)
                    ended(nil)
                }
            })
        return JobMember(engine, process, parts, now: now)
    }

    func ended(_ node: NodeID, losingPower: Bool) {
        counts.unknown += members.removeValue(forKey: node)?.openWriteCount ?? 0
        // A mark is not synced.
        if losingPower, random.next() % 2 == 0 { marks[node] = nil }
    }

    func appended(_ entry: Entry) { stops.appended(entry) }

    // MARK: Calls

    private func later(within limit: Duration, in lifetime: ProcessLifetime, _ body: @escaping () -> Void) {
        world.scheduler.schedule(after: Int64(random.next() % UInt64(limit.nanoseconds)), lifetime: lifetime, body)
    }

    private func callRegularly(_ member: JobMember) {
        later(within: pause, in: member.lifetime) { [self] in
            if writes, member.openWriteCount < 2, random.next() % 3 > 0 {
                write(at: member)
            } else {
                read(random.pick([.linearizable, .linearizable, .local]), at: member)
            }
            callRegularly(member)
        }
    }

    func write(at member: JobMember) {
        let earlier = ledger.acknowledged.suffix(20).map { JobBoard.Command.recall(entry: $0) }
        let command = random.next() % 100 < claimShare ? .claim : random.pick(earlier + [.list, .list, .list, .list])
        member.openWriteCount += 1
        member.write(command) { [self, began = now] result in
            guard member.lifetime.isAlive else { return }
            member.openWriteCount -= 1
            guard case .success(let reply) = result else {
                counts.unknown += 1
                return
            }
            if case .claim = command { claimCount += 1 }
            counts.acknowledged += 1
            member.wroteAt = began
            stops.followCommits()
            ledger.acknowledge(reply, to: command, began: began)
        }
    }

    private func read(_ consistency: ReadConsistency, at member: JobMember) {
        member.read(consistency) { [self, began = now] board, index in
            guard member.lifetime.isAlive else { return }
            counts.reads += 1
            checkOpen(member, for: "serves a read")
            ledger.check(board.values, after: index, in: "a read at node \(member.id) after entry \(index)")
            if case .linearizable = consistency { member.lastRead = (began, board) }
        }
    }

    func offer(_ member: JobMember) {
        world.say("the operator accepts the state of node \(member.id)")
        member.isOfferedUntil = now + JobMember.operatorTimeout
        member.acceptState()
    }

    // MARK: Checks

    /// Invariant S4: A closed member serves no read and runs no effect. S2 covers its snapshots and its replies.
    private func checkOpen(_ member: JobMember, for action: @autoclosure () -> String) {
        stops.followCommits()
        if member.node.gate.isOutvoted { world.fail("S4", "node \(member.id) is closed, and \(action())") }
    }

    /// Call it after each event of a node.
    func observe(_ id: NodeID) {
        stops.followCommits()
        guard let member = members[id] else { return }
        let hasClosed = member.noteGate(now: now)
        member.node.withStatus { status in
            guard status.role != .stopped else { return }
            checkStorage(of: member, status)
            guard status.role == .leader else { return }
            ledger.noteLeader(member, of: status.currentTerm)
            stops.noteLeader(status)
        }
        if outvoted.contains(id) { noteLoss(of: member) }
        if hasClosed, acceptsHastily { offer(member) }
    }

    /// Notes that a member can seal nothing more, if it leads.
    func noteLoss(of member: JobMember) {
        let term = member.node.withStatus { $0.role == .leader ? $0.currentTerm : nil }
        if let term { ledger.leaderships[term]?.lostAt = now }
    }

    /// Invariant S5: A member purges no entry whose reply is not sealed, unless another member's snapshot replaces its log.
    private func checkStorage(of member: JobMember, _ status: NodeStatus) {
        let earlier = member.stored
        member.stored = (status.snapshot?.id, status.purged)
        guard let earlier, let snapshot = status.snapshot else { return }
        let isOwn = snapshot.id.builder == status.incarnation
        let values = member.process.lineage.values
        if isOwn, snapshot.id != earlier.snapshot {
            let index = snapshot.last.index
            ledger.check(values, after: index, in: "the snapshot of node \(member.id) after entry \(index)")
        }
        guard status.purged > earlier.purged, isOwn || status.purged < snapshot.last.index else { return }
        let unsealed = values.keys.filter { $0 <= status.purged.rawValue && !ledger.isDecided($0) }
        guard let entry = unsealed.min() else { return }
        world.fail("S5", "node \(member.id) has purged through entry \(status.purged), but \(entry) is not sealed")
    }

    /// Call it regularly, and after each fault.
    func look() {
        let ids = world.nodeIDs
        let isWhole = ids.allSatisfy { id in world.isUp(id) && ids.allSatisfy { world.network.reaches(id, $0) } }
        if !isWhole { ledger.disturbedAt = now }
        for member in all where !isWhole && (isCutOff(member) || hasLostLinks(member)) { noteLoss(of: member) }
        ledger.checkDelay()
        stops.checkQuorum()
    }

    func rest() { writes = false }

    func end() {
        members = [:]
        stops = nil
    }

    // The simulation ends a run by itself. The callers start with their processes.
    func begin() {}
    func lostDisk(of node: NodeID) {}
    func beginAudit(writes: Int, through nodes: [NodeID]) {}
    var auditIsDone: Bool { true }
    func remaining(on nodes: [NodeID]) -> Violation? { nil }
    func judge(isCutShort: Bool) {}
}
