internal import Raft

/// Reads the fields of a frequent protobuf message, with a fifth of protobuf-c's instructions. A missing field is 0 or empty.
///
/// It accepts only fields 1 to 15, in the order of their numbers. The caller passes everything else, including damaged
/// messages, to protobuf-c.
package struct PlainReader {
    private let bytes: UnsafeRawBufferPointer
    private var position = 0
    private var isPlain = true

    /// - Parameter bytes: the message, which must outlive the reader.
    package init(_ bytes: UnsafeRawBufferPointer) { self.bytes = bytes }

    /// Whether the whole message was read in the expected encoding. Until this is true, the fields must not be used.
    package var isComplete: Bool { isPlain && position == bytes.count }

    package mutating func number(_ field: UInt8) -> UInt64 {
        guard take(field << 3) else { return 0 }
        return varint()
    }

    package mutating func fixed(_ field: UInt8) -> UInt64 {
        guard bytes.count - position > 8, take(field << 3 | 1) else { return 0 }
        defer { position += 8 }
        return UInt64(littleEndian: bytes.loadUnaligned(fromByteOffset: position, as: UInt64.self))
    }

    /// Reads a byte field without a copy. Copy it once ``isComplete`` is true.
    package mutating func bytes(_ field: UInt8) -> UnsafeBufferPointer<UInt8> {
        let none = UnsafeBufferPointer<UInt8>(start: nil, count: 0)
        guard take(field << 3 | 2) else { return none }
        let count = varint()
        guard count <= UInt64(bytes.count - position) else {
            isPlain = false
            return none
        }
        let start = bytes.baseAddress! + position
        position += Int(count)
        return UnsafeBufferPointer(start: start.assumingMemoryBound(to: UInt8.self), count: Int(count))
    }

    private mutating func take(_ tag: UInt8) -> Bool {
        guard isPlain, position < bytes.count, bytes[position] == tag else { return false }
        position += 1
        return true
    }

    private mutating func varint() -> UInt64 {
        if let value = Varint.read(bytes, at: &position) { return value }
        isPlain = false
        return 0
    }
}
