/// Writes up to eight protobuf fields, with numbers from 1 to 15, without an allocation.
package struct PlainWriter {
    #if os(macOS)
        // This one allocates: `InlineArray` needs macOS 26.
        private var storage = [UInt8](repeating: 0, count: 96)
    #else
        private var storage = InlineArray<96, UInt8>(repeating: 0)
    #endif
    package private(set) var count = 0

    package init() {}

    package mutating func put(_ field: UInt8, _ number: UInt64) {
        guard number != 0 else { return }
        put(byte: field << 3)
        put(varint: number)
    }

    mutating func put(fixed field: UInt8, _ number: UInt64) {
        guard number != 0 else { return }
        put(byte: field << 3 | 1)
        for position in 0..<8 { put(byte: UInt8(truncatingIfNeeded: number &>> UInt64(position * 8))) }
    }

    /// Writes the tag and the length of a field whose bytes follow.
    package mutating func begin(_ field: UInt8, byteCount: Int) {
        put(byte: field << 3 | 2)
        put(varint: UInt64(byteCount))
    }

    @inline(__always)
    mutating func put(message field: UInt8, _ write: (inout PlainWriter) -> Void) {
        begin(field, byteCount: 0)
        let start = count
        write(&self)
        storage[start - 1] = UInt8(count - start)
    }

    package func append(to bytes: inout [UInt8]) {
        #if os(macOS)
            bytes += storage[..<count]
        #else
            withUnsafeBytes(of: storage) {
                bytes.append(
                    contentsOf: UnsafeRawBufferPointer(rebasing: $0[..<count]).assumingMemoryBound(to: UInt8.self))
            }
        #endif
    }

    @inline(__always)
    private mutating func put(byte: UInt8) {
        storage[count] = byte
        count += 1
    }

    private mutating func put(varint number: UInt64) {
        var rest = number
        while rest >= 0x80 {
            put(byte: UInt8(truncatingIfNeeded: rest) | 0x80)
            rest >>= 7
        }
        put(byte: UInt8(rest))
    }
}
