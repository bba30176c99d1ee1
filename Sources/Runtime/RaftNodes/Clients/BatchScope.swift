internal import RaftTransport
internal import Synchronization

/// Runs the program's code for the calls of a batch, so that a trap or a hang is laid to the one call that causes it.
final class BatchScope: BatchProgress {
    let count: Int
    private let traps: ReplicaTraps?
    private let subject: @Sendable (_ position: Int) -> TrapSubject
    private let current = Atomic(0)

    init(count: Int, _ traps: ReplicaTraps?, subject: @escaping @Sendable (_ position: Int) -> TrapSubject) {
        (self.count, self.traps) = (count, traps)
        self.subject = subject
    }

    var position: Int { current.load(ordering: .relaxed) }

    /// Why a call must not run; nil if it may.
    func refusal(at position: Int) -> RaftError? { traps?.refusal(of: subject(position)) }

    /// Runs `body`, which calls ``enter(_:)`` before it works on a call.
    ///
    /// - Parameters:
    ///   - responder: answers the batch after a trap, so that the client does not take that call to the next member. Nil
    ///     if any call may have had an effect.
    ///   - isWatched: whether it runs again after each entry.
    func run<Value>(refusingThrough responder: Responder?, isWatched: Bool = false, _ body: () -> Value) -> Value {
        guard let traps, count > 0 else { return body() }
        var refuse: (@Sendable (RaftError) -> Void)?
        if let responder { refuse = { [self] in self.refuse($0, responder) } }
        return traps.run(
            { [self] in subject(position) }, refuse: refuse, isEverywhere: isWatched, progress: self, body)
    }

    /// Not inlined: the optimizer may drop a store that only a trap would leave visible.
    @inline(never)
    func enter(_ position: Int) {
        current.store(position, ordering: .relaxed)
        traps?.noteProgress()
    }

    private func refuse(_ refusal: RaftError, _ responder: Responder) {
        let trapped = position
        let other = RaftError(.unavailable, "the node restarts, because its program has trapped in another call")
        responder.respond(count: count) { .failure(RPCStatus($0 == trapped ? refusal : other)) }
    }
}
