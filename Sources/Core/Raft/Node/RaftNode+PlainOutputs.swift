// `write` for outputs that are `Codable` and declare nothing more. They have the bytes of a `Codable` `ReplicatedOutput`.

extension RaftNode where Machine.Output: Codable {
    /// Applies a command once on every member, and returns its output. Call it at any member, from any number of tasks.
    ///
    /// The call waits for a leader and repeats by itself. The form for a `ReplicatedOutput`, in the module Raft, lists the
    /// errors.
    @discardableResult @_disfavoredOverload
    public func write(
        _ command: Machine.Command, timeout: Duration = RaftNode.defaultTimeout
    ) async throws(RaftError) -> Machine.Output {
        try await written(command, timeout)
    }

    /// Like `write`, and also returns the id of the entry that has applied the command.
    @_disfavoredOverload
    public func writeWithID(
        _ command: Machine.Command, timeout: Duration = RaftNode.defaultTimeout
    ) async throws(RaftError) -> (output: Machine.Output, id: LogID) {
        try await writtenWithID(command, timeout)
    }
}

// `Result` is not `Codable`, and neither is `Void`.
extension RaftNode {
    /// `write` for a state machine whose `apply` returns a `Result`.
    @_disfavoredOverload
    public func write<Success: Codable, Failure: Codable>(
        _ command: Machine.Command, timeout: Duration = RaftNode.defaultTimeout
    ) async throws(RaftError) -> Machine.Output where Machine.Output == Result<Success, Failure> {
        try await written(command, timeout)
    }

    /// `write` for a state machine whose `apply` returns a `Result` without a value.
    @_disfavoredOverload
    public func write<Failure: Codable>(
        _ command: Machine.Command, timeout: Duration = RaftNode.defaultTimeout
    ) async throws(RaftError) -> Machine.Output where Machine.Output == Result<Void, Failure> {
        try await written(command, timeout)
    }

    /// `writeWithID` for a state machine whose `apply` returns a `Result`.
    @_disfavoredOverload
    public func writeWithID<Success: Codable, Failure: Codable>(
        _ command: Machine.Command, timeout: Duration = RaftNode.defaultTimeout
    ) async throws(RaftError) -> (output: Machine.Output, id: LogID) where Machine.Output == Result<Success, Failure> {
        try await writtenWithID(command, timeout)
    }

    /// `writeWithID` for a state machine whose `apply` returns a `Result` without a value.
    @_disfavoredOverload
    public func writeWithID<Failure: Codable>(
        _ command: Machine.Command, timeout: Duration = RaftNode.defaultTimeout
    ) async throws(RaftError) -> (output: Machine.Output, id: LogID) where Machine.Output == Result<Void, Failure> {
        try await writtenWithID(command, timeout)
    }
}
