/// Hashes the bytes of a reply, so that the order within its lists does not count. `Array(users.keys)` is a correct output.
/// Nor does a null count where an earlier release has written nothing: as a property, or in the place of `Void`.
///
/// The bytes are read as a sequence of CBOR values, which also covers the byte before an `Optional` or a `Result`. Other bytes
/// are hashed as they are. Seals store the result, so it must never change.
package struct ReplyHash {
    /// Limits the recursion. Of a deeper reply only the length counts.
    private static let maximumDepth = 64

    private let bytes: UnsafeRawBufferPointer
    private var offset = 0
    private var isTooDeep = false

    package static func of(_ bytes: UnsafeRawBufferPointer) -> UInt64 {
        if bytes.count == 1, bytes[0] == CBOR.Simple.null { return 0 }
        var reader = ReplyHash(bytes: bytes)
        var hash: UInt64 = 0
        while reader.offset < bytes.count {
            guard let value = reader.takeValue(depth: 0) else {
                return reader.isTooDeep ? UInt64(bytes.count) : StableHash.of(bytes)
            }
            hash = StableHash.mix(hash, value)
        }
        return hash
    }

    /// Nil if no whole value follows.
    private mutating func takeValue(depth: Int) -> UInt64? {
        guard offset < bytes.count else { return nil }
        let head = bytes[offset]
        offset += 1
        guard let argument = takeArgument(of: head) else { return nil }
        let major = head & 0xE0
        switch major {
        case CBOR.Major.bytes, CBOR.Major.text:
            guard argument <= bytes.count - offset else { return nil }
            let start = offset
            offset += Int(argument)
            return StableHash.of(UnsafeRawBufferPointer(rebasing: bytes[start..<offset])) &+ UInt64(major)
        case CBOR.Major.list, CBOR.Major.map:
            return takeElements(count: argument, arePairs: major == CBOR.Major.map, depth: depth + 1)
        default:
            // The sign of a computed NaN depends on the processor.
            return StableHash.mix(UInt64(head), Self.isNaN(head, argument) ? 0 : argument)
        }
    }

    private mutating func takeElements(count: UInt64, arePairs: Bool, depth: Int) -> UInt64? {
        guard depth <= Self.maximumDepth else {
            isTooDeep = true
            return nil
        }
        var sum: UInt64 = 0
        var nullCount: UInt64 = 0
        // Each value takes at least one byte, so a false count ends with the bytes.
        for _ in 0..<count {
            guard var element = takeValue(depth: depth) else { return nil }
            if arePairs {
                if offset < bytes.count, bytes[offset] == CBOR.Simple.null {
                    offset += 1
                    nullCount += 1
                    continue
                }
                guard let value = takeValue(depth: depth) else { return nil }
                element = StableHash.mix(element, value)
            }
            sum &+= element
        }
        return StableHash.mix(count - nullCount, sum)
    }

    @inline(__always)
    private mutating func takeArgument(of head: UInt8) -> UInt64? {
        let mark = head & 31
        if mark < 24 { return UInt64(mark) }
        let size = 1 << Int(mark - 24)
        guard mark < 28, size <= bytes.count - offset else { return nil }
        var value: UInt64 = 0
        for place in offset..<offset + size { value = value << 8 | UInt64(bytes[place]) }
        offset += size
        return value
    }

    private static func isNaN(_ head: UInt8, _ bits: UInt64) -> Bool {
        switch head {
        case CBOR.Simple.double: Double(bitPattern: bits).isNaN
        case CBOR.Simple.float: Float(bitPattern: UInt32(truncatingIfNeeded: bits)).isNaN
        default: false
        }
    }
}
