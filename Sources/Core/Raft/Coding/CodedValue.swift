/// Values other than commands, outputs and whole states, in the same CBOR.
package enum CodedValue {
    /// Encodes a value for a client or for a node that it calls.
    package static func message(_ value: some Encodable) throws -> [UInt8] {
        try encoded(value, as: .output)
    }

    /// - Parameter isStrict: whether a field that the type does not have is an error.
    package static func message<Value: Decodable>(_: Value.Type, from bytes: [UInt8], isStrict: Bool) throws -> Value {
        // A host of 0.8.0 writes the `Data` of a query as a list.
        let rules = CodingMode.ofThread == .earlier ? CodingMode.earlier : .stored
        return try rules.run { try read(Value.self, as: isStrict ? .command : .output, from: bytes[...]) }
    }

    /// Encodes a value like a `Codable` ``ReplicatedOutput``.
    package static func output(_ value: some Encodable, into bytes: inout [UInt8]) {
        write(value, as: .output, into: &bytes)
    }

    package static func output<Value: Decodable>(_: Value.Type, from bytes: ArraySlice<UInt8>) throws -> Value {
        try read(Value.self, as: .output, from: bytes)
    }

    /// Encodes a value like a `Codable` ``ReplicatedCommand``.
    package static func command(_ value: some Encodable, into bytes: inout [UInt8]) {
        write(value, as: .command, into: &bytes)
    }

    package static func command<Value: Decodable>(_: Value.Type, from bytes: ArraySlice<UInt8>) throws -> Value {
        try read(Value.self, as: .command, from: bytes)
    }

    /// Nil unless the bytes are UTF-8.
    package static func text(_ bytes: ArraySlice<UInt8>) -> String? { bytes.text(at: bytes.indices) }

    /// Encodes a part of a snapshot, and checks that it can be decoded.
    package static func state<Value: Codable>(_ value: Value) throws -> [UInt8] {
        let bytes = try encoded(value, as: .state)
        _ = try state(Value.self, from: bytes)
        return bytes
    }

    /// Encodes a value that will have `depth` containers around it in a snapshot. It is not decoded.
    package static func state(_ value: some Encodable, atDepth depth: Int) throws -> [UInt8] {
        var bytes: [UInt8] = []
        try withEnoughStack(for: .state) {
            try CBOREncoder.encode(value, into: &bytes, refusesNaN: false, maximumDepth: $0 - depth)
        }
        return bytes
    }

    /// The same, and checks that it can be decoded. That needs no copy of its large collections, but costs more for a small value.
    package static func largeState(_ value: some Codable, atDepth depth: Int) throws -> [UInt8] {
        try verifiedBytes(of: value, atDepth: depth)
    }

    package static func state<Value: Decodable>(_: Value.Type, in bytes: ArraySlice<UInt8>) throws -> Value {
        try read(Value.self, as: .state, from: bytes)
    }

    package static func state<Value: Decodable>(_: Value.Type, from bytes: [UInt8]) throws -> Value {
        try read(Value.self, as: .state, from: bytes[...])
    }

    /// What an error of these functions says, with the place in the value.
    package static func reason(_ error: any Error) -> String {
        (error as? RaftError)?.message ?? Raft.text(of: error)
    }
}
