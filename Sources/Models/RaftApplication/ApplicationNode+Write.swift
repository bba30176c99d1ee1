public import Raft

// The write and the read of `RaftNode`, for an application.

extension ApplicationNode {
    /// Applies a command once on every member, and returns its output. Like `RaftNode.write`, it works at any member, waits
    /// for a leader and repeats by itself.
    @discardableResult
    public func write(
        _ command: Machine.Command, timeout: Duration = RaftNode<HostedApplication<Machine>>.defaultTimeout
    ) async throws(RaftError) -> Machine.Output {
        if let refusal = admissionRefusal(of: command) { throw refusal }
        return try await raft.write(entry(command, for: nil), timeout: timeout).output(for: nil)
    }

    /// Like `write`, and also returns the id of the entry that has applied the command.
    public func writeWithID(
        _ command: Machine.Command, timeout: Duration = RaftNode<HostedApplication<Machine>>.defaultTimeout
    ) async throws(RaftError) -> (output: Machine.Output, id: LogID) {
        if let refusal = admissionRefusal(of: command) { throw refusal }
        let (output, id) = try await raft.writeWithID(entry(command, for: nil), timeout: timeout)
        return (try output.output(for: nil), id)
    }

    /// Reads the application. Like `RaftNode.query`, it works at any member, waits for a leader and repeats by itself.
    public func query<Value: Sendable>(
        _ consistency: ReadConsistency = .linearizable,
        timeout: Duration = RaftNode<HostedApplication<Machine>>.defaultTimeout,
        _ body: @escaping @Sendable (borrowing Machine) -> Value
    ) async throws(RaftError) -> Value {
        try await raft.query(consistency, timeout: timeout) { body($0.application) }
    }

    /// Like the other `query`, for a closure that throws. Its error is thrown to the caller.
    @_disfavoredOverload
    public func query<Value: Sendable>(
        _ consistency: ReadConsistency = .linearizable,
        timeout: Duration = RaftNode<HostedApplication<Machine>>.defaultTimeout,
        _ body: @escaping @Sendable (borrowing Machine) throws -> Value
    ) async throws -> Value {
        try await raft.query(consistency, timeout: timeout) { try body($0.application) }
    }
}

extension ApplicationNode where Machine.Output == CodedOutput<Machine.PlainOutput> {
    /// Applies a command once on every member, and returns what `apply` has returned for it.
    @discardableResult
    public func write(
        _ command: Machine.Command, timeout: Duration = RaftNode<HostedApplication<Machine>>.defaultTimeout
    ) async throws(RaftError) -> Machine.PlainOutput {
        (try await write(command, timeout: timeout) as Machine.Output).value
    }

    /// Like `write`, and also returns the id of the entry that has applied the command.
    public func writeWithID(
        _ command: Machine.Command, timeout: Duration = RaftNode<HostedApplication<Machine>>.defaultTimeout
    ) async throws(RaftError) -> (output: Machine.PlainOutput, id: LogID) {
        let written: (output: Machine.Output, id: LogID) = try await writeWithID(command, timeout: timeout)
        return (written.output.value, written.id)
    }
}
