/// A caller of `write`, through all attempts at its command.
final class PendingWrite: PendingValue<EncodedReply>, @unchecked Sendable {
    // @unchecked: as its superclass.
}

/// A command of `write`, and what is known about the attempts at it.
final class QueuedWrite: @unchecked Sendable {
    // @unchecked: the variables belong to the ``WriteQueue``, and are used under its lock.

    /// Set before the queue gets the write.
    var call: PendingWrite?
    /// Has its session once it has a number.
    var command: EncodedCommand
    let deadline: Instant
    /// Set if the caller wants to know the entry.
    let entry: AppliedEntry?
    /// Whether an attempt has no answer yet.
    var isUnderWay = false
    /// Whether an attempt has failed that may have had an effect.
    var isInDoubt = false
    var lastRefusal: RaftError?

    init(_ command: EncodedCommand, deadline: Instant, entry: AppliedEntry?) {
        self.command = command
        self.deadline = deadline
        self.entry = entry
    }

    /// Whether its caller has an answer, or no longer waits for one.
    var isSettled: Bool { call?.isSettled ?? true }

    /// The error for the caller. Its outcome covers all attempts.
    func finalError(_ error: RaftError) -> RaftError {
        var message = error.message
        if error.code == .deadlineExceeded, let lastRefusal { message += "; the last obstacle: \(lastRefusal.message)" }
        if error.code == .sessionExpired {
            message =
                "an attempt at the command got no answer, and its session has ended since. The command may have been applied: check the state"
        }
        if error.code == .outcomeUnknown, command.session == nil {
            message += ". It was not repeated: see \"Writes without a session\" in docs/reference/cluster.md"
        }
        return error.with(message: message, outcome: isUnderWay || isInDoubt ? .unknown : .nothingHappened)
    }
}
