/// Rewrites the forms of CBOR that only other encoders use into those that ``CBORIndex`` scans.
///
/// These are floats of 16 bits, big integers, indefinite lengths, integers as keys, and the tag that marks bytes as CBOR.
/// A pass of its own keeps them out of the code for the usual forms. The result is at most nine times as long.
struct CBORRewriter {
    private static let indefinite: UInt8 = 31
    private static let end: UInt8 = 0xFF
    private static let half: UInt8 = 0xF9

    private enum Tag {
        static let unsigned: UInt64 = 2
        static let negative: UInt64 = 3
        static let selfDescribed: UInt64 = 55799
    }

    private var rest: ArraySlice<UInt8>
    private var result: [UInt8] = []
    private let maximumDepth: Int

    private init(_ bytes: ArraySlice<UInt8>, maximumDepth: Int) {
        rest = bytes
        self.maximumDepth = maximumDepth
    }

    /// Bytes after the first value are kept, for the index to refuse.
    static func rewrite(_ bytes: ArraySlice<UInt8>, maximumDepth: Int) throws -> ArraySlice<UInt8> {
        var rewriter = CBORRewriter(bytes, maximumDepth: maximumDepth)
        try rewriter.copyValue(depth: 0)
        return (rewriter.result + rewriter.rest)[...]
    }

    private mutating func copyValue(depth: Int, isKey: Bool = false) throws {
        guard depth < maximumDepth else { throw CBOR.TooDeep(maximumDepth: maximumDepth) }
        var first = try takeByte()
        while first & 0xE0 == CBOR.Major.tag {
            let tag = try argument(of: first)
            guard tag == Tag.selfDescribed else { return put(try bigInteger(tag: tag), isKey: isKey) }
            first = try takeByte()
        }
        switch first & 0xE0 {
        case CBOR.Major.unsigned, CBOR.Major.negative:
            put((first & 0xE0 == CBOR.Major.negative, UInt128(try argument(of: first))), isKey: isKey)
        case CBOR.Major.bytes, CBOR.Major.text:
            let contents = try contents(after: first)
            putHead(first & 0xE0, UInt64(contents.count))
            result += contents
        case CBOR.Major.list, CBOR.Major.map: try copyMembers(after: first, depth: depth)
        default: try copySimple(first)
        }
    }

    private mutating func copyMembers(after first: UInt8, depth: Int) throws {
        let announced = first & 31 == Self.indefinite ? nil : try argument(of: first)
        let start = result.count
        putHead(first & 0xE0, 0)
        var count: UInt64 = 0
        while announced.map({ count < $0 }) ?? !takeEnd() {
            if first & 0xE0 == CBOR.Major.map { try copyValue(depth: depth + 1, isKey: true) }
            try copyValue(depth: depth + 1)
            count += 1
        }
        result.replaceSubrange(start + 1..<start + 9, with: Self.bytes(of: count))
    }

    private mutating func copySimple(_ first: UInt8) throws {
        switch first {
        case CBOR.Simple.no, CBOR.Simple.yes, CBOR.Simple.null: result.append(first)
        case CBOR.Simple.float: result += [first] + (try take(4))
        case CBOR.Simple.double: result += [first] + (try take(8))
        case Self.half: result += [CBOR.Simple.float] + Self.bytes(of: Self.float(try argument(of: first)).bitPattern)
        default:
            throw CBOR.Malformed(
                description: "the simple value \(try argument(of: first)) has no meaning here; send null for no value")
        }
    }

    /// `Float16` is missing on some systems.
    private static func float(_ bits: UInt64) -> Float {
        let sign: FloatingPointSign = bits & 0x8000 == 0 ? .plus : .minus
        let exponent = Int(bits >> 10 & 31)
        let fraction = Float(bits & 1023)
        return switch exponent {
        case 0: Float(sign: sign, exponent: -24, significand: fraction)
        case 31: fraction == 0 ? Float(sign: sign, exponent: 0, significand: .infinity) : .nan
        default: Float(sign: sign, exponent: exponent - 25, significand: 1024 + fraction)
        }
    }

    // MARK: Integers

    /// A negative one is `-1 - argument`.
    private typealias Integer = (isNegative: Bool, argument: UInt128)

    private mutating func bigInteger(tag: UInt64) throws -> Integer {
        guard tag == Tag.unsigned || tag == Tag.negative else {
            throw CBOR.Malformed(
                description: "tag \(tag) has no meaning here; send the form that docs/reference/wire.md gives the type")
        }
        let first = try takeByte()
        guard first & 0xE0 == CBOR.Major.bytes else { throw CBOR.Malformed(description: "a big integer without bytes") }
        let digits = try contents(after: first).drop { $0 == 0 }
        let argument = digits.reduce(UInt128(0)) { $0 << 8 | UInt128($1) }
        guard digits.count <= 16, tag == Tag.unsigned || argument <= Int128.max else {
            throw CBOR.Malformed(description: "an integer of more than 128 bits")
        }
        return (tag == Tag.negative, argument)
    }

    /// A key, and a ``WideInteger`` that is too large for a head, are text with the digits.
    private mutating func put(_ integer: Integer, isKey: Bool) {
        if !isKey, let argument = UInt64(exactly: integer.argument) {
            return putHead(integer.isNegative ? CBOR.Major.negative : CBOR.Major.unsigned, argument)
        }
        let digits = integer.isNegative ? "-\(integer.argument + 1)" : "\(integer.argument)"
        putHead(CBOR.Major.text, UInt64(digits.utf8.count))
        result += digits.utf8
    }

    // MARK: Bytes

    /// The longest form, so that a count can be filled in later.
    private mutating func putHead(_ major: UInt8, _ argument: UInt64) {
        result += [major | 27] + Self.bytes(of: argument)
    }

    private static func bytes(of value: some FixedWidthInteger) -> [UInt8] {
        withUnsafeBytes(of: value.bigEndian) { Array($0) }
    }

    /// Of bytes or a text, which may come in chunks.
    private mutating func contents(after first: UInt8) throws -> ArraySlice<UInt8> {
        guard first & 31 == Self.indefinite else { return try take(argument(of: first)) }
        var contents: ArraySlice<UInt8> = []
        while !takeEnd() {
            let head = try takeByte()
            guard head & 0xE0 == first & 0xE0 else { throw CBOR.Malformed(description: "a chunk of another type") }
            contents += try take(argument(of: head))
        }
        return contents
    }

    private mutating func argument(of first: UInt8) throws -> UInt64 {
        let mark = first & 31
        if mark < 24 { return UInt64(mark) }
        guard mark < 28 else { throw CBOR.Malformed(description: "byte \(first) begins no value") }
        return try take(1 << UInt64(mark - 24)).reduce(0) { $0 << 8 | UInt64($1) }
    }

    private mutating func takeEnd() -> Bool {
        guard rest.first == Self.end else { return false }
        rest = rest.dropFirst()
        return true
    }

    private mutating func takeByte() throws -> UInt8 { try take(1).reduce(0, |) }

    private mutating func take(_ count: UInt64) throws -> ArraySlice<UInt8> {
        guard count <= UInt64(rest.count) else {
            throw CBOR.Malformed(description: "\(count) bytes announced, \(rest.count) left")
        }
        defer { rest = rest.dropFirst(Int(count)) }
        return rest.prefix(Int(count))
    }
}
