/// A closure that a loop runs once. For rare work; frequent work has classes of its own.
package final class Block: Activated {
    private let body: @Sendable () -> Void
    package init(_ body: @escaping @Sendable () -> Void) { self.body = body }
    package func activate() { body() }
}

/// Like ``Block``, for work that a caller waits for. Exactly one of the two closures runs, even if the loop has ended.
package final class AwaitedBlock: Activated {
    private let body: @Sendable () -> Void
    private let ended: @Sendable () -> Void

    /// - Parameter ended: Called instead of `body` if the loop ends first.
    package init(_ body: @escaping @Sendable () -> Void, ifEnded ended: @escaping @Sendable () -> Void) {
        self.body = body
        self.ended = ended
    }
    package func activate() { body() }
    package func loopEnded() { ended() }
}
