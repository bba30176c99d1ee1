internal import Synchronization

/// A caller that waits for an answer. It gets exactly one: the first of success, failure, deadline and cancellation.
///
/// Not generic, so that the core of the node need not be. The subclasses know the type of the answer. `RaftNode`
/// creates them, and the Applier answers them.
class PendingCall: @unchecked Sendable {
    // @unchecked: `settled` is atomic, and only the thread that claims the call may use the fields of subclasses.
    private let settled = Atomic<Bool>(false)
    private let isProposedOrCancelled = Atomic<Bool>(false)
    /// The trace that the call belongs to; nil for almost all calls. Set before others see the call.
    final var trace: TracedCall?
    init() {}

    /// Claims the right to answer this call. Returns true only for the first caller.
    final func claim() -> Bool { !settled.exchange(true, ordering: .acquiringAndReleasing) }
    final var isSettled: Bool { settled.load(ordering: .acquiring) }

    /// Answers with an error, unless the call is already settled.
    final func fail(_ error: RaftError) {
        if claim() { failed(error) }
    }

    /// Ends a call that the node has and whose task was cancelled. Called once after each of these two events, which
    /// happen on two threads: the later one ends the call.
    final func cancelIfProposedAndCancelled(outcome: RaftError.Outcome) {
        if isProposedOrCancelled.exchange(true, ordering: .acquiringAndReleasing) {
            fail(RaftError(.cancelled, "the calling task was cancelled", outcome: outcome))
        }
    }

    /// Delivers an error to the caller. Subclasses override it. Called at most once.
    func failed(_ error: RaftError) {}

    /// Offers the output as its session has stored it. Returns false if the caller needs the value.
    func succeed(stored bytes: [UInt8]) -> Bool { false }

    /// Called on the last call of a run that the Applier has answered. A group may have more commands in the next run.
    func endRun() {}
}

/// A pending call that is answered with values of one type.
class TypedCall<Value: Sendable>: PendingCall, @unchecked Sendable {
    // @unchecked: see the superclass.
    /// Delivers a value to the caller. Subclasses override it.
    func succeed(_ value: Value) {}

    /// Delivers as many consecutive values as the call waits for, and returns their number: at least 1.
    func succeed(from values: [Value], at position: Int, maximumCount: Int) -> Int {
        succeed(values[position])
        return 1
    }
}

/// A caller that waits for one value. Once it is answered, its closure is released, even if the call itself is still
/// referenced.
class PendingValue<Value: Sendable>: TypedCall<Value>, @unchecked Sendable {
    // @unchecked: see the superclass. Only the thread that has claimed the call uses these fields.
    private var completion: (@Sendable (Result<Value, RaftError>) -> Void)?
    /// A waiting task, used instead of `completion`. A plain value needs no type lookup at run time, which otherwise
    /// took a seventh of the total time when tasks write.
    private var task: UnsafeContinuation<Value, any Error>?

    required init(_ completion: @escaping @Sendable (Result<Value, RaftError>) -> Void) { self.completion = completion }
    /// Creates a call for a task. Pass the task to ``resume(_:)`` before others see the call.
    required override init() {}

    final func resume(_ task: UnsafeContinuation<Value, any Error>) { self.task = task }

    final override func failed(_ error: RaftError) {
        if let task { task.resume(throwing: error) } else { settle(.failure(error)) }
    }

    final override func succeed(_ value: Value) {
        guard claim() else { return }
        if let task { task.resume(returning: value) } else { complete(with: value) }
    }

    /// Not inlined, so that calls of tasks do not look up the type of the result.
    @inline(never)
    private func complete(with value: Value) { settle(.success(value)) }

    /// Does not use `Optional.take()`, which looks up the generic closure's type on every call.
    private func settle(_ result: Result<Value, RaftError>) {
        let callback = completion
        completion = nil
        callback?(result)
    }
}

/// A caller that waits until something is done, without a value.
final class PendingCompletion: PendingValue<Void>, @unchecked Sendable {
    // @unchecked: see the superclass.
    func succeed() { succeed(()) }
}

/// A command to be appended to the log, with its caller.
struct Proposal: Sendable {
    var kind = EntryKind.command
    var payload: [UInt8]
    /// The only term in which to append it; nil accepts any.
    var term: Term?
    /// The type depends on the kind of entry: `PendingOutput` for commands, `PendingSessionCall` for `.session`,
    /// `PendingBarrier` for `.blank`.
    var call: PendingCall
    /// How to forward the command to the leader. Nil if it must not be forwarded, for example because another member
    /// has forwarded it already.
    var forward: ForwardCall?
    /// Several commands, in place of `payload`. `call` is then their `TypedGroup.Call`.
    var group: CommandGroup?

    /// Whether it holds a ``TrapNote``.
    var isNote: Bool { kind == .blank && !payload.isEmpty }
    var entryCount: Int { group?.count ?? 1 }
    /// The size of its entries in the log.
    var byteCount: Int { (group?.payloadBytes ?? payload.count) + entryCount * EntryFormat.headerSize }
}
