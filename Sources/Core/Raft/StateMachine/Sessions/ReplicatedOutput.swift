/// The result of a command, in a form that can be stored in the replicated state until the client of a session has
/// received it.
///
/// As with ``ReplicatedCommand``, every encoding that was ever written must stay decodable. Equal outputs must have
/// equal bytes on every node.
public protocol ReplicatedOutput: Sendable {
    /// Appends the encoded output to `bytes`.
    func encode(into bytes: inout [UInt8])
    /// - Throws: If the bytes are not a valid output.
    init(decoding bytes: ArraySlice<UInt8>) throws
}

extension ReplicatedOutput where Self: FixedWidthInteger {
    /// Encodes the number in little-endian order.
    public func encode(into bytes: inout [UInt8]) {
        withUnsafeBytes(of: littleEndian) { bytes.append(contentsOf: $0) }
    }
    public init(decoding bytes: ArraySlice<UInt8>) throws {
        var rest = ByteReader(bytes, of: "output")
        self = try rest.take(Self.self)
        try rest.end()
    }
}

extension Int: ReplicatedOutput {}
extension Int64: ReplicatedOutput {}
extension UInt64: ReplicatedOutput {}
extension Int32: ReplicatedOutput {}
extension UInt32: ReplicatedOutput {}

extension Bool: ReplicatedOutput {
    public func encode(into bytes: inout [UInt8]) { bytes.append(self ? 1 : 0) }
    public init(decoding bytes: ArraySlice<UInt8>) throws {
        var rest = ByteReader(bytes, of: "output")
        self = try rest.take(UInt8.self) != 0
        try rest.end()
    }
}

extension String: ReplicatedOutput {
    public func encode(into bytes: inout [UInt8]) { bytes.append(contentsOf: utf8) }
    public init(decoding bytes: ArraySlice<UInt8>) throws { self = String(decoding: bytes, as: UTF8.self) }
}

extension [UInt8]: ReplicatedOutput {
    public func encode(into bytes: inout [UInt8]) { bytes.append(contentsOf: self) }
    public init(decoding bytes: ArraySlice<UInt8>) throws { self = Array(bytes) }
}

extension Optional: ReplicatedOutput where Wrapped: ReplicatedOutput {
    public func encode(into bytes: inout [UInt8]) {
        bytes.append(self == nil ? 0 : 1)
        self?.encode(into: &bytes)
    }
    public init(decoding bytes: ArraySlice<UInt8>) throws {
        var rest = ByteReader(bytes, of: "output")
        self = try rest.take(UInt8.self) == 0 ? nil : Wrapped(decoding: rest.rest)
    }
}
