internal import Synchronization

/// A caller that waits for an answer. It gets exactly one: the first of success, failure, deadline and cancellation.
///
/// Not generic, so that the core of the node need not be. The subclasses know the type of the answer. `RaftNode`
/// creates them, and the Applier answers them.
class PendingCall: @unchecked Sendable {
    // @unchecked: `settled` is atomic, and only the thread that claims the call may use the fields of subclasses.
    private let settled = Atomic<Bool>(false)
    /// The trace that the call belongs to; nil for almost all calls. Set before others see the call.
    final var trace: TracedCall?
    /// Set for a single command whose caller wants to know its entry, before others see the call.
    final var entry: AppliedEntry?
    /// Nil unless the call counts as one of the program's.
    private(set) final var counter: CallCounter?
    /// When a counted call began, if it is timed.
    private(set) final var timedSince: Instant?
    init() {}

    /// Lets the answer to this call count. Call it before others see the call.
    final func count(in counter: CallCounter?) {
        guard let counter else { return }
        self.counter = counter
        timedSince = counter.begin()
    }

    /// Claims the right to answer this call. Returns true only for the first caller.
    final func claim() -> Bool { !settled.exchange(true, ordering: .acquiringAndReleasing) }
    final var isSettled: Bool { settled.load(ordering: .acquiring) }

    /// Whether no caller waits any more.
    var isAbandoned: Bool { isSettled }

    /// Answers with an error, unless the call is already settled or will be repeated.
    final func fail(_ error: RaftError) {
        if !isSettled, !isRepeated(after: error), claim() { failed(error) }
    }

    /// Arranges another attempt and returns true, if the caller should not see this error.
    func isRepeated(after error: RaftError) -> Bool { false }

    /// Delivers an error to the caller. Subclasses override it. Called at most once.
    func failed(_ error: RaftError) {}

    /// Offers the output as its session has stored it. Returns false if the caller needs the value.
    func succeed(stored bytes: ArraySlice<UInt8>, ofEntry index: LogIndex) -> Bool { false }

    /// Tells a ``BatchCall`` the index of its first entry.
    func noteAppended(at first: LogIndex) {}

    /// The call through which one command of a ``BatchCall`` ends without the others. Other calls return themselves.
    func part(at position: Int) -> PendingCall { self }

    /// Like ``part(at:)``, for a command that is in the log.
    func part(ofEntry index: LogIndex) -> PendingCall { self }
}

/// A pending call that is answered with values of one type.
class TypedCall<Value: Sendable>: PendingCall, @unchecked Sendable {
    // @unchecked: see the superclass.
    /// Delivers a value to the caller. Subclasses override it.
    func succeed(_ value: Value) {}

    /// Delivers as many consecutive values as the call waits for, and returns their number: at least 1.
    ///
    /// - Parameter index: the entry that has produced the value at `position`.
    func succeed(from values: [Value], at position: Int, ofEntry index: LogIndex, maximumCount: Int) -> Int {
        succeed(values[position])
        return 1
    }
}

/// A caller that waits for one value. Once it is answered, its closure is released, even if the call itself is still
/// referenced.
class PendingValue<Value: Sendable>: TypedCall<Value>, @unchecked Sendable {
    // @unchecked: see the superclass. Only the thread that has claimed the call uses these fields.
    private var completion: (@Sendable (Result<Value, RaftError>) -> Void)?

    required init(_ completion: @escaping @Sendable (Result<Value, RaftError>) -> Void) { self.completion = completion }

    final override func failed(_ error: RaftError) {
        counter?.fail(error)
        settle(.failure(error))
    }

    final override func succeed(_ value: Value) {
        guard claim() else { return }
        counter?.succeed(since: timedSince)
        settle(.success(value))
    }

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
