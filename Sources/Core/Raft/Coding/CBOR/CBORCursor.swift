/// Finds the values in CBOR without decoding them. It checks only what it needs for that.
package struct CBORCursor {
    package enum Head: UInt8 {
        case unsigned = 0x00
        case bytes = 0x40
        case text = 0x60
        case list = 0x80
        case map = 0xA0

        /// Appends the head with a number or length, as the encoder writes it.
        package func put(_ value: UInt64, into bytes: inout [UInt8]) {
            if value < 24 { return bytes.append(rawValue | UInt8(value)) }
            let power = value <= 0xFF ? 0 : value <= 0xFFFF ? 1 : value <= 0xFFFF_FFFF ? 2 : 3
            bytes.append(rawValue | UInt8(24 + power))
            for place in (0..<1 << power).reversed() { bytes.append(UInt8(truncatingIfNeeded: value >> (8 * place))) }
        }
    }

    private let bytes: [UInt8]
    package private(set) var offset: Int
    package var restCount: Int { bytes.count - offset }

    package init(_ bytes: [UInt8], at offset: Int = 0) { (self.bytes, self.offset) = (bytes, offset) }

    /// Reads a head, and returns its number or length.
    package mutating func take(_ head: Head) throws -> UInt64 {
        let (major, argument) = try takeHead()
        guard major == head.rawValue else { throw CBOR.Malformed(description: "no \(head) before byte \(offset)") }
        return argument
    }

    /// Returns where the bytes of the next text are.
    package mutating func takeText() throws -> Range<Int> { try take(byteCount: take(.text)) }

    /// Passes one value with all that is in it.
    package mutating func skipValue() throws {
        var pendingCount = 1
        while pendingCount > 0 {
            pendingCount -= 1
            let (major, argument) = try takeHead()
            switch major {
            case CBOR.Major.bytes, CBOR.Major.text: _ = try take(byteCount: argument)
            case CBOR.Major.list, CBOR.Major.map:
                // Each value has at least one byte.
                guard argument <= restCount, pendingCount <= restCount else { throw tooFew(for: argument) }
                pendingCount += Int(argument) * (major == CBOR.Major.map ? 2 : 1)
            default: break
            }
        }
    }

    @inline(__always)
    private mutating func takeHead() throws -> (major: UInt8, argument: UInt64) {
        let first = bytes[try take(byteCount: 1).lowerBound]
        let (major, mark) = (first & 0xE0, first & 31)
        if mark < 24 { return (major, UInt64(mark)) }
        guard mark < 28 else { throw CBOR.Malformed(description: "byte \(first) begins no value") }
        var value: UInt64 = 0
        for place in try take(byteCount: 1 << UInt64(mark - 24)) { value = value << 8 | UInt64(bytes[place]) }
        return (major, value)
    }

    @inline(__always)
    private mutating func take(byteCount: UInt64) throws -> Range<Int> {
        guard byteCount <= UInt64(restCount) else { throw tooFew(for: byteCount) }
        let start = offset
        offset += Int(byteCount)
        return start..<offset
    }

    private func tooFew(for count: UInt64) -> CBOR.Malformed {
        CBOR.Malformed(description: "\(count) bytes or values announced, \(restCount) bytes left")
    }
}
