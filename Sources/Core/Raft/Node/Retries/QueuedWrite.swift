/// A call of `write`, and what is known about the attempts at its command.
final class QueuedWrite: CommandCall, WaitingWrite, @unchecked Sendable {
    // @unchecked: the variables about attempts belong to the ``WriteQueue``, and are used under its lock. The thread that has
    // claimed the call uses `completion`.

    /// Has its session once it has a number. Its bytes go when the call ends, because queues remove ended calls lazily.
    var command: EncodedCommand
    /// The size of its entry's payload.
    let size: Int
    let timeout: Duration
    let deadline: Instant
    /// Whether it counts against the limits of its queue, and keeps its number.
    var isOpen = false
    /// The only term in which a leader may take it; nil for any. Set before the queue gets the write.
    var term: Term?
    /// Whether an attempt has no answer yet.
    var isUnderWay = false
    /// Whether an attempt has failed that may have had an effect.
    var isInDoubt = false
    var lastRefusal: RaftError?
    /// For a caller that is no task. Set before the queue gets the write.
    var completion: (@Sendable (QueuedWrite) -> Void)?
    private let openCalls: OpenCalls?

    init(_ command: EncodedCommand, timeout: Duration = .zero, deadline: Instant, openCalls: OpenCalls? = nil) {
        self.command = command
        size = command.bytes.count + SessionRequest.headerSize + (command.key == nil ? 0 : KeyHeader.size)
        self.timeout = timeout
        self.deadline = deadline
        self.openCalls = openCalls
    }

    override func failed(_ error: RaftError) {
        super.failed(error)
        openCalls?.end()
    }

    override func end() {
        super.end()
        guard let completion else { return }
        self.completion = nil
        completion(self)
    }

    /// The error for the caller. Its outcome covers all attempts.
    ///
    /// - Parameter obstacle: why its queue sends nothing, or not all.
    func finalError(_ error: RaftError, obstacle: RaftError? = nil) -> RaftError {
        var message = error.message
        if error.code == .deadlineExceeded, let last = isUnderWay ? lastRefusal : obstacle ?? lastRefusal {
            message += "; the last obstacle: \(last.message)"
        }
        if error.code == .sessionExpired {
            message =
                "an attempt at the command got no answer, and its session has ended since. The command may have been applied: check the state"
        }
        if error.code == .outcomeUnknown, command.session == nil {
            message += ". It was not repeated: see \"Writes without a session\" in docs/reference/cluster.md"
        }
        let final = error.with(message: message, outcome: isUnderWay || isInDoubt ? .unknown : .nothingHappened)
        return command.key == nil ? final : final.forKeyedWrite
    }
}
