internal import Raft

/// Writes a protobuf message. Fields with their default value are left out, as proto3 asks for.
///
/// Responses are written by hand, since a range can have thousands of keys: protobuf-c would copy each of them twice.
package struct WireWriter {
    package private(set) var bytes: [UInt8] = []

    package init() {}

    mutating func reserve(_ byteCount: Int) { bytes.reserveCapacity(byteCount) }

    package mutating func put(_ field: UInt32, _ number: UInt64) {
        guard number != 0 else { return }
        put(varint: UInt64(field) << 3)
        put(varint: number)
    }

    package mutating func put(_ field: UInt32, _ number: Int64) { put(field, UInt64(bitPattern: number)) }
    package mutating func put(_ field: UInt32, _ flag: Bool) { put(field, flag ? 1 : 0 as UInt64) }

    package mutating func put(_ field: UInt32, _ value: [UInt8]) {
        guard !value.isEmpty else { return }
        put(element: field, value)
    }

    package mutating func put(_ field: UInt32, _ text: String) {
        guard !text.isEmpty else { return }
        put(element: field, text.utf8)
    }

    /// Appends one element of a repeated field, or a member of a oneof. It is written even if it is empty.
    package mutating func put(element field: UInt32, _ value: some Collection<UInt8>) {
        put(varint: UInt64(field) << 3 | 2)
        put(varint: UInt64(value.count))
        bytes.append(contentsOf: value)
    }

    /// Appends a nested message, even if it is empty.
    package mutating func put(message field: UInt32, _ write: (inout WireWriter) -> Void) {
        put(varint: UInt64(field) << 3 | 2)
        // The length comes first but is known last. One byte is enough for most messages; for others the content moves.
        let place = bytes.count
        bytes.append(0)
        write(&self)
        var length = bytes.count - place - 1
        guard length >= 0x80 else {
            bytes[place] = UInt8(length)
            return
        }
        bytes[place] = UInt8(truncatingIfNeeded: length) | 0x80
        length >>= 7
        var rest: [UInt8] = []
        while length >= 0x80 {
            rest.append(UInt8(truncatingIfNeeded: length) | 0x80)
            length >>= 7
        }
        bytes.insert(contentsOf: rest + [UInt8(length)], at: place + 1)
    }

    package mutating func put(varint number: UInt64) { Varint.write(number, to: &bytes) }
}
