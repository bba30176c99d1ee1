internal import Raft

/// Reads the fields of a protobuf message, without knowing what they mean.
package struct WireReader {
    package struct Field {
        package var number: UInt32
        package var value: Value
    }
    package enum Value {
        case varint(UInt64)
        case fixed(UInt64)
        case bytes(ArraySlice<UInt8>)
    }

    private var rest: ArraySlice<UInt8>

    package init(_ bytes: ArraySlice<UInt8>) { rest = bytes }

    /// Whether all fields have been read.
    package var isAtEnd: Bool { rest.isEmpty }

    /// Returns the next field; nil at the end of the message, and if the rest is not a message.
    ///
    /// A field with number 0 is unknown like any other, as in protobuf-c, so that both read the same message.
    package mutating func next() -> Field? {
        guard !rest.isEmpty, let tag = varint(), let number = UInt32(exactly: tag >> 3) else { return nil }
        switch tag & 7 {
        case 0:
            guard let value = varint() else { return nil }
            return Field(number: number, value: .varint(value))
        case 1: return take(8).map { Field(number: number, value: .fixed(Self.number($0))) }
        case 2:
            guard let count = varint(), count <= UInt64(rest.count) else { return nil }
            return take(Int(count)).map { Field(number: number, value: .bytes($0)) }
        case 5: return take(4).map { Field(number: number, value: .fixed(Self.number($0))) }
        default: return nil
        }
    }

    private mutating func take(_ count: Int) -> ArraySlice<UInt8>? {
        guard rest.count >= count else { return nil }
        defer { rest = rest.dropFirst(count) }
        return rest.prefix(count)
    }

    private static func number(_ bytes: ArraySlice<UInt8>) -> UInt64 {
        bytes.reversed().reduce(0) { $0 << 8 | UInt64($1) }
    }

    private mutating func varint() -> UInt64? {
        var position = rest.startIndex
        defer { rest = rest[position...] }
        return Varint.read(rest, at: &position)
    }
}
