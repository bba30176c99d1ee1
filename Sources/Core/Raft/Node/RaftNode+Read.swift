// Single attempts to read the state machine.

extension RaftNode {
    /// Reads the state machine, and fails if there is no leader. It waits only during a handover, for at most an election
    /// timeout. Most programs call `query`, which waits for a leader.
    ///
    /// - Parameters:
    ///   - consistency: How recent the state must be; see ``ReadConsistency`` for guarantees and costs.
    ///   - timeout: The longest time to wait. With nil, the read waits as long as the node runs and knows a leader.
    ///   - body: Reads the state machine. Its result is returned.
    /// - Throws: The error that `body` throws, or a ``RaftError``: ``RaftError/Code/notLeader``,
    ///   ``RaftError/Code/tooStale``, ``RaftError/Code/deadlineExceeded``, ``RaftError/Code/overloaded``,
    ///   ``RaftError/Code/unavailable``, ``RaftError/Code/stopped``, ``RaftError/Code/cancelled``.
    public func read<Value: Sendable>(
        _ consistency: ReadConsistency = .linearizable, timeout: Duration? = nil,
        _ body: @escaping @Sendable (borrowing Machine) throws -> Value
    ) async throws -> Value {
        // Such a read is a wait without end, so a shutdown or a removal must end it.
        if timeout == nil, case .atLeast(let index) = consistency, gate.lastApplied < index {
            try await untilApplied(index)
        }
        return try await waitingItself { task in
            let call = programRead(consistency, .duringHandover) { machine in
                do { task.resume(returning: try body(machine)) } catch { task.resume(throwing: error) }
            } failure: { error in
                task.resume(throwing: error)
            }
            post(call, consistency, timeout)
            return call
        }
    }

    /// Like ``read(_:timeout:_:)``, with a completion handler. `completion` is called once: on the state machine's
    /// loop, or on any thread if the node could not serve the read.
    package func read<Value: Sendable>(
        _ consistency: ReadConsistency = .linearizable, timeout: Duration? = nil,
        _ body: @escaping @Sendable (borrowing Machine) throws -> Value,
        completion: @escaping @Sendable (Result<Result<Value, any Error>, RaftError>) -> Void
    ) {
        let repetition = ReadRepetition(router: reads, consistency: consistency, persistence: .duringHandover)
        let call = makeRead(repetition, body, completion: completion)
        call.count(in: readCounter)
        post(call, consistency, timeout)
    }

    /// Like ``read(_:timeout:_:completion:)``, but never waits for a handover. Simulations check each single attempt.
    package func readOnce<Value: Sendable>(
        _ consistency: ReadConsistency, timeout: Duration? = nil,
        _ body: @escaping @Sendable (borrowing Machine) throws -> Value,
        completion: @escaping @Sendable (Result<Result<Value, any Error>, RaftError>) -> Void
    ) {
        post(makeRead(nil, body, completion: completion), consistency, timeout)
    }

    /// Like ``readOnce(_:timeout:_:completion:)``, but returns no value: `body` answers its caller itself, on the state
    /// machine's loop. `failure` is called instead if the node could not serve the read. This form needs no generic
    /// type lookup at run time.
    ///
    /// - Parameter forClient: whether the read is refused until the node has caught up, whatever the settings say.
    package func readState(
        _ consistency: ReadConsistency, timeout: Duration?, forClient: Bool = false,
        _ body: @escaping @Sendable (borrowing Machine) -> Void, failure: @escaping @Sendable (RaftError) -> Void
    ) {
        post(makeRead(nil, body: body, failure: failure), consistency, timeout, forClient: forClient)
    }

    /// A read that counts as the program's.
    func programRead(
        _ consistency: ReadConsistency, _ persistence: ReadRouter.Persistence,
        body: @escaping @Sendable (borrowing Machine) -> Void, failure: @escaping @Sendable (RaftError) -> Void
    ) -> PendingCall {
        let repetition = ReadRepetition(router: reads, consistency: consistency, persistence: persistence)
        let call = makeRead(repetition, body: body, failure: failure)
        call.count(in: readCounter)
        return call
    }

    /// Returns a read of the type that the applier serves.
    func makeRead(
        _ repetition: ReadRepetition?, body: @escaping @Sendable (borrowing Machine) -> Void,
        failure: @escaping @Sendable (RaftError) -> Void
    ) -> PendingCall {
        if let engine { return engine.makeRead(repetition, body: body, failure: failure) }
        return PendingStateAccess(repetition, body: body, failure: failure)
    }

    private func makeRead<Value: Sendable>(
        _ repetition: ReadRepetition?, _ body: @escaping @Sendable (borrowing Machine) throws -> Value,
        completion: @escaping @Sendable (Result<Result<Value, any Error>, RaftError>) -> Void
    ) -> PendingCall {
        makeRead(repetition) { machine in
            do { completion(.success(.success(try body(machine)))) } catch { completion(.success(.failure(error))) }
        } failure: { error in
            completion(.failure(error))
        }
    }

    func post(_ read: PendingCall, _ consistency: ReadConsistency, _ timeout: Duration?, forClient: Bool = false) {
        reads.offer(read, consistency, forClient: forClient)
        deadlines.add(read, within: timeout, "the read was not served")
    }
}
