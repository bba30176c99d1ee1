// The write and the read that the manual teaches.

extension RaftNode {
    /// How long `write` and `query` keep trying unless their caller says otherwise: 30 s.
    public static var defaultTimeout: Duration { .seconds(30) }

    /// Reads the state machine at any member, and by default sees every write that was acknowledged before.
    ///
    /// The call waits for a leader and repeats by itself, so a restart of another member, a handover or an election only
    /// delays it.
    ///
    /// - Parameters:
    ///   - consistency: How recent the state must be; see ``ReadConsistency`` for guarantees and costs.
    ///   - timeout: How long to keep trying.
    ///   - body: Runs at most once, between two commands. It must not keep a reference to the state machine.
    /// - Throws: ``RaftError/Code/deadlineExceeded``, ``RaftError/Code/cancelled``, ``RaftError/Code/stopped``, or
    ///   ``RaftError/Code/notLeader`` at a node that was removed.
    public func query<Value: Sendable>(
        _ consistency: ReadConsistency = .linearizable, timeout: Duration = RaftNode.defaultTimeout,
        _ body: @escaping @Sendable (borrowing Machine) -> Value
    ) async throws(RaftError) -> Value {
        let slot = PendingCallSlot()
        return try await waiting(slot) { done in
            if let call = beginQuery(consistency, timeout, body, done) { slot.set(call) }
        }
    }

    /// Like the other `query`, for a closure that throws. Its error is thrown to the caller.
    @_disfavoredOverload
    public func query<Value: Sendable>(
        _ consistency: ReadConsistency = .linearizable, timeout: Duration = RaftNode.defaultTimeout,
        _ body: @escaping @Sendable (borrowing Machine) throws -> Value
    ) async throws -> Value {
        let result = try await query(consistency, timeout: timeout) { machine -> Result<Value, any Error> in
            do { return .success(try body(machine)) } catch { return .failure(error) }
        }
        return try result.get()
    }

    /// Returns the answer to a ``Query``, as a client would get it. The rules for clients do not apply.
    ///
    /// - Throws: The error that the query throws, or those of the other `query`.
    public func query<Asked: Query>(
        _ query: Asked, _ consistency: ReadConsistency = .linearizable, timeout: Duration = RaftNode.defaultTimeout
    ) async throws -> Asked.Answer where Asked.Machine == Machine {
        try await self.query(consistency, timeout: timeout) { try query.answer(from: $0) }
    }

    /// `query` without a task. `completion` is called once, on any thread.
    package func query<Value: Sendable>(
        _ consistency: ReadConsistency = .linearizable, timeout: Duration = RaftNode.defaultTimeout,
        _ body: @escaping @Sendable (borrowing Machine) -> Value,
        completion: @escaping @Sendable (Result<Value, RaftError>) -> Void
    ) {
        _ = beginQuery(consistency, timeout, body, completion)
    }

    private func beginQuery<Value: Sendable>(
        _ consistency: ReadConsistency, _ timeout: Duration, _ body: @escaping @Sendable (borrowing Machine) -> Value,
        _ completion: @escaping @Sendable (Result<Value, RaftError>) -> Void
    ) -> PendingCall? {
        guard openCalls.begin() else {
            completion(.failure(stopped))
            return nil
        }
        let call = programRead(consistency, .untilDeadline) { [openCalls] machine in
            completion(.success(body(machine)))
            openCalls.end()
        } failure: { [openCalls, reads] error in
            completion(.failure(reads.explain(error)))
            openCalls.end()
        }
        post(call, consistency, timeout)
        return call
    }
}

extension RaftNode {
    /// Applies a command once on every member, and returns its output. Call it at any member, from any number of tasks.
    ///
    /// The call waits for a leader and repeats by itself in a session of this node, so a restart of another member, a
    /// handover or an election only delays it. Writes that the node has no room for wait for their turn.
    ///
    /// The output may be `Void`, any `Codable` value, a `Result` of such values, or a ``ReplicatedOutput``.
    ///
    /// - Parameters:
    ///   - command: What every member applies.
    ///   - key: An idempotency key of 1 to 255 bytes. For ``Configuration/keyLifetime``, the program's further writes with
    ///     that key, at any member, are not applied and get this one's output. So the call is safe to repeat after any error.
    ///   - timeout: How long to keep trying.
    /// - Throws: An error whose ``RaftError/outcome`` covers all attempts. If it is unknown, the command may have been
    ///   applied or may be later, but never twice.
    ///   - ``RaftError/Code/deadlineExceeded``, ``RaftError/Code/cancelled``, ``RaftError/Code/stopped``, or
    ///     ``RaftError/Code/notLeader`` at a node that was removed.
    ///   - ``RaftError/Code/tooLarge``, ``RaftError/Code/corrupt``, ``RaftError/Code/unsupportedByMembers``,
    ///     ``RaftError/Code/outOfSpace``, ``RaftError/Code/keyReused``, ``RaftError/Code/noMemory``: the command was refused.
    ///   - ``RaftError/Code/leaderChanged``: the caller runs in ``whileLeader(_:)``, and that term has ended.
    ///   - ``RaftError/Code/invalidConfiguration``: the output has another type than those above.
    ///   - ``RaftError/Code/outcomeUnknown``, ``RaftError/Code/replyDropped``, ``RaftError/Code/sessionExpired``: a reply
    ///     was lost, and no session has it. `docs/reference/cluster.md` says when that can happen.
    @discardableResult
    public func write(
        _ command: Machine.Command, key: String? = nil, timeout: Duration = RaftNode.defaultTimeout
    ) async throws(RaftError) -> Machine.Output {
        try await write(command, key: header(of: key, command), timeout: timeout, entry: nil)
    }

    /// `write` for an `apply` that returns a `Result`. The compiler warns if the caller ignores it.
    public func write<Success, Failure>(
        _ command: Machine.Command, key: String? = nil, timeout: Duration = RaftNode.defaultTimeout
    ) async throws(RaftError) -> Machine.Output where Machine.Output == Result<Success, Failure> {
        try await write(command, key: header(of: key, command), timeout: timeout, entry: nil)
    }

    /// Like `write`, and also returns the id of the entry that has applied the command. Pass its index to
    /// ``ReadConsistency/atLeast(_:)``, or use it as a fencing token. ``NodeStatus/lastApplied`` is no substitute,
    /// because it can lag behind an acknowledged write, even on the leader.
    public func writeWithID(
        _ command: Machine.Command, key: String? = nil, timeout: Duration = RaftNode.defaultTimeout
    ) async throws(RaftError) -> (output: Machine.Output, id: LogID) {
        let entry = AppliedEntry()
        let output = try await write(command, key: header(of: key, command), timeout: timeout, entry: entry)
        guard let id = entry.id else {
            throw RaftError(
                .replyDropped,
                "the command was applied, but the leader has not named its entry; the transport drops that field",
                outcome: .unknown)
        }
        return (output, id)
    }

    @inline(__always)
    private func header(of key: String?, _ command: Machine.Command) throws(RaftError) -> KeyHeader? {
        guard let key else { return nil }
        return try KeyHeader(key, of: nil, for: command)
    }

    func write(
        _ command: Machine.Command, key: KeyHeader?, timeout: Duration, entry: AppliedEntry?
    ) async throws(RaftError) -> Machine.Output {
        if let engine { return try await engine.write(command, key: key, timeout: timeout, entry: entry) }
        try checkCancellation()
        let write = try beginWrite(
            command, key: key, timeout: timeout, entry: entry, term: TermFence.term(for: mailbox))
        await write.untilEnded()
        // The program's decoder runs in the caller's task, where it delays nobody else.
        return try output(in: reply(to: write))
    }

    /// `write` without a task. `completion` is called once, on any thread.
    package func write(
        _ command: Machine.Command, key: KeyHeader? = nil, timeout: Duration = RaftNode.defaultTimeout,
        wantsID: Bool = false,
        completion: @escaping @Sendable (Result<(output: Machine.Output, id: LogID?), RaftError>) -> Void
    ) {
        if let engine {
            return engine.write(command, for: nil, key: key, timeout: timeout, wantsID: wantsID, completion: completion)
        }
        let entry = wantsID ? AppliedEntry() : nil
        do {
            _ = try beginWrite(command, key: key, timeout: timeout, entry: entry) { [self] write in
                completion(Result { () throws(RaftError) in (try output(in: reply(to: write)), entry?.id) })
            }
        } catch {
            completion(.failure(error))
        }
    }

    private func output(in reply: EncodedReply) throws(RaftError) -> Machine.Output {
        let bytes = try reply.bytes.get()
        do {
            guard let outputCodec else { throw RaftError(.corrupt, "it has no coder") }
            return try outputCodec.decode(bytes)
        } catch {
            let reason = (error as? UnencodableValue)?.reason ?? "\(error)"
            throw RaftError(
                .corrupt,
                "the command was applied, but its output cannot be encoded and decoded again: \(reason). Correct the coding of \(Machine.Output.self); if the leader runs another release of your program, a new property must be optional",
                outcome: .unknown)
        }
    }
}
