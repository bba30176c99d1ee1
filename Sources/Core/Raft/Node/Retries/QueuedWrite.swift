/// A call of `write`, and what is known about the attempts at its command.
final class QueuedWrite: TaskCall, @unchecked Sendable {
    // @unchecked: the variables about attempts belong to the ``WriteQueue``, and are used under its lock. The thread that has
    // claimed the call uses `reply` and `completion`.

    /// Has its session once it has a number.
    var command: EncodedCommand
    let deadline: Instant
    /// The only term in which a leader may take it; nil for any. Set before the queue gets the write.
    var term: Term?
    /// Whether an attempt has no answer yet.
    var isUnderWay = false
    /// Whether an attempt has failed that may have had an effect.
    var isInDoubt = false
    var lastRefusal: RaftError?
    /// Set when the call has ended without an ``ownError``.
    private(set) var reply: EncodedReply?
    /// For a caller that is no task. Set before the queue gets the write.
    var completion: (@Sendable (QueuedWrite) -> Void)?
    private let openCalls: OpenCalls?

    init(_ command: EncodedCommand, deadline: Instant, openCalls: OpenCalls? = nil) {
        self.command = command
        self.deadline = deadline
        self.openCalls = openCalls
    }

    /// Returns false if the caller no longer waits. Otherwise the caller of this method ends the open call.
    func succeed(_ reply: EncodedReply) -> Bool {
        guard claim() else { return false }
        self.reply = reply
        counter?.succeed(since: timedSince)
        end()
        complete()
        return true
    }

    override func failed(_ error: RaftError) {
        counter?.fail(error)
        super.failed(error)
        complete()
        openCalls?.end()
    }

    private func complete() {
        guard let completion else { return }
        self.completion = nil
        completion(self)
    }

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
