internal import RaftTransport

/// Reads JSON as protobuf messages. Fields that a message does not have are skipped.
struct JSONReader {
    /// Objects and lists within each other. Each level needs some of the stack.
    static let maximumDepth = 64

    private let bytes: [UInt8]
    private var position = 0

    init(_ bytes: [UInt8]) { self.bytes = bytes }

    private struct Malformed: Error {
        let reason: String
        init(_ reason: String) { self.reason = reason }
    }

    /// Returns the next message, encoded for protobuf; nil at the end of the text.
    mutating func next(_ shape: MessageShape) throws(RPCStatus) -> [UInt8]? {
        skipSpace()
        guard position < bytes.count else { return nil }
        do {
            var writer = WireWriter()
            try readMessage(shape, into: &writer, depth: 0)
            return writer.bytes
        } catch {
            throw RPCStatus(.invalidArgument, "the body is not valid JSON for this request: \(error.reason)")
        }
    }

    // MARK: Messages

    private mutating func readMessage(
        _ shape: MessageShape, into writer: inout WireWriter, depth: Int
    ) throws(Malformed) {
        guard depth < Self.maximumDepth else {
            throw Malformed("more than \(Self.maximumDepth) values are nested within each other")
        }
        try expect(UInt8(ascii: "{"))
        guard !take(UInt8(ascii: "}")) else { return }
        repeat {
            skipSpace()
            let name = try readString()
            try expect(UInt8(ascii: ":"))
            if let field = shape.field(named: name), let kind = field.kind {
                try readField(field, kind, into: &writer, depth: depth + 1)
            } else {
                try skipValue(depth: depth + 1)
            }
        } while take(UInt8(ascii: ","))
        try expect(UInt8(ascii: "}"))
    }

    private mutating func readField(
        _ field: MessageShape.Field, _ kind: MessageShape.Field.Kind, into writer: inout WireWriter, depth: Int
    ) throws(Malformed) {
        skipSpace()
        // Null stands for a missing field.
        if takeWord("null") { return }
        guard field.isRepeated else { return try readValue(field, kind, into: &writer, depth: depth) }
        try expect(UInt8(ascii: "["))
        guard !take(UInt8(ascii: "]")) else { return }
        repeat { try readValue(field, kind, into: &writer, depth: depth) } while take(UInt8(ascii: ","))
        try expect(UInt8(ascii: "]"))
    }

    private mutating func readValue(
        _ field: MessageShape.Field, _ kind: MessageShape.Field.Kind, into writer: inout WireWriter, depth: Int
    ) throws(Malformed) {
        skipSpace()
        let number: UInt64
        switch kind {
        case .message(let shape):
            var inner = WireWriter()
            try readMessage(shape, into: &inner, depth: depth)
            return writer.put(element: field.number, inner.bytes)
        case .bytes:
            guard let value = Base64.decode(try readString()) else {
                throw Malformed("\(field.name) is not Base64")
            }
            return writer.put(element: field.number, value)
        case .text: return writer.put(element: field.number, try readString())
        case .flag:
            number = takeWord("true") ? 1 : 0
            guard number == 1 || takeWord("false") else {
                throw Malformed("\(field.name) is neither true nor false")
            }
        case .choice where peek() == UInt8(ascii: "\""):
            let name = String(decoding: try readString(), as: UTF8.self)
            guard let choice = field.choice(named: name) else { throw Malformed("\(field.name) cannot be \(name)") }
            number = choice
        case .signed:
            guard let value = Int64(try readInteger()) else { throw Malformed("\(field.name) is not an integer") }
            number = UInt64(bitPattern: value)
        case .unsigned:
            guard let value = UInt64(try readInteger()) else { throw Malformed("\(field.name) is not an integer") }
            number = value
        case .small, .choice:
            guard let value = UInt32(try readInteger()) else { throw Malformed("\(field.name) is not an integer") }
            number = UInt64(value)
        }
        // Not left out if it is 0: it may be the member of a oneof, or an element of a list.
        writer.put(varint: UInt64(field.number) << 3)
        writer.put(varint: number)
    }

    // MARK: JSON

    private func peek() -> UInt8? { position < bytes.count ? bytes[position] : nil }

    private mutating func skipSpace() {
        while let byte = peek(), byte == 0x20 || 0x09...0x0D ~= byte { position += 1 }
    }

    private mutating func take(_ byte: UInt8) -> Bool {
        skipSpace()
        guard peek() == byte else { return false }
        position += 1
        return true
    }

    private mutating func expect(_ byte: UInt8) throws(Malformed) {
        guard take(byte) else {
            throw Malformed("\(Character(UnicodeScalar(byte))) is missing at byte \(position)")
        }
    }

    private mutating func takeWord(_ word: StaticString) -> Bool {
        let isNext = word.withUTF8Buffer { bytes[position...].starts(with: $0) }
        if isNext { position += word.utf8CodeUnitCount }
        return isNext
    }

    /// Reads a number, which may also be a string: 64-bit numbers usually are.
    /// Reads a number, and writes it as digits if it is whole: `30.0` and `1e2` are integers in the JSON of protobuf.
    /// Not through a `Double`, which would round large ones.
    private mutating func readInteger() throws(Malformed) -> String {
        let text = try readNumber()
        guard text.utf8.contains(where: { ".eE".utf8.contains($0) }) else { return text }
        let parts = text.lowercased().split(separator: "e", omittingEmptySubsequences: false)
        let number = parts[0].split(separator: ".", omittingEmptySubsequences: false)
        guard parts.count <= 2, number.count <= 2, number.allSatisfy({ $0.last?.isNumber == true }),
            let exponent = parts.count == 2 ? Int8(parts[1]) : 0
        else { return text }
        let (digits, shift) = (number.joined(), Int(exponent) - (number.count == 2 ? number[1].count : 0))
        guard shift < 0 else { return digits + String(repeating: "0", count: shift) }
        return digits.suffix(-shift).allSatisfy { $0 == "0" }
            ? String(digits.dropLast(min(-shift, digits.count - 1))) : text
    }

    private mutating func readNumber() throws(Malformed) -> String {
        if peek() == UInt8(ascii: "\"") { return String(decoding: try readString(), as: UTF8.self) }
        let start = position
        while let byte = peek(), "+-.eE0123456789".utf8.contains(byte) { position += 1 }
        guard position > start else { throw Malformed("there is no number at byte \(start)") }
        return String(decoding: bytes[start..<position], as: UTF8.self)
    }

    /// Reads a string as UTF-8.
    private mutating func readString() throws(Malformed) -> [UInt8] {
        guard peek() == UInt8(ascii: "\"") else { throw Malformed("there is no string at byte \(position)") }
        position += 1
        var text: [UInt8] = []
        while let end = bytes[position...].firstIndex(where: { $0 == UInt8(ascii: "\"") || $0 == UInt8(ascii: "\\") }) {
            text += bytes[position..<end]
            position = end + 1
            guard bytes[end] == UInt8(ascii: "\\") else { return text }
            try readEscape(into: &text)
        }
        throw Malformed("a string has no end")
    }

    private mutating func readEscape(into text: inout [UInt8]) throws(Malformed) {
        guard let byte = peek() else { throw Malformed("a string has no end") }
        position += 1
        switch byte {
        case UInt8(ascii: "\""), UInt8(ascii: "\\"), UInt8(ascii: "/"): text.append(byte)
        case UInt8(ascii: "b"): text.append(0x08)
        case UInt8(ascii: "f"): text.append(0x0C)
        case UInt8(ascii: "n"): text.append(0x0A)
        case UInt8(ascii: "r"): text.append(0x0D)
        case UInt8(ascii: "t"): text.append(0x09)
        case UInt8(ascii: "u"):
            var unit = try readCodeUnit()
            // A character beyond the first 65,536 consists of two units.
            if 0xD800..<0xDC00 ~= unit, takeWord("\\u") {
                let second = try readCodeUnit()
                guard 0xDC00..<0xE000 ~= second else { throw Malformed("half a character in a string") }
                unit = 0x10000 + (unit - 0xD800) << 10 + (second - 0xDC00)
            }
            guard let scalar = UnicodeScalar(unit) else { throw Malformed("half a character in a string") }
            text += Array(String(Character(scalar)).utf8)
        default: throw Malformed("an unknown escape in a string at byte \(position)")
        }
    }

    private mutating func readCodeUnit() throws(Malformed) -> UInt32 {
        let digits = bytes[position...].prefix(4)
        guard digits.count == 4, digits.allSatisfy({ Character(UnicodeScalar($0)).isHexDigit }),
            let unit = UInt32(String(decoding: digits, as: UTF8.self), radix: 16)
        else { throw Malformed("an unknown escape in a string at byte \(position)") }
        position += 4
        return unit
    }

    private mutating func skipValue(depth: Int) throws(Malformed) {
        guard depth < Self.maximumDepth else {
            throw Malformed("more than \(Self.maximumDepth) values are nested within each other")
        }
        skipSpace()
        switch peek() {
        case UInt8(ascii: "\""): _ = try readString()
        case UInt8(ascii: "{"):
            position += 1
            guard !take(UInt8(ascii: "}")) else { return }
            repeat {
                skipSpace()
                _ = try readString()
                try expect(UInt8(ascii: ":"))
                try skipValue(depth: depth + 1)
            } while take(UInt8(ascii: ","))
            try expect(UInt8(ascii: "}"))
        case UInt8(ascii: "["):
            position += 1
            guard !take(UInt8(ascii: "]")) else { return }
            repeat { try skipValue(depth: depth + 1) } while take(UInt8(ascii: ","))
            try expect(UInt8(ascii: "]"))
        default:
            if takeWord("true") || takeWord("false") || takeWord("null") { return }
            _ = try readNumber()
        }
    }
}
