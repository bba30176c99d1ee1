/// Writes a protobuf message. Fields with their default value are left out, as proto3 asks for.
///
/// For frequent and large messages of clients: protobuf-c needs five times as many instructions, and copies each key of a
/// range twice. Messages between members always go through protobuf-c.
/// Inlinable, so that a field's tag is a constant.
@usableFromInline
package struct WireWriter {
    @usableFromInline package var bytes: [UInt8]

    /// - Parameter bytes: the beginning, to which fields are appended.
    @inlinable package init(_ bytes: [UInt8] = []) { self.bytes = bytes }

    @inlinable package init(capacity: Int) {
        bytes = []
        bytes.reserveCapacity(capacity)
    }

    @inlinable package mutating func reserve(_ byteCount: Int) { bytes.reserveCapacity(byteCount) }

    @inlinable package mutating func put(_ field: UInt32, _ number: UInt64) {
        if number != 0 { put(element: field, number) }
    }

    @inlinable package mutating func put(_ field: UInt32, _ number: Int64) { put(field, UInt64(bitPattern: number)) }
    @inlinable package mutating func put(_ field: UInt32, _ flag: Bool) { put(field, flag ? 1 : 0 as UInt64) }

    @inlinable package mutating func put(_ field: UInt32, _ value: [UInt8]) {
        if !value.isEmpty { put(element: field, value) }
    }

    package mutating func put(_ field: UInt32, _ text: String) {
        if !text.isEmpty { put(element: field, text.utf8) }
    }

    package mutating func put(packed field: UInt32, _ ids: [NodeID]) {
        put(field, ids.reduce(into: [UInt8]()) { Varint.write($1.rawValue, to: &$0) })
    }

    /// Appends one element of a repeated field, or a member of a oneof. It is written even if it is empty.
    @inlinable package mutating func put(element field: UInt32, _ value: some Collection<UInt8>) {
        put(varint: UInt64(field) << 3 | 2)
        put(varint: UInt64(value.count))
        bytes.append(contentsOf: value)
    }

    @inlinable package mutating func put(element field: UInt32, _ number: UInt64) {
        put(varint: UInt64(field) << 3)
        put(varint: number)
    }

    /// Appends a nested message, even if it is empty.
    @inlinable package mutating func put(message field: UInt32, _ write: (inout WireWriter) -> Void) {
        put(varint: UInt64(field) << 3 | 2)
        // The length comes first but is known last. One byte is enough for most messages; for others the content moves.
        let place = bytes.count
        bytes.append(0)
        write(&self)
        let length = UInt64(bytes.count - place - 1)
        bytes[place] = UInt8(truncatingIfNeeded: length)
        guard length >= 0x80 else { return }
        bytes[place] |= 0x80
        var rest: [UInt8] = []
        Varint.write(length >> 7, to: &rest)
        bytes.insert(contentsOf: rest, at: place + 1)
    }

    @inlinable package mutating func put(varint number: UInt64) { Varint.write(number, to: &bytes) }
}
