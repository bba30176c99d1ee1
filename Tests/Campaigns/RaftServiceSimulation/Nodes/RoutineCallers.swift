/// The programs of a ``RoutineSimulation``: each holds a node, calls it, and checks what it is told.
final class RoutineCallers<Output: Sendable>: CampaignGuest, @unchecked Sendable {
    // @unchecked: used only by the thread that runs the scheduler.
    typealias Node = RaftNode<CountingMachine<Output>>

    /// One process, from its start to its end.
    final class Program: @unchecked Sendable {
        let node: Node
        let lifetime: ProcessLifetime
        var isStopping = false
        fileprivate let applyLoop: SimulatedLoop?
        /// The end of the last snapshot that it has begun to restore, and when its state machine is free again.
        fileprivate var restoredIndex: LogIndex = 0
        fileprivate var busyUntil = Instant.zero
        fileprivate let startedAt: Instant
        /// When it first knew a leader.
        fileprivate var joinedAt: Instant?
        fileprivate(set) var openCalls: [UInt64: Call] = [:]

        fileprivate init(_ node: Node, _ parts: NodeParts) {
            self.node = node
            lifetime = parts.lifetime
            startedAt = parts.loops.loop.now
            applyLoop = parts.loops.apply as? SimulatedLoop
        }
    }

    enum Kind { case write, query, read }

    struct Call {
        let serial: UInt64
        let kind: Kind
        let node: NodeID
        let timeout: Duration
        let began: Instant
        let isAfterStop: Bool
        /// The highest count that any caller had seen before.
        let seenCount: UInt64

        var name: String { "\(kind) \(serial) at node \(node)" }
    }

    private let plan: RoutinePlan
    private let output: @Sendable (_ count: UInt64) -> Output
    private var world: SimulationWorld!
    private var random = RandomSource(seed: 0)
    private(set) var programs: [NodeID: Program] = [:]
    private var applied: [UInt64: (id: LogID, count: UInt64)] = [:]
    private var lastSerial: UInt64 = 0
    private var seenCount: UInt64 = 0
    private var isResting = false
    /// Whether the callers also use `read`, which promises to ride out only a handover.
    var usesRead = false
    /// The members whose callers the operator has sent elsewhere.
    var drained: Set<NodeID> = []
    private var excusedUntil = Instant.zero
    private(set) var longestPause = Duration.zero
    private(set) var counts = (acknowledged: 0, reads: 0, unknown: 0)

    init(_ plan: RoutinePlan, output: @escaping @Sendable (_ count: UInt64) -> Output) {
        self.plan = plan
        self.output = output
    }

    private var now: Instant { world.scheduler.now }

    // MARK: Processes

    func enter(_ world: SimulationWorld) {
        self.world = world
        random = RandomSource(seed: world.seed)
    }

    func makeNode(_ parts: NodeParts) throws -> any RunningNode {
        let id = parts.configuration.id
        let checker = world.checker
        let machine = CountingMachine<Output> { [unowned self] logEnd in
            if let program = programs[id], logEnd.index > program.restoredIndex { occupy(program, "replays its log") }
        } onApply: { [unowned self] serial, entry, count in
            checker.applied(serial, at: entry, on: id, state: count)
            applied[serial] = (entry, count)
            return output(count)
        } onRestore: { count, lastCommand, last in
            checker.restored(count, after: lastCommand, through: last, on: id)
        }
        let program = Program(try parts.makeNode(machine, parts.configuration), parts)
        programs[id] = program
        callRegularly(program)
        return program.node
    }

    func ended(_ node: NodeID, losingPower: Bool) {
        counts.unknown += programs.removeValue(forKey: node)?.openCalls.count ?? 0
    }

    /// Lets time pass before a snapshot is restored. `restore` itself cannot, because an event takes no time.
    func observe(_ id: NodeID) {
        guard let program = programs[id] else { return }
        if program.joinedAt == nil, program.node.withStatus({ $0.leader != nil }) { program.joinedAt = now }
        guard plan.restoreTime > .zero else { return }
        let end = world.checker.snapshotEnd(of: id)
        guard end > max(program.restoredIndex, program.node.gate.lastApplied) else { return }
        program.restoredIndex = end
        occupy(program, "restores a snapshot")
    }

    private func occupy(_ program: Program, _ work: String) {
        guard plan.restoreTime > .zero else { return }
        world.say("node \(program.lifetime.node) \(work)")
        program.applyLoop?.hang(nanoseconds: plan.restoreTime.nanoseconds)
        program.busyUntil = max(program.busyUntil, now) + plan.restoreTime
    }

    /// Whether a load balancer would send callers to this program.
    func isInService(_ program: Program) -> Bool {
        program.lifetime.isAlive && !drained.contains(program.lifetime.node) && program.node.gate.isOpen
            && now >= program.busyUntil
    }

    // MARK: Calls

    private func callRegularly(_ program: Program) {
        later(within: .milliseconds(600), at: program) { [self] in
            call(program)
            callRegularly(program)
        }
    }

    /// Makes calls at every member within the next round trips, so that some meet each phase of the operator's step.
    func surge() {
        let all = world.nodeIDs.compactMap { programs[$0] }
        for program in all {
            for _ in 0..<3 {
                later(within: plan.roundTrip * random.pick([0, 1, 4]), at: program) { [self] in call(program) }
            }
        }
        guard random.next() % 6 == 0 else { return }
        let program = random.pick(all)
        later(within: plan.roundTrip * random.pick([0, 2]), at: program) { [self] in
            for _ in 0..<400 { call(program) }
        }
    }

    /// Runs `body` at a random time, unless the program has ended by then.
    func later(within limit: Duration, at program: Program? = nil, _ body: @escaping () -> Void) {
        let delay = random.next() % UInt64(limit.nanoseconds + 1)
        world.scheduler.schedule(after: Int64(delay), lifetime: program?.lifetime, body)
    }

    func call(_ program: Program, _ given: Kind? = nil) {
        guard !isResting, isInService(program) else { return }
        lastSerial += 1
        let call = Call(
            serial: lastSerial, kind: given ?? random.pick([.write, .write, .write, usesRead ? .read : .query]),
            node: program.lifetime.node, timeout: random.pick(plan.timeouts), began: now,
            isAfterStop: program.isStopping, seenCount: seenCount)
        program.openCalls[call.serial] = call
        switch call.kind {
        case .write:
            let wantsID = random.pick([true, false])
            program.node.write(.init(serial: call.serial), timeout: call.timeout, wantsID: wantsID) { [self] result in
                finish(call, at: program, result.map { count(of: call, told: $0.output, $0.id, wantsID: wantsID) })
            }
        case .query:
            program.node.query(timeout: call.timeout) {
                $0.count
            } completion: { [self] in
                finish(call, at: program, $0)
            }
        case .read:
            program.node.read(timeout: call.timeout) {
                $0.count
            } completion: { [self] result in
                finish(call, at: program, result.map { (try? $0.get()) ?? 0 })
            }
        }
    }

    // MARK: Checks

    /// Returns the count after an acknowledged write. I18 checks that no other entry applies it.
    ///
    /// Invariant C1: An acknowledged write is applied exactly once, and returns the output and the id of the entry that
    /// applied it. Writes and queries are linearizable.
    private func count(of call: Call, told: Output, _ id: LogID?, wantsID: Bool) -> UInt64 {
        guard let truth = applied[call.serial] else {
            world.fail("C1", "\(call.name) was acknowledged, but never applied")
            return 0
        }
        let expected = output(truth.count)
        let isRight = told as? UInt64 == expected as? UInt64 && told as? [UInt64] == expected as? [UInt64]
        if !isRight || id != truth.id && (wantsID || id != nil) {
            world.fail("C1", "\(call.name) returned \(told) and \(id as Any) instead of \(expected) and \(truth.id)")
        }
        return truth.count
    }

    private func finish(_ call: Call, at program: Program, _ result: Result<UInt64, RaftError>) {
        guard program.lifetime.isAlive else { return }
        guard program.openCalls.removeValue(forKey: call.serial) != nil else {
            return world.fail("C1", "\(call.name) was answered twice")
        }
        checkTimeout(of: call)
        checkPause(of: call, at: program)
        switch result {
        case .success(let count):
            if count < call.seenCount + (call.kind == .write ? 1 : 0) {
                world.fail("C1", "\(call.name) saw the count \(count), but an earlier call saw \(call.seenCount)")
            }
            seenCount = max(seenCount, count)
            if call.kind == .write { counts.acknowledged += 1 } else { counts.reads += 1 }
        case .failure(let error):
            if error.outcome == .nothingHappened { world.checker.refused(call.serial) } else { counts.unknown += 1 }
            check(error, of: call, at: program)
        }
    }

    /// Invariant C2: No routine event fails a `write` or a `query`, and no handover fails a `read`. A call that begins
    /// after `stop()` has no effect. A node that is stopped while it restores a snapshot does not wait for its queries.
    ///
    /// Invariant C3: With crashes, a call ends in a result or at its timeout, unless its own node ends first.
    private func check(_ error: RaftError, of call: Call, at program: Program) {
        let text = "\(call.name) failed after \(now - call.began) with \(error.code), \(error.outcome): \(error)"
        if call.isAfterStop, error.code == .stopped, error.outcome == .nothingHappened { return }
        let hasMetRestore = call.kind == .query && program.isStopping && program.busyUntil > call.began
        if hasMetRestore, error.code == .stopped { return }
        guard plan.hasCrashes, !call.isAfterStop else { return world.fail("C2", text) }
        let hasTimedOut = error.code == .deadlineExceeded && now - call.began >= call.timeout
        if !hasTimedOut, !program.isStopping { world.fail("C3", text) }
    }

    /// Counts pauses only from the end of this time, because a handover has failed.
    func excuse(for time: Duration) { excusedUntil = max(excusedUntil, now + time) }

    /// Invariant C4: Without crashes, no call takes longer than its [bound](testing.md#routine-events).
    private func checkPause(of call: Call, at program: Program) {
        guard !plan.hasCrashes else { return }
        // The leader pauses between its attempts to reach a member that was down, until that member asks for votes.
        let mustJoinBy =
            max(program.startedAt, program.busyUntil) + plan.profile.configuration.electionTimeout.upperBound
        let pause = now - max(call.began, program.busyUntil, excusedUntil, min(program.joinedAt ?? now, mustJoinBy))
        longestPause = max(longestPause, pause)
        guard pause > plan.maximumPause else { return }
        world.fail("C4", "\(call.name) has taken \(pause); the bound is \(plan.maximumPause)")
    }

    private func checkTimeout(of call: Call) {
        guard now - call.began > call.timeout + plan.profile.configuration.heartbeatInterval else { return }
        world.fail("C3", "\(call.name) has outlasted its timeout of \(call.timeout)")
    }

    /// Checks the calls that have no answer yet.
    func judge(isCutShort: Bool) {
        for program in world.nodeIDs.compactMap({ programs[$0] }) {
            if let oldest = program.openCalls.values.min(by: { $0.serial < $1.serial }) { checkTimeout(of: oldest) }
        }
    }

    func rest() { isResting = true }

    func end() {
        programs = [:]
        world = nil
    }

    // The operator ends a run, so there is no audit. The callers start with their processes.
    func begin() {}
    func lostDisk(of node: NodeID) {}
    func appended(_ entry: Entry) {}
    func beginAudit(writes: Int, through nodes: [NodeID]) {}
    var auditIsDone: Bool { true }
    func remaining(on nodes: [NodeID]) -> Violation? { nil }
}
