internal import Synchronization

/// One caller's wait for a state. It ends once: by its condition, or with an error.
package final class StateWait: Sendable {
    let consistency: ReadConsistency
    let timeout: Duration?
    /// Whether the first read is repeated while the node cannot serve it.
    let waitsForLeader: Bool
    /// Whether it may see a node that has not caught up since its start.
    let seesPast: Bool
    /// The only topic on which its condition depends; nil if it depends on the whole state.
    let topic: Topic?
    private let failure: @Sendable (RaftError) -> Void
    private let hasEnded = Atomic(false)
    private let cancelRead = LockedFunction<Void>()
    private let cleanups = Locked<[@Sendable () -> Void]>([])

    package init(
        _ consistency: ReadConsistency, timeout: Duration?, waitsForLeader: Bool = true, seesPast: Bool = false,
        topic: Topic? = nil, failure: @escaping @Sendable (RaftError) -> Void
    ) {
        self.consistency = consistency
        self.timeout = timeout
        self.waitsForLeader = waitsForLeader
        self.seesPast = seesPast
        self.topic = topic
        self.failure = failure
    }

    var isSettled: Bool { hasEnded.load(ordering: .acquiring) }

    /// Returns false if the wait has ended before.
    package func settle() -> Bool {
        guard !hasEnded.exchange(true, ordering: .acquiringAndReleasing) else { return false }
        cleanUp()
        return true
    }

    /// Calls `body` when the wait ends, or at once if it has.
    func onEnd(_ body: @escaping @Sendable () -> Void) {
        cleanups.withLock { $0.append(body) }
        if isSettled { cleanUp() }
    }

    /// Notes how to cancel the first read, which replaces any earlier one.
    func setRead(_ cancel: @escaping @Sendable () -> Void) {
        cancelRead.set { _ in cancel() }
        if isSettled { cleanUp() }
    }

    private func cleanUp() {
        for body in cleanups.withLock({ exchange(&$0, with: []) }) { body() }
        cancelRead(())
    }

    package func fail(_ error: RaftError) { if settle() { failure(error) } }
}

/// All waits for the state of one node. They share one read after each run of entries, which skips those whose
/// ``Topic`` has not changed.
package final class StateWaiters<Machine: StateMachine>: Sendable {
    private struct Waiter {
        let wait: StateWait
        let condition: ReplicatedState<Machine>.Condition
    }
    /// A waiter until its wait ends. The node may keep its first read for longer.
    private typealias Starting = Locked<Waiter?>
    private struct State {
        var waiters = WaiterTable<Waiter>()
        /// Where the last pass has stopped reading changes.
        var cursor: RecentChanges.Cursor?
        /// Those that must repeat their first read.
        var delayed: [Starting] = []
        /// Whether a pass over the waiters is due after the next entry.
        var isArmed = false
        /// How many waits have ended since `waiters` was last cleared of them.
        var endedCount = 0
        var isPassing = false
        var hasEnded = false

        /// Keeps ended waits below half of all, also while no entry arrives.
        mutating func removeEnded() {
            guard !isPassing, endedCount > 0, 2 * endedCount >= waiters.count else { return }
            waiters.keep { !$0.wait.isSettled }
            endedCount = 0
        }
    }

    /// After a pass, commands have the state machine for this many times as long.
    private static var restFactor: Int { 4 }
    /// A timer costs more than a shorter rest saves.
    private static var shortestRest: Duration { .microseconds(100) }
    private static var stopped: RaftError { RaftError(.stopped, "the node has stopped") }

    private weak let node: RaftNode<Machine>?
    private let loop: any Loop
    private let gate: ServingGate
    private let state = Locked(State())
    private let recentChanges: @Sendable (borrowing Machine) -> RecentChanges?

    package init(
        _ node: RaftNode<Machine>,
        recentChanges: @escaping @Sendable (borrowing Machine) -> RecentChanges? = { _ in nil }
    ) {
        self.recentChanges = recentChanges
        self.node = node
        loop = node.loop
        gate = node.gate
        gate.onRemoval { [weak self] in self?.failIfRemoved() }
        node.onEnd { [self] in
            let all = state.withLock { state in
                defer { state = State(hasEnded: true) }
                return state.waiters.take(concernedBy: nil) + state.delayed.compactMap { $0.withLock { $0 } }
            }
            for waiter in all { waiter.wait.fail(Self.stopped) }
        }
    }

    func add(_ wait: StateWait, _ condition: @escaping ReplicatedState<Machine>.Condition, on node: RaftNode<Machine>) {
        if let timeout = wait.timeout {
            // Nobody waits for more than a century.
            wait.onEnd(
                node.setDeadline(within: min(timeout, .seconds(3_000_000_000)), "the state was not reached") {
                    wait.fail($0)
                })
        }
        let starting = Starting(Waiter(wait: wait, condition: condition))
        wait.onEnd { starting.withLock { $0 = nil } }
        begin(starting, on: node)
    }

    private func begin(_ starting: Starting, on node: RaftNode<Machine>) {
        guard let wait = starting.withLock({ $0?.wait }) else { return }
        let cancel = node.readStateWithIndex(wait.consistency, timeout: nil, forClient: !wait.seesPast) {
            [self] machine, index in
            guard let waiter = starting.withLock({ $0 }) else { return }
            if !waiter.condition(machine, index) { keep(waiter, after: index) }
        } failure: { [self] error in
            guard let wait = starting.withLock({ $0?.wait }) else { return }
            let isBrief = [.notLeader, .tooStale, .overloaded, .unavailable].contains(error.code)
            if isBrief, wait.waitsForLeader, gate.removal == nil { delay(starting) } else { wait.fail(error) }
        }
        wait.setRead(cancel)
    }

    private func delay(_ waiter: Starting) {
        let count = state.withLock { state in
            if !state.hasEnded { state.delayed.append(waiter) }
            return state.delayed.count
        }
        if count == 0 { waiter.withLock { $0 }?.wait.fail(Self.stopped) }
        guard count == 1 else { return }
        loop.after(
            .milliseconds(100),
            Block { [self] in
                guard let node else { return }
                let waiters = state.withLock { state in
                    defer { state.delayed = [] }
                    return state.delayed
                }
                for waiter in waiters { begin(waiter, on: node) }
            })
    }

    /// Ends the waits of a removed node, whose state no longer changes. Also called after waiters were out of the table.
    private func failIfRemoved() {
        guard let removal = gate.removal else { return }
        for waiter in state.withLock({ $0.waiters.take(concernedBy: nil) }) { waiter.wait.fail(removal) }
    }

    // MARK: On the state machine's loop, so before the node's end

    private func keep(_ waiter: Waiter, after index: LogIndex) {
        let wasArmed = state.withLock { state in
            state.waiters.add(waiter, for: waiter.wait.topic)
            defer { state.isArmed = true }
            return state.isArmed
        }
        waiter.wait.onEnd { [self] in
            state.withLock { state in
                state.endedCount += 1
                state.removeEnded()
            }
        }
        if !wasArmed { arm(after: index) }
        failIfRemoved()
    }

    private func arm(after index: LogIndex) {
        node?.readState(after: index) { [self] in
            pass($0, $1)
        } failure: { _ in
        }
    }

    private func pass(_ machine: borrowing Machine, _ index: LogIndex) {
        let began = loop.now
        let changes = recentChanges(machine)
        let concerned = state.withLock { state in
            state.isPassing = true
            let topics = state.waiters.hasTopics ? changes?.read(after: &state.cursor) : nil
            return state.waiters.take(concernedBy: topics)
        }
        var unmet: [Waiter] = []
        for waiter in concerned where !waiter.wait.isSettled {
            if !waiter.condition(machine, index) { unmet.append(waiter) }
        }
        let isArmed = state.withLock { state in
            for waiter in unmet { state.waiters.add(waiter, for: waiter.wait.topic) }
            state.isPassing = false
            state.removeEnded()
            state.isArmed = state.waiters.count > 0
            return state.isArmed
        }
        guard isArmed else { return }
        failIfRemoved()
        let rest = (loop.now - began) * Self.restFactor
        guard rest >= Self.shortestRest else { return arm(after: index) }
        loop.after(rest, Block { [self] in arm(after: index) })
    }
}
