// Tells those who wait that the node has ended.

extension Supervisor {
    /// Calls `body` once everything is closed. Returns false, without calling it, if that is already the case.
    nonisolated func onEnd(_ body: @escaping @Sendable () -> Void) -> Bool {
        atEnd.withLock { atEnd in
            guard !atEnd.isClosed else { return false }
            atEnd.waiting.append(body)
            return true
        }
    }

    nonisolated func succeedAtEnd(_ call: PendingCompletion) {
        if !onEnd({ call.succeed() }) { call.succeed() }
    }

    nonisolated func answerAtEnd() {
        let waiting = atEnd.withLock { atEnd in
            atEnd.isClosed = true
            defer { atEnd.waiting = [] }
            return atEnd.waiting
        }
        for body in waiting { body() }
    }
}
