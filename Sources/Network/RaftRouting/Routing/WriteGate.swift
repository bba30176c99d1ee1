internal import Raft

/// Lets the tasks of a client wait for the ``WriteTurns`` of their commands.
package final class WriteGate: Sendable {
    /// One command, from its call until its result. Its task uses it, and calls ``WriteGate/leave(_:)`` in the end.
    package final class Turn {
        let size: Int
        let timeout: Duration
        let deadline: Duration
        var isAnswered = false
        /// The most commands that its batch may have.
        fileprivate(set) var maximumBatchCount = Int.max
        fileprivate var isSent = false

        init(size: Int, timeout: Duration, deadline: Duration) {
            self.size = size
            self.timeout = timeout
            self.deadline = deadline
        }

        func timeLeft(now: Duration) -> Duration { max(deadline - now, .zero) }
    }

    private final class Waiter: WaitingWrite, @unchecked Sendable {
        // @unchecked: the variables are used under the lock of the gate.
        let size: Int
        let timeout: Duration
        let deadline: Duration
        let signal: SharedAttempt<Bool>
        var isAdmitted = false
        var isSettled = false

        init(_ turn: Turn, on executor: (any TaskExecutor)?) {
            size = turn.size
            timeout = turn.timeout
            deadline = turn.deadline
            signal = SharedAttempt(on: executor)
        }
    }

    private let turns = Locked(WriteTurns<Waiter>())
    private let clock: any ClientClock
    private let executor: (any TaskExecutor)?

    init(clock: any ClientClock, executor: (any TaskExecutor)?) {
        self.clock = clock
        self.executor = executor
    }

    /// Returns when the command may be sent.
    nonisolated(nonsending) func enter(_ turn: Turn, wasRefused: Bool = false) async throws(RaftClientError) {
        let count = turns.withLock { $0.begin(size: turn.size) ? $0.maximumBatchCount : nil }
        if let count {
            turn.isSent = true
            turn.maximumBatchCount = count
            return
        }
        let waiter = Waiter(turn, on: executor)
        change { $0.add(waiter, wasRefused: wasRefused) }
        _ = await waiter.signal.value(within: turn.timeLeft(now: clock.now), on: clock)
        let isOverloaded = turns.withLock { turns in
            waiter.isSettled = true
            turn.isSent = waiter.isAdmitted
            turn.maximumBatchCount = turns.maximumBatchCount
            return turns.isOverloaded
        }
        if turn.isSent { return }
        if Task.isCancelled { throw RaftClientError(.cancelled, "the calling task was cancelled") }
        guard isOverloaded else {
            throw RaftClientError(.unavailable, "the command waited for the answers to earlier ones of this client")
        }
        throw RaftClientError(
            .unavailable, "the command waited for its turn, because the cluster is overloaded; send fewer",
            reason: .node(.overloaded))
    }

    /// The command must enter again before its next attempt.
    func noteRefusal(of turn: Turn) {
        guard exchange(&turn.isSent, with: false) else { return }
        let now = clock.now
        change { $0.noteRefusal(size: turn.size, now: now) }
    }

    func leave(_ turn: Turn) {
        guard exchange(&turn.isSent, with: false) else { return }
        change { $0.end(size: turn.size, isAnswered: turn.isAnswered, now: $0.isOverloaded ? clock.now : .zero) }
    }

    /// Changes the turns, and wakes the tasks whose commands may go now.
    private func change(_ body: (inout WriteTurns<Waiter>) -> Void) {
        var admitted: [Waiter] = []
        turns.withLock { turns in
            body(&turns)
            guard turns.hasWaiting else { return }
            let now = clock.now
            while let waiter = turns.takeNext(now: now) {
                waiter.isAdmitted = true
                admitted.append(waiter)
            }
        }
        for waiter in admitted { waiter.signal.end(true) }
    }
}
