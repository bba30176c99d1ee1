public import Raft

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
        // Casting the type costs much less than casting the value.
        func write<Same: Encodable>(_: Same.Type) { CodedValue.output(exactCast(value, as: Same.self), into: &bytes) }
        if let type = Value.self as? any Encodable.Type { write(type) }
    }

    /// `Void` is read from any bytes, so a later version of a program may return a value.
    public init(decoding bytes: ArraySlice<UInt8>) throws { value = try decodedOutput(from: bytes) }
}

/// Reads a value that is `Void` or `Codable`.
func decodedOutput<Value>(from bytes: ArraySlice<UInt8>) throws -> Value {
    if Value.self == Void.self { return exactCast(()) }
    guard let type = Value.self as? any Decodable.Type else {
        throw RaftError(.corrupt, "an output of type \(Value.self) cannot be read; make it Codable")
    }
    func read(_ type: (some Decodable).Type) throws -> Value { exactCast(try CodedValue.output(type, from: bytes)) }
    return try read(type)
}

extension CodedOutput {
    @_documentation(visibility: internal)
    public var outputHooks: OutputHooks? { OutputHooks(programValue: value) }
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
