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

// It stands in this file so that no linker keeps the calls above without it.
extension CodableOutputs: CodableOutputCoding {
    package static func codec<Output>(for _: Output.Type) -> OutputCodec<Output>? {
        if let type = Output.self as? any Codable.Type { return cbor(type) as? OutputCodec<Output> }
        return (Output.self as? any CodableResult.Type)?.codec as? OutputCodec<Output>
    }
}

private func cbor<Value: Codable>(_: Value.Type) -> Any {
    OutputCodec<Value> { value, bytes in
        write(value, as: .output, into: &bytes)
    } decode: { bytes in
        try read(Value.self, as: .output, from: bytes)
    }
}

private protocol CodableResult {
    /// An `OutputCodec` of the result; nil if its value cannot be encoded.
    static var codec: Any? { get }
}

/// A byte says which case it is, and its value follows.
extension Result: CodableResult where Failure: Codable {
    fileprivate static var codec: Any? {
        guard let success = OutputCodec<Success>.found else { return nil }
        return OutputCodec<Self> { result, bytes in
            switch result {
            case .success(let value):
                bytes.append(0)
                success.append(value, &bytes)
            case .failure(let failure):
                bytes.append(1)
                write(failure, as: .output, into: &bytes)
            }
        } decode: { bytes in
            switch bytes.first {
            case 0: .success(try success.decode(bytes.dropFirst()))
            case 1: .failure(try read(Failure.self, as: .output, from: bytes.dropFirst()))
            default: throw RaftError(.corrupt, "\(bytes.count) bytes are no \(Self.self)")
            }
        }
    }
}
