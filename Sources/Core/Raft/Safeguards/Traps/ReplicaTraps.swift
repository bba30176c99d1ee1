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
    private let hasReplica: Bool
    /// The ``Configuration/applicationVersion`` of the program, and the one that the group has.
    private let programVersion: UInt32
    private let versionInForce = Atomic<UInt32>(0)

    init(
        _ ledger: TrapLedger, cluster: String, version: UInt32 = 0, node: MessageQueue<Message>,
        gate: ServingGate? = nil, hasReplica: Bool = true
    ) {
        self.ledger = ledger
        self.cluster = cluster
        self.node = node
        self.gate = gate
        self.hasReplica = hasReplica
        programVersion = version
    }

    /// For code that a host runs for a group of which it has no replica. Only the ``HoldExchange`` passes its holds on.
    ///
    /// - Parameter loop: may wait for the disk.
    package convenience init(_ ledger: TrapLedger, withoutReplicaOf cluster: String, on loop: any Loop) {
        let node = MessageQueue<Message>(loop: loop)
        _ = node.close()
        self.init(ledger, cluster: cluster, node: node, hasReplica: false)
    }

    package var hasQuarantines: Bool { ledger.hasQuarantines }
    package var isVersionInForce: Bool { versionInForce.load(ordering: .relaxed) >= programVersion }
    package var isWaiting: Bool { wait.withLock { $0 != nil } }

    /// Changes whenever a hold begins or ends.
    package var quarantineRevision: Int { ledger.revision.load(ordering: .acquiring) }

    /// Calls `body` on any thread after each change of ``quarantineRevision``. A group has one observer.
    package func observeQuarantines(_ body: @escaping @Sendable () -> Void) {
        ledger.observers.withLock { $0[cluster] = Block(body) }
    }

    /// The calls and the names that this replica must not run.
    package var holds: [Trap] { ledger.listed.filter { $0.cluster == cluster || $0.subject.isName } }

    private var hangs: [HangWatch.Hang] { ledger.hangs.all.filter { $0.cluster == cluster } }

    /// Why the replica does not serve.
    package var obstacles: [String] {
        hangs.filter(\.blocksReplica).map(\.text) + (wait.withLock { $0 }.map { [$0] } ?? [])
    }

    /// What an operator should know.
    package var problems: [String] {
        let otherHangs = hangs.filter { !$0.blocksReplica }.map(\.text)
        let divergences = ledger.divergences.filter { $0.cluster == cluster }.map(\.summary)
        return obstacles + divergences + otherHangs
            + (isWaiting ? [] : holds.map { "\($0.summary); see `raft held list`" })
    }

    // MARK: Running the program's code

    /// Why something must not run; nil if it may. Makes the subject only while anything is held.
    package func refusal(
        of subject: @autoclosure () -> TrapSubject, ignoresHangs: Bool = false
    ) -> RaftError? {
        guard ledger.hasQuarantines else { return nil }
        return ledger.hold(of: subject(), in: cluster, ignoresHangs: ignoresHangs)?.refusal
    }

    package func refusal<Machine: StateMachine>(
        of bytes: ArraySlice<UInt8>, for _: Machine.Type, ignoresHangs: Bool = false
    ) -> RaftError? {
        guard ledger.hasQuarantines else { return nil }
        let subject = TrapSubject(bytes, of: Machine.Command.self)
        return subject.activity == .command ? refusal(of: subject, ignoresHangs: ignoresHangs) : nil
    }

    /// - Parameters:
    ///   - subject: called after a trap or during a hang, on any thread.
    ///   - refuse: answers the caller after a trap.
    ///   - isEverywhere: whether the other members may run the same code at this moment, as for a watched query.
    ///   - blocksReplica: false if the replica can serve while the code hangs. Then only the call is held.
    package func run<Value, Failure>(
        _ subject: @escaping @Sendable () -> TrapSubject, refuse: (@Sendable (RaftError) -> Void)? = nil,
        isEverywhere: Bool = false, blocksReplica: Bool = true, progress: (any BatchProgress)? = nil,
        _ body: () throws(Failure) -> Value
    ) throws(Failure) -> Value {
        let scope = TrapScope(
            self, blocksReplica: blocksReplica, refuse: refuse, isEverywhere: isEverywhere, progress: progress
        ) {
            (subject(), nil)
        }
        return try run(scope, mayHang: true, body)
    }

    /// For code that has a timeout of its own. It hangs if it ignores its cancellation.
    package func runTask(_ subject: @escaping @Sendable () -> TrapSubject, _ body: () async throws -> Void) async throws
    {
        let scope = TrapScope(self, isOnOneThread: false) { (subject(), nil) }
        defer {
            scope.end()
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
        return try run(TrapScope(self) { (subject, nil) }, mayHang: false, body)
    }

    func run<Value, Failure>(_ scope: TrapScope, mayHang: Bool, _ body: () throws(Failure) -> Value) throws(Failure)
        -> Value
    {
        if mayHang { ledger.hangs.running.withLock { $0[ObjectIdentifier(scope)] = scope } }
        defer {
            scope.end()
            if mayHang { ledger.hangs.running.withLock { $0[ObjectIdentifier(scope)] = nil } }
        }
        return try TrapScope.$current.withValue(scope) { Result(catching: body) }.get()
    }

    /// Call it when the subject of the current scope has changed.
    package func noteProgress() {
        if ledger.writesNames { TrapScope.current?.writeName() }
    }

    func takeTurn(as id: NodeID, among members: ClusterConfiguration) {
        let ids = members.members.map(\.id)
        turn.store(min(3 * ids.count { $0 < id } / max(ids.count, 3), 2), ordering: .relaxed)
    }

    /// Sends clients and the leadership to other members, until it is called with nil.
    func retire(because reason: String?) {
        gate?.hold(because: reason)
        node.post(.local(.stateRoom(.trap((reason ?? wait.withLock { $0 }).map { RaftError(.unavailable, $0) }))))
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

    /// Forgets the entries that are no longer in the log, and records what has ended the last process.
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
        noteVersion(start.configurations.last?.configuration.policy.applicationVersion ?? 0)
        for work in ledger.unrecorded.withLock({ $0.removeValue(forKey: cluster) }) ?? [] { recordCulprit(work) }
        for work in ledger.suspectedEntries where work.cluster == cluster { delayIfSuspect(work) }
    }

    /// Makes the replica pause before an entry, so that a host serves its other groups between two ends.
    private func delayIfSuspect(_ work: ProcessEnd.Work) {
        guard let entry = work.entry, isNew(entry.index), delays(entry),
            !atEntries.contains(where: { $0.place?.entry == entry })
        else { return }
        var trap = makeTrap(work.subject.after(.ending), at: entry, as: .unfinished)
        trap.state = .suspected
        add(trap)
    }

    func delays(_ entry: LogID) -> Bool {
        ledger.delays(ProcessEnd.Work(cluster: cluster, subject: TrapSubject(unread: entry), entry: entry))
    }

    /// Whether this replica has certainly never applied an entry, in any run.
    func isNew(_ index: LogIndex) -> Bool { index.rawValue > appliedBound.load(ordering: .acquiring) }

    /// Does nothing if the last process has recorded it itself.
    func recordCulprit(_ work: ProcessEnd.Work) {
        if let entry = work.entry {
            guard !atEntries.contains(where: { $0.place?.entry == entry }) else { return }
        } else {
            guard refusal(of: work.subject) == nil else { return }
        }
        let trap = makeTrap(work.subject, at: work.entry, as: nil)
        // The replica will promise not to apply the entry, and must remember that after any crash.
        if !add(trap), trap.place?.standing == .neverApplied { forget(trap) }
    }

    /// The traps at entries of this log, by index.
    var atEntries: [Trap] {
        ledger.all.filter { $0.cluster == cluster && $0.place != nil }.sorted {
            $0.place?.entry.index ?? 0 < $1.place?.entry.index ?? 0
        }
    }

    func noteVersion(_ version: UInt32) { versionInForce.store(version, ordering: .relaxed) }

    /// Call it before anybody can see the results.
    func noteApplied(through index: LogIndex) {
        guard index.rawValue > appliedBound.load(ordering: .relaxed) else { return }
        slot?.pointee = index.rawValue
        appliedBound.store(index.rawValue, ordering: .releasing)
    }

    @discardableResult
    func record(_ subject: TrapSubject, at entry: LogID?, as standing: Trap.Standing? = nil) -> Trap {
        let trap = makeTrap(subject, at: entry, as: standing)
        add(trap)
        return trap
    }

    private func makeTrap(_ subject: TrapSubject, at entry: LogID?, as standing: Trap.Standing?) -> Trap {
        var trap = Trap(number: ledger.drawNumber(), cluster: cluster, build: ledger.build, subject: subject)
        if let entry {
            trap.place = Trap.Place(
                entry: entry, incarnation: own,
                standing: standing ?? (isNew(entry.index) ? .neverApplied : .perhapsApplied))
        } else {
            trap.state = state(ofHold: subject)
        }
        return trap
    }

    /// Returns whether it is durable.
    @discardableResult
    private func add(_ trap: Trap) -> Bool {
        ledger.change { traps in
            if let entry = trap.place?.entry { traps.removeAll { $0.cluster == cluster && $0.place?.entry == entry } }
            traps.append(trap)
        }
    }

    private func state(ofHold subject: TrapSubject) -> Trap.State {
        if subject.activity == .state || subject.isHang { return .local }
        return isVersionInForce ? .shared : .sharedBeforeVersion
    }

    /// Takes over the hold of another member. An operator's release outlasts a replay of the note.
    func learn(_ subject: TrapSubject, number: UInt64, build: String) {
        guard build == ledger.build else { return }
        ledger.hangs.heardAt.withLock { $0[number] = nil }
        ledger.change { traps in
            if let at = traps.firstIndex(where: { $0.number == number }) {
                // The hang goes on, although its notes did not arrive for a while.
                if traps[at].state == .suspected { traps[at].state = .local }
                return
            }
            traps.append(
                Trap(number: number, cluster: cluster, build: build, subject: subject, state: state(ofHold: subject)))
        }
    }

    /// Forgets the hold of a hang that has ended.
    func unlearn(_ number: UInt64) {
        ledger.change { traps in
            guard let at = traps.firstIndex(where: { $0.number == number && $0.subject.isHang }) else { return }
            let subject = traps[at].subject
            // An earlier release may have shared it, and one that is only forgotten would come back.
            if traps[at].state == .local { traps.remove(at: at) } else { traps[at].state = .released }
            traps.removeAll { $0.state == .suspected && $0.subject.isHang && $0.subject.isSame(subject) }
        }
    }

    func rename(_ trap: inout Trap, to subject: TrapSubject) {
        trap.subject = subject
        ledger.change { [number = trap.number] traps in
            for at in traps.indices where traps[at].number == number { traps[at].subject = subject }
        }
    }

    func forget(_ trap: Trap) { ledger.change { $0.removeAll { $0.number == trap.number } } }

    /// The replica no longer waits, so the trap becomes a hold like any other.
    func notePassed(_ trap: Trap) {
        ledger.change { traps in
            for at in traps.indices where traps[at].number == trap.number && traps[at].place?.standing != .passed {
                traps[at].place?.standing = .passed
                guard traps[at].state == .local else { continue }
                traps[at].state = trap.build == ledger.build ? state(ofHold: trap.subject) : .shared
            }
        }
    }

    /// Does what a replica does when it finds the note in its log.
    private func keep(_ note: TrapNote) {
        switch note {
        case .hold(let number, let build, let subject): learn(subject, number: number, build: build)
        case .withdrawal(let number): unlearn(number)
        case .testimony, .passed: break
        }
    }

    /// - Parameter done: gets false if it is worth sending again at once. A leader that waits itself does not answer.
    func send(_ note: TrapNote, done: @escaping @Sendable (Bool) -> Void) {
        guard hasReplica else {
            node.loop.post(Block { [self] in keep(note) })
            return done(true)
        }
        let call = PendingBarrier { done($0.failure == nil) }
        let forward = ForwardCall(nil, deadline: nil) { _, _ in call.succeed(0) }
        if node.offer(.client(.propose(Proposal(kind: .blank, payload: note.encoded, call: call, forward: forward))))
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
        blocksReplica: Bool = true, _ body: () throws(Failure) -> Value
    ) throws(Failure) -> Value {
        guard let traps = self else { return try body() }
        return try traps.run(subject, refuse: refuse, blocksReplica: blocksReplica, body)
    }

    package func runOnState<Value>(_ subject: TrapSubject, _ body: () throws -> Value) throws -> Value {
        guard let traps = self else { return try body() }
        return try traps.runOnState(subject, body)
    }
}
