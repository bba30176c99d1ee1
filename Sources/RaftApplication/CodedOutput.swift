public import Raft
internal import RaftCodable

/// Makes `Void` or any `Codable` value a `ReplicatedOutput`.
///
/// An ``Application`` whose `apply` returns such a value gets this as its `Output`, and `propose` unwraps it.
public struct CodedOutput<Value: Sendable>: ReplicatedOutput {
    /// What `apply` has returned.
    public let value: Value

    /// Wraps a value, which is written as CBOR.
    public init(_ value: Value) where Value: Codable { self.value = value }

    /// For a value that is known to be `Void` or `Codable`.
    init(unchecked value: Value) { self.value = value }

    /// Creates the output of a command that has no result.
    public init() where Value == Void { value = () }

    public func encode(into bytes: inout [UInt8]) {
        if let value = value as? any Encodable { CodedValue.output(value, into: &bytes) }
    }

    /// `Void` is read from any bytes, so a later version of a program may return a value.
    public init(decoding bytes: ArraySlice<UInt8>) throws {
        var decoded: Any = ()
        if let type = Value.self as? any Decodable.Type {
            decoded = try CodedValue.message(type, from: Array(bytes), isStrict: false)
        }
        guard let value = decoded as? Value else {
            throw RaftError(.corrupt, "an output of type \(Value.self) cannot be read; make it Codable")
        }
        self.value = value
    }
}

extension CodedOutput: ProgramValue {
    package var programValue: any Sendable { value }
}

extension Application where Output == CodedOutput<PlainOutput>, PlainOutput: Codable {
    /// Calls the application's own `apply`, and wraps its result.
    @_disfavoredOverload
    public mutating func apply(_ command: Command, in context: inout ApplicationContext<Self>) throws -> Output {
        CodedOutput(try apply(command, in: &context) as PlainOutput)
    }
}

extension Application where Output == CodedOutput<PlainOutput>, PlainOutput == Void {
    /// Calls the application's own `apply`, which has no result.
    @_disfavoredOverload
    public mutating func apply(_ command: Command, in context: inout ApplicationContext<Self>) throws -> Output {
        try apply(command, in: &context) as PlainOutput
        return CodedOutput()
    }
}

extension ApplicationNode where Machine.Output == CodedOutput<Machine.PlainOutput> {
    /// Replicates a command, and returns what `apply` has returned for it.
    @discardableResult
    public func propose(
        _ command: Machine.Command, options: ProposalOptions = ProposalOptions(forwarding: .toLeader())
    ) async throws(RaftError) -> Machine.PlainOutput {
        (try await propose(command, options: options) as Machine.Output).value
    }
}
