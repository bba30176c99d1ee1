package import Raft
internal import Synchronization

/// One caller's wait for a state. It ends once: by its condition, or with an error.
package final class StateWait: Sendable {
    let consistency: ReadConsistency
    let timeout: Duration?
    /// Whether the first read is repeated while the node cannot serve it.
    let waitsForLeader: Bool
    private let failure: @Sendable (RaftError) -> Void
    private let hasEnded = Atomic(false)

    package init(
        _ consistency: ReadConsistency, timeout: Duration?, waitsForLeader: Bool = true,
        failure: @escaping @Sendable (RaftError) -> Void
    ) {
        self.consistency = consistency
        self.timeout = timeout
        self.waitsForLeader = waitsForLeader
        self.failure = failure
    }

    var isSettled: Bool { hasEnded.load(ordering: .acquiring) }

    /// Returns false if the wait has ended before.
    package func settle() -> Bool { !hasEnded.exchange(true, ordering: .acquiringAndReleasing) }

    package func fail(_ error: RaftError) { if settle() { failure(error) } }
}

/// All waits for the state of one node. They share one read after each run of entries.
final class StateWaiters<Machine: StateMachine>: Sendable {
    private struct Waiter {
        let wait: StateWait
        let condition: ReplicatedState<Machine>.Condition
    }
    private struct State {
        var waiters: [Waiter] = []
        /// Those that must repeat their first read.
        var delayed: [Waiter] = []
        /// Whether a pass over the waiters is due after the next entry.
        var isArmed = false
        /// At this number of waiters, those that were cancelled or timed out are removed.
        var limit = 64
        var hasEnded = false
    }

    /// After a pass, commands have the state machine for this many times as long.
    private static var restFactor: Int { 4 }
    /// A timer costs more than a shorter rest saves.
    private static var shortestRest: Duration { .microseconds(100) }
    private static var stopped: RaftError { RaftError(.stopped, "the node has stopped") }

    private weak let node: RaftNode<Machine>?
    private let loop: any Loop
    private let state = Locked(State())

    init(_ node: RaftNode<Machine>) {
        self.node = node
        loop = node.loop
        node.onEnd { [self] in
            let all = state.withLock { state in
                defer { state = State(hasEnded: true) }
                return state.waiters + state.delayed
            }
            for waiter in all { waiter.wait.fail(Self.stopped) }
        }
    }

    func add(_ wait: StateWait, _ condition: @escaping ReplicatedState<Machine>.Condition, on node: RaftNode<Machine>) {
        if let timeout = wait.timeout {
            // Loops count in nanoseconds, and nobody waits for more than a century.
            loop.after(
                min(max(timeout, .zero), .seconds(3_000_000_000)),
                Block { [weak wait] in
                    wait?.fail(RaftError(.deadlineExceeded, "the state was not reached within \(timeout)"))
                })
        }
        begin(Waiter(wait: wait, condition: condition), on: node)
    }

    private func begin(_ waiter: Waiter, on node: RaftNode<Machine>) {
        guard !waiter.wait.isSettled else { return }
        node.lookWithIndex(waiter.wait.consistency, timeout: waiter.wait.timeout) { [self] machine, index in
            if !waiter.wait.isSettled, !waiter.condition(machine, index) { keep(waiter, after: index) }
        } failure: { [self] error in
            let isBrief = [.notLeader, .tooStale, .overloaded].contains(error.code)
            if isBrief, waiter.wait.waitsForLeader { delay(waiter) } else { waiter.wait.fail(error) }
        }
    }

    private func delay(_ waiter: Waiter) {
        let count = state.withLock { state in
            if !state.hasEnded { state.delayed.append(waiter) }
            return state.delayed.count
        }
        if count == 0 { waiter.wait.fail(Self.stopped) }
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

    // MARK: On the state machine's loop, so before the node's end

    private func keep(_ waiter: Waiter, after index: LogIndex) {
        let wasArmed = state.withLock { state in
            if state.waiters.count >= state.limit {
                state.waiters.removeAll { $0.wait.isSettled }
                state.limit = max(64, 2 * state.waiters.count)
            }
            state.waiters.append(waiter)
            defer { state.isArmed = true }
            return state.isArmed
        }
        if !wasArmed { arm(after: index) }
    }

    private func arm(after index: LogIndex) {
        node?.look(after: index) { [self] in
            pass($0, $1)
        } failure: { _ in
        }
    }

    private func pass(_ machine: borrowing Machine, _ index: LogIndex) {
        let began = loop.now
        var waiters = state.withLock { state in
            defer { state.waiters = [] }
            return state.waiters
        }
        var keptCount = 0
        for place in waiters.indices where !waiters[place].wait.isSettled {
            if waiters[place].condition(machine, index) { continue }
            if keptCount < place { waiters.swapAt(keptCount, place) }
            keptCount += 1
        }
        waiters.removeLast(waiters.count - keptCount)
        state.withLock { ($0.waiters, $0.isArmed) = (waiters, !waiters.isEmpty) }
        guard !waiters.isEmpty else { return }
        let rest = (loop.now - began) * Self.restFactor
        guard rest >= Self.shortestRest else { return arm(after: index) }
        loop.after(rest, Block { [self] in arm(after: index) })
    }
}
