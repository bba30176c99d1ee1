package import NIOCore
internal import Raft

/// An answer whose bytes count in the memory account while it waits for its connection.
package protocol CountedAnswer: Sendable {
    /// Its size if it is large, else 0.
    var countedBytes: Int { get }
    /// Returns the failure that takes its place; nil for a message of a stream, which must not be left out.
    func replaced(by status: RPCStatus) -> Self?
}

/// Passes answers from any thread to a connection on its event loop. Many answers cost one wake-up.
package final class AnswerQueue<Answer: CountedAnswer>: Sendable {
    private struct State {
        var answers: [Answer] = []
        /// Takes the answers, on the event loop. Nil before the connection has begun, and after its end.
        var take: (@Sendable () -> Void)?
        var isClosed = false
    }
    private let eventLoop: any EventLoop
    private let state = Locked(State())
    private let memory: MemoryShare

    package init(_ eventLoop: any EventLoop, memory: MemoryShare) {
        self.eventLoop = eventLoop
        self.memory = memory
    }

    package func open(_ take: @escaping @Sendable () -> Void) { state.withLock { $0.take = take } }

    /// Counts a large answer at once, because the next one may be built before the connection has taken it. The
    /// connection releases those bytes.
    package func post(_ answer: Answer) {
        let byteCount = answer.countedBytes
        if byteCount > 0 {
            if let status = memory.overrun, let failure = answer.replaced(by: status) { return post(failure) }
            memory.change(by: byteCount)
        }
        let take = state.withLock { state -> (@Sendable () -> Void)? in
            guard !state.isClosed else { return nil }
            state.answers.append(answer)
            return state.answers.count == 1 ? state.take : nil
        }
        if let take { WakeupBatch.give(eventLoop, isAnswer: true, by: eventLoop.execute, take) }
    }

    /// Moves all waiting answers into `empty`.
    package func takeAll(into empty: inout [Answer]) { state.withLock { swap(&$0.answers, &empty) } }

    /// Drops everything that waits and comes later.
    package func close() {
        let dropped = state.withLock { state in
            defer { state = State(isClosed: true) }
            return state
        }
        // Released outside the lock.
        withExtendedLifetime(dropped) {}
    }
}
