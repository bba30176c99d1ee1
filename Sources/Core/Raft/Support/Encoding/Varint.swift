/// Protobuf's numbers of variable length, for code that reads and writes fields without protobuf-c.
@usableFromInline
package enum Varint {
    /// Reads a number and moves `position` behind it. Nil if it is cut off or has more than ten bytes.
    @inlinable @inline(__always)
    package static func read<Bytes: RandomAccessCollection<UInt8>>(
        _ bytes: Bytes, at position: inout Int
    ) -> UInt64? where Bytes.Index == Int {
        var (value, shift): (UInt64, UInt64) = (0, 0)
        while position < bytes.endIndex, shift < 64 {
            let byte = bytes[position]
            position += 1
            value |= UInt64(byte & 0x7F) &<< shift
            if byte < 0x80 { return value }
            shift &+= 7
        }
        return nil
    }

    @inlinable
    package static func write(_ number: UInt64, to bytes: inout [UInt8]) {
        var rest = number
        while rest >= 0x80 {
            bytes.append(UInt8(truncatingIfNeeded: rest) | 0x80)
            rest >>= 7
        }
        bytes.append(UInt8(rest))
    }
}
