/// A pending read that runs the caller's closure on the state machine.
final class PendingStateAccess<Machine: StateMachine>: PendingStateRead<Machine>, @unchecked Sendable {
    // @unchecked: see the superclass. Only the thread that has claimed this call reads or clears the closures. Only the part
    // of the node that holds the call can refuse it, and so use `refusedSince`.

    /// How the read is repeated after a refusal.
    struct Repetition {
        let router: ReadRouter
        let consistency: ReadConsistency
        let persistence: ReadRouter.Persistence
    }

    private var body: (@Sendable (borrowing Machine) -> Void)?
    private var failure: (@Sendable (RaftError) -> Void)?
    private let repetition: Repetition?
    private var refusedSince: Instant?

    init(
        _ repetition: Repetition? = nil, body: @escaping @Sendable (borrowing Machine) -> Void,
        failure: @escaping @Sendable (RaftError) -> Void
    ) {
        self.repetition = repetition
        self.body = body
        self.failure = failure
    }

    convenience init<Value: Sendable>(
        _ repetition: Repetition?, _ body: @escaping @Sendable (borrowing Machine) throws -> Value,
        completion: @escaping @Sendable (Result<Result<Value, any Error>, RaftError>) -> Void
    ) {
        self.init(repetition) { machine in
            do { completion(.success(.success(try body(machine)))) } catch { completion(.success(.failure(error))) }
        } failure: { error in
            completion(.failure(error))
        }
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
