internal import Synchronization

/// One replica's use of the ``TrapLedger``: runs the program's code in scopes, and says what is held.
package final class ReplicaTraps: @unchecked Sendable {
    // @unchecked: `slot` belongs to the Applier.
    let ledger: TrapLedger
    let cluster: String
    private let node: MessageQueue<Message>
    private let incarnation = Atomic<UInt64>(0)
    /// No entry above it was applied, in this run or an earlier one.
    private let appliedBound = Atomic<UInt64>(.max)
    private var slot: UnsafeMutablePointer<UInt64>?
    /// Why the replica waits before an entry.
    let wait = Locked<String?>(nil)
    /// 0 to 2; no majority of the members has the same. It stays 0 where the process has nothing else to serve.
    let turn = Atomic(0)
    private let gate: ServingGate?

    init(_ ledger: TrapLedger, cluster: String, node: MessageQueue<Message>, gate: ServingGate? = nil) {
        (self.ledger, self.cluster, self.node, self.gate) = (ledger, cluster, node, gate)
    }

    package var isHolding: Bool { ledger.isHolding }
    package var isWaiting: Bool { wait.withLock { $0 != nil } }

    /// What an operator should know.
    package var problems: [String] {
        let hangs = ledger.hangs.all.filter { $0.cluster == cluster }.map(\.text)
        if let wait = wait.withLock({ $0 }) { return hangs + [wait] }
        var ids: Set<String> = []
        return hangs
            + ledger.held.filter { $0.cluster == cluster && ids.insert($0.id).inserted }.map {
                "\($0.summary); see `raft held list`"
            }
    }

    // MARK: Running the program's code

    /// Why something must not run; nil if it may. Makes the subject only while anything is held.
    ///
    /// - Parameter familyLimit: after traps in so many of its family it is refused, too: the fault is not in the arguments.
    package func refusal(
        of subject: @autoclosure () -> TrapSubject, familyLimit: Int = 3, ignoresHangs: Bool = false
    ) -> RaftError? {
        guard ledger.isHolding else { return nil }
        return ledger.hold(of: subject(), in: cluster, familyLimit: familyLimit, ignoresHangs: ignoresHangs)?.refusal
    }

    package func refusal<Machine: StateMachine>(
        of bytes: ArraySlice<UInt8>, for _: Machine.Type, ignoresHangs: Bool = false
    ) -> RaftError? {
        guard ledger.isHolding else { return nil }
        let subject = TrapSubject(bytes, of: Machine.Command.self)
        return subject.activity == .command ? refusal(of: subject, ignoresHangs: ignoresHangs) : nil
    }

    /// - Parameters:
    ///   - subject: called after a trap or during a hang, on any thread.
    ///   - refuse: answers the caller after a trap.
    ///   - isEverywhere: whether the other members may run the same code at this moment, as for a watched query.
    package func run<Value, Failure>(
        _ subject: @escaping @Sendable () -> TrapSubject, refuse: (@Sendable (RaftError) -> Void)? = nil,
        isEverywhere: Bool = false, progress: (any BatchProgress)? = nil, _ body: () throws(Failure) -> Value
    ) throws(Failure) -> Value {
        let scope = TrapScope(
            self, thread: ledger.thread(), refuse: refuse, isEverywhere: isEverywhere, progress: progress
        ) {
            (subject(), nil)
        }
        return try run(scope, mayHang: true, body)
    }

    /// For code that has a timeout of its own. It hangs if it ignores its cancellation.
    package func runTask(_ subject: @escaping @Sendable () -> TrapSubject, _ body: () async throws -> Void) async throws
    {
        _ = ledger.thread()
        let scope = TrapScope(self, thread: nil) { (subject(), nil) }
        TrapScope.tasks.withLock { $0[ObjectIdentifier(scope)] = scope }
        defer {
            scope.isOver.store(true, ordering: .relaxed)
            TrapScope.tasks.withLock { $0[ObjectIdentifier(scope)] = nil }
            ledger.hangs.running.withLock { $0[ObjectIdentifier(scope)] = nil }
        }
        try await withTaskCancellationHandler {
            try await TrapScope.$current.withValue(scope) { try await body() }
        } onCancel: {
            ledger.hangs.running.withLock { $0[ObjectIdentifier(scope)] = scope }
        }
    }

    /// For work on the whole state, which may take long.
    ///
    /// - Throws: a refusal if it has trapped before.
    func runOnState<Value>(_ subject: TrapSubject, _ body: () throws -> Value) throws -> Value {
        if let refusal = refusal(of: subject) { throw refusal }
        return try run(TrapScope(self, thread: ledger.thread()) { (subject, nil) }, mayHang: false, body)
    }

    func run<Value, Failure>(_ scope: TrapScope, mayHang: Bool, _ body: () throws(Failure) -> Value) throws(Failure)
        -> Value
    {
        if mayHang { ledger.hangs.running.withLock { $0[ObjectIdentifier(scope)] = scope } }
        defer {
            scope.isOver.store(true, ordering: .relaxed)
            if mayHang { ledger.hangs.running.withLock { $0[ObjectIdentifier(scope)] = nil } }
        }
        return try TrapScope.$current.withValue(scope) { Result(catching: body) }.get()
    }

    func takeTurn(as id: NodeID, among members: ClusterConfiguration) {
        let ids = members.members.map(\.id)
        turn.store(min(3 * ids.count { $0 < id } / max(ids.count, 3), 2), ordering: .relaxed)
    }

    /// Sends clients and the leadership to other members, until it is called with nil.
    func retire(because reason: String?) {
        gate?.hold(because: reason)
        node.post(.stateRoom(.trap((reason ?? wait.withLock { $0 }).map { RaftError(.unavailable, $0) })))
    }

    /// Ends the hold of a hang on all members.
    func withdraw(_ number: UInt64, attemptCount: Int = 100) {
        send(.withdrawal(number: number)) { [self] isSettled in
            guard !isSettled, attemptCount > 1 else { return }
            node.loop.after(HangWatch.interval, Block { [self] in withdraw(number, attemptCount: attemptCount - 1) })
        }
    }

    // MARK: Records

    var own: Incarnation { Incarnation(rawValue: incarnation.load(ordering: .relaxed)) }

    /// Forgets the entries that are no longer in the log.
    func open(_ start: ApplierStart) {
        incarnation.store(start.incarnation.rawValue, ordering: .relaxed)
        slot = ledger.applied?.slot(of: cluster, logEnd: start.logEnd.index)
        appliedBound.store(slot?.pointee ?? start.logEnd.index.rawValue, ordering: .relaxed)
        ledger.change { traps in
            traps = traps.compactMap { trap in
                guard trap.cluster == cluster, let place = trap.place else { return trap }
                if place.incarnation == own, place.entry.index > start.purged.index || place.standing == .wronglyApplied
                {
                    return trap
                }
                var hold = trap
                hold.place = nil
                return place.standing == .passed ? hold : nil
            }
        }
        if let entry = ledger.unfinished.withLock({ $0.removeValue(forKey: cluster) }),
            !atEntries.contains(where: { $0.place?.entry == entry })
        {
            _ = suspect(TrapSubject(.command, key: "\(entry)", text: "a command").after(.ending), at: entry)
        }
    }

    /// The traps at entries of this log, by index.
    var atEntries: [Trap] {
        ledger.all.filter { $0.cluster == cluster && $0.place != nil }.sorted {
            $0.place?.entry.index ?? 0 < $1.place?.entry.index ?? 0
        }
    }

    /// Call it before anybody can see the results.
    func noteApplied(through index: LogIndex) {
        guard index.rawValue > appliedBound.load(ordering: .relaxed) else { return }
        slot?.pointee = index.rawValue
        appliedBound.store(index.rawValue, ordering: .releasing)
    }

    @discardableResult
    func record(_ subject: TrapSubject, at entry: LogID?, as standing: Trap.Standing? = nil) -> Trap {
        var trap = Trap(number: ledger.drawNumber(), cluster: cluster, build: ledger.build, subject: subject)
        if let entry {
            let isNew = entry.index.rawValue > appliedBound.load(ordering: .acquiring)
            trap.place = Trap.Place(
                entry: entry, incarnation: own, standing: standing ?? (isNew ? .neverApplied : .perhapsApplied))
        }
        ledger.change { traps in
            traps.removeAll { entry != nil && $0.cluster == cluster && $0.place?.entry == entry }
            traps.append(trap)
        }
        return trap
    }

    /// Notes that something was running when the process ended. Returns its hold if that has happened before.
    func suspect(_ subject: TrapSubject, at entry: LogID? = nil) -> Trap? {
        if ledger.all.contains(where: {
            $0.cluster == cluster && $0.build == ledger.build && $0.subject.isSame(subject)
        }) {
            return record(subject, at: entry, as: .unfinished)
        }
        let trap = Trap(
            number: ledger.drawNumber(), cluster: cluster, build: ledger.build, subject: subject, isReleased: true)
        ledger.change { $0.append(trap) }
        return nil
    }

    /// Takes over the hold of another member. An operator's release outlasts a replay of the note.
    func learn(_ subject: TrapSubject, number: UInt64, build: String) {
        guard build == ledger.build else { return }
        ledger.change { traps in
            guard !traps.contains(where: { $0.number == number }) else { return }
            traps.append(Trap(number: number, cluster: cluster, build: build, subject: subject))
        }
    }

    /// Forgets the hold of a hang that has ended.
    func unlearn(_ number: UInt64) {
        ledger.change { $0.removeAll { $0.number == number && $0.subject.isHang } }
    }

    func rename(_ trap: inout Trap, to subject: TrapSubject) {
        trap.subject = subject
        ledger.change { [number = trap.number] traps in
            for at in traps.indices where traps[at].number == number { traps[at].subject = subject }
        }
    }

    func forget(_ trap: Trap) { ledger.change { $0.removeAll { $0.number == trap.number } } }

    func notePassed(_ trap: Trap) {
        ledger.change { traps in
            for at in traps.indices where traps[at].number == trap.number { traps[at].place?.standing = .passed }
        }
    }

    /// - Parameter done: gets false if it is worth sending again at once. A leader that waits itself does not answer.
    func send(_ note: TrapNote, done: @escaping @Sendable (Bool) -> Void) {
        let call = PendingBarrier { result in
            // A leader of 0.4.0 cannot read it, and logs each attempt.
            if case .failure(let error) = result { done(error.code == .corrupt) } else { done(true) }
        }
        let forward = ForwardCall(nil, deadline: nil) { _ in call.succeed(0) }
        if node.offer(.propose(Proposal(kind: .blank, payload: note.encoded, call: call, forward: forward)))
            != .accepted
        {
            call.fail(RaftError(.overloaded, "the node takes no more calls"))
        }
    }
}

extension ReplicaTraps? {
    /// Runs `body` in a scope if there is a ledger.
    package func run<Value, Failure>(
        _ subject: @escaping @Sendable () -> TrapSubject, refuse: (@Sendable (RaftError) -> Void)? = nil,
        _ body: () throws(Failure) -> Value
    ) throws(Failure) -> Value {
        guard let traps = self else { return try body() }
        return try traps.run(subject, refuse: refuse, body)
    }

    package func runOnState<Value>(_ subject: TrapSubject, _ body: () throws -> Value) throws -> Value {
        guard let traps = self else { return try body() }
        return try traps.runOnState(subject, body)
    }
}
