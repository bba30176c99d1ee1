/// A value that was read from a state machine.
public struct Observed<Value: Sendable>: Sendable {
    /// What was read.
    public let value: Value
    /// The last entry that was applied to that state. With `ReadConsistency.atLeast(_:)`, any node reads one as new.
    public let index: LogIndex

    package init(_ value: Value, at index: LogIndex) {
        self.value = value
        self.index = index
    }
}

extension Observed: Equatable where Value: Equatable {}

extension RaftNode {
    /// Waits for states of the state machine, on any member.
    public var state: ReplicatedState<Machine> {
        var state = sharedState
        state.shutdown = serviceShutdown
        return state
    }

    private var sharedState: ReplicatedState<Machine> {
        if let engine { return engine.state }
        let waiters = stateWaiters.withLock { kept in
            if let kept { return kept }
            let waiters = StateWaiters(self)
            kept = waiters
            return waiters
        }
        return ReplicatedState { [self] wait, condition in waiters.add(wait, condition, on: self) }
    }
}

/// Waits for states of one node's state machine.
///
/// Conditions run on the state machine's thread after entries were applied, so keep them short, and do not call the node in
/// them. They may miss a state that lasts only for a moment. However many there are, they get about a fifth of that thread's
/// time: with more of them, each hears of a change later.
public struct ReplicatedState<Machine>: Sendable where Machine: SendableMetatype {
    /// Returns whether the wait is over, and has then settled it.
    package typealias Condition = @Sendable (borrowing Machine, LogIndex) -> Bool

    package let add: @Sendable (StateWait, _ condition: @escaping Condition) -> Void
    fileprivate var shutdown: Locked<ServiceShutdown?>?

    package init(add: @escaping @Sendable (StateWait, _ condition: @escaping Condition) -> Void) { self.add = add }

    package func part<Part>(_ part: @escaping @Sendable (borrowing Machine) -> Part) -> ReplicatedState<Part> {
        ReplicatedState<Part> { wait, condition in add(wait) { condition(part($0), $1) } }
    }

    /// Waits until the state meets a condition.
    ///
    /// - Parameters:
    ///   - consistency: how recent the first state must be. If that needs a leader, the call waits for one.
    ///   - timeout: the longest time to wait; nil waits as long as the node runs.
    ///   - condition: returns true for a state that ends the wait.
    /// - Returns: the last entry that was applied to that state.
    /// - Throws: `RaftError.Code.deadlineExceeded`, `RaftError.Code.stopped`, `RaftError.Code.cancelled`;
    ///   `RaftError.Code.notLeader` once the node is removed from the cluster. It throws `stopped` also a second after the
    ///   task's service group begins to shut down.
    @discardableResult
    public func until(
        _ consistency: ReadConsistency = .linearizable, within timeout: Duration? = nil,
        _ condition: @escaping @Sendable (borrowing Machine) -> Bool
    ) async throws(RaftError) -> LogIndex {
        try await first(consistency, within: timeout) { condition($0) ? true : nil }.index
    }

    /// Like ``until(_:within:_:)``, until `find` returns a value.
    public func first<Value: Sendable>(
        _ consistency: ReadConsistency = .linearizable, within timeout: Duration? = nil,
        _ find: @escaping @Sendable (borrowing Machine) -> Value?
    ) async throws(RaftError) -> Observed<Value> {
        try await wait(consistency, within: timeout) { machine, _ in find(machine) }
    }

    /// Like ``wait(_:within:isOfStream:_:)``. An error of `find` ends the wait.
    private func observe<Value: Sendable>(
        _ consistency: ReadConsistency, within timeout: Duration? = nil, isOfStream: Bool = false,
        _ find: @escaping @Sendable (borrowing Machine, LogIndex) throws -> Value?
    ) async throws -> Observed<Value> {
        let found = try await wait(consistency, within: timeout, isOfStream: isOfStream) {
            machine, index -> Result<Value, any Error>? in
            do { return try find(machine, index).map { .success($0) } } catch { return .failure(error) }
        }
        return Observed(try found.value.get(), at: found.index)
    }

    private func wait<Value: Sendable>(
        _ consistency: ReadConsistency, within timeout: Duration?, isOfStream: Bool = false,
        _ find: @escaping @Sendable (borrowing Machine, LogIndex) -> Value?
    ) async throws(RaftError) -> Observed<Value> {
        // With a grace, the stream of a busy state would never end.
        try await (shutdown?.withLock { $0 }).limiting(isGraceful: !isOfStream) { onShutdown throws(RaftError) in
            try await wait(consistency, within: timeout, find, onShutdown: onShutdown)
        }
    }

    private func wait<Value: Sendable>(
        _ consistency: ReadConsistency, within timeout: Duration?,
        _ find: @escaping @Sendable (borrowing Machine, LogIndex) -> Value?,
        onShutdown: (@escaping @Sendable (RaftError) -> Void) -> Void
    ) async throws(RaftError) -> Observed<Value> {
        let waiting = Locked<StateWait?>(nil)
        let cancel = { @Sendable in
            waiting.withLock { $0 }?.fail(RaftError(.cancelled, "the calling task was cancelled"))
        }
        let result: Result<Observed<Value>, RaftError> = await withTaskCancellationHandler {
            await withCheckedContinuation { task in
                let wait = StateWait(consistency, timeout: timeout) { task.resume(returning: .failure($0)) }
                waiting.withLock { $0 = wait }
                if Task.isCancelled { cancel() }
                onShutdown { wait.fail($0) }
                add(wait) { machine, index in
                    guard let value = find(machine, index) else { return false }
                    if wait.settle() { task.resume(returning: .success(Observed(value, at: index))) }
                    return true
                }
            }
        } onCancel: {
            _ = cancel()
        }
        return try result.get()
    }

    /// A part of the state, and then each value of it that differs from the one before. A slow reader gets only the newest.
    ///
    /// The stream ends when its task is cancelled or its service group shuts down. It throws `RaftError.Code.stopped` when the
    /// node stops, or `RaftError.Code.notLeader` when it is removed.
    public func changes<Value: Equatable & Sendable>(
        _ consistency: ReadConsistency = .linearizable, of part: @escaping @Sendable (borrowing Machine) -> Value
    ) -> AsyncThrowingStream<Observed<Value>, any Error> {
        stream(consistency, part)
    }

    private func stream<Value: Equatable & Sendable>(
        _ consistency: ReadConsistency, _ part: @escaping @Sendable (borrowing Machine) throws -> Value
    ) -> AsyncThrowingStream<Observed<Value>, any Error> {
        let last = Locked<Observed<Value>?>(nil)
        return AsyncThrowingStream {
            let known = last.withLock { $0 }
            do {
                let next = try await observe(known == nil ? consistency : .local, isOfStream: true) {
                    machine, index -> Value? in
                    if known?.index == index { return nil }
                    let value = try part(machine)
                    if let known, isUnchanged(value, known.value) { return nil }
                    return .some(value)
                }
                last.withLock { $0 = next }
                return next
            } catch let error as RaftError where error.code == .cancelled {
                return nil
            }
        }
    }
}

// The same waits for a ``Query``, spelled as at a client.
extension ReplicatedState {
    /// Waits until the answer to a query meets a condition.
    ///
    /// - Throws: the error that the query throws, or those of ``until(_:within:_:)``.
    @discardableResult
    public func until<Asked: Query>(
        _ query: Asked, _ consistency: ReadConsistency = .linearizable, within timeout: Duration? = nil,
        _ condition: @escaping @Sendable (Asked.Answer) -> Bool
    ) async throws -> Observed<Asked.Answer> where Asked.Machine == Machine {
        try await observe(consistency, within: timeout) { machine, _ -> Asked.Answer? in
            let answer = try query.answer(from: machine)
            return condition(answer) ? .some(answer) : nil
        }
    }

    /// The answer to a query, and then each one that differs from the one before. The stream also ends with an error that
    /// the query throws.
    public func changes<Asked: Query>(
        _ consistency: ReadConsistency = .linearizable, of query: Asked
    ) -> AsyncThrowingStream<Observed<Asked.Answer>, any Error> where Asked.Machine == Machine {
        stream(consistency) { try query.answer(from: $0) }
    }
}

/// A value that holds NaN is not even equal to itself. Then its encoded form decides, if it has one.
private func isUnchanged<Value: Equatable>(_ new: Value, _ old: Value) -> Bool {
    if new == old { return true }
    guard old != old, let new = new as? any Encodable, let old = old as? any Encodable else { return false }
    return (try? CodedValue.message(new) == CodedValue.message(old)) ?? false
}
