/// How a read is repeated after a refusal.
struct ReadRepetition {
    let router: ReadRouter
    let consistency: ReadConsistency
    let persistence: ReadRouter.Persistence
}

/// A pending read that runs the caller's closure on the state machine.
final class PendingStateAccess<Machine: StateMachine>: PendingStateRead<Machine>, @unchecked Sendable {
    // @unchecked: see the superclass. Only the thread that has claimed this call reads or clears the closures. Only the part
    // of the node that holds the call can refuse it, and so use `refusedSince`.

    private var body: (@Sendable (borrowing Machine) -> Void)?
    private var failure: (@Sendable (RaftError) -> Void)?
    private let repetition: ReadRepetition?
    private var refusedSince: Instant?

    init(
        _ repetition: ReadRepetition? = nil, body: @escaping @Sendable (borrowing Machine) -> Void,
        failure: @escaping @Sendable (RaftError) -> Void
    ) {
        self.repetition = repetition
        self.body = body
        self.failure = failure
    }

    override func isRepeated(after error: RaftError) -> Bool {
        guard let repetition, RetryPolicy.isTemporary(forRead: error) else { return false }
        return repetition.router.repeats(
            self, repetition.consistency, repetition.persistence, after: error, since: &refusedSince)
    }

    // Not `Optional.take()`: it looks up the generic closure's type on every call.
    override func failed(_ error: RaftError) {
        counter?.fail(error)
        body = nil
        let callback = failure
        failure = nil
        callback?(error)
    }
    override func serve(_ machine: borrowing Machine, at applied: LogIndex) {
        counter?.succeed(since: timedSince)
        let run = body
        body = nil
        failure = nil
        run?(machine)
    }
}
