/// Those who wait until a node has closed everything. It can be used from any thread, even after the node's loop has
/// ended.
final class EndWaiters: Sendable {
    private struct Contents {
        var isClosed = false
        var waiting: [@Sendable () -> Void] = []
    }
    private let contents = Locked(Contents())

    /// Calls `body` once everything is closed: at once, if that is already the case.
    ///
    /// - Parameter isFirst: Whether `body` is called before those that are already waiting.
    /// - Returns: Whether the node has yet to close.
    @discardableResult
    func add(isFirst: Bool = false, _ body: @escaping @Sendable () -> Void) -> Bool {
        let isWaiting = contents.withLock { contents in
            guard !contents.isClosed else { return false }
            contents.waiting.insert(body, at: isFirst ? 0 : contents.waiting.count)
            return true
        }
        if !isWaiting { body() }
        return isWaiting
    }

    /// Lets `call` succeed once everything is closed.
    func add(_ call: PendingCompletion) { add { call.succeed() } }

    func answerAll() {
        let waiting = contents.withLock { contents in
            defer { contents = Contents(isClosed: true) }
            return contents.waiting
        }
        for body in waiting { body() }
    }
}
