internal import Raft
internal import RaftTransport

/// Reads JSON as protobuf messages. Fields that a message does not have are skipped.
struct JSONReader {
    /// Objects and lists within each other. Each level needs some of the stack.
    static let maximumDepth = 64

    private var scanner: JSONScanner

    init(_ bytes: [UInt8]) { scanner = JSONScanner(bytes[...], isStrict: false) }

    private struct Malformed: Error {
        let reason: String
        init(_ reason: String) { self.reason = reason }
    }

    /// Returns the next message, encoded for protobuf; nil at the end of the text.
    mutating func next(_ shape: MessageShape) throws(RPCStatus) -> [UInt8]? {
        guard scanner.peek() != nil else { return nil }
        do {
            var writer = WireWriter()
            try readMessage(shape, into: &writer, depth: 0)
            return writer.bytes
        } catch {
            throw RPCStatus(.invalidArgument, "the body is not valid JSON for this request: \(error.reason)")
        }
    }

    // MARK: Messages

    /// - Parameter shape: nil skips all fields.
    private mutating func readMessage(
        _ shape: MessageShape?, into writer: inout WireWriter, depth: Int
    ) throws(Malformed) {
        guard depth < Self.maximumDepth else {
            throw Malformed("more than \(Self.maximumDepth) values are nested within each other")
        }
        try expect("{")
        guard !scanner.take("}") else { return }
        repeat {
            let name = try readString()
            try expect(":")
            if let field = shape?.field(named: name), let kind = field.kind {
                try readField(field, kind, into: &writer, depth: depth + 1)
            } else {
                try skipValue(depth: depth + 1)
            }
        } while scanner.take(",")
        try expect("}")
    }

    private mutating func readField(
        _ field: MessageShape.Field, _ kind: MessageShape.Field.Kind, into writer: inout WireWriter, depth: Int
    ) throws(Malformed) {
        // Null stands for a missing field.
        if scanner.take("null") { return }
        guard field.isRepeated else { return try readValue(field, kind, into: &writer, depth: depth) }
        try expect("[")
        guard !scanner.take("]") else { return }
        repeat { try readValue(field, kind, into: &writer, depth: depth) } while scanner.take(",")
        try expect("]")
    }

    private mutating func readValue(
        _ field: MessageShape.Field, _ kind: MessageShape.Field.Kind, into writer: inout WireWriter, depth: Int
    ) throws(Malformed) {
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
            number = scanner.take("true") ? 1 : 0
            guard number == 1 || scanner.take("false") else {
                throw Malformed("\(field.name) is neither true nor false")
            }
        case .choice where scanner.peek() == "\"":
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
        writer.put(element: field.number, number)
    }

    // MARK: JSON

    private mutating func expect(_ token: String) throws(Malformed) {
        guard scanner.take(token) else { throw Malformed("\(token) is missing at byte \(scanner.offset)") }
    }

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

    /// Reads a number, which may also be a string: 64-bit numbers usually are.
    private mutating func readNumber() throws(Malformed) -> String {
        if scanner.peek() == "\"" { return String(decoding: try readString(), as: UTF8.self) }
        let text = scanner.number()
        guard !text.isEmpty else { throw Malformed("there is no number at byte \(scanner.offset)") }
        return text
    }

    private mutating func readString() throws(Malformed) -> [UInt8] {
        do {
            if let text = try scanner.string() { return text }
        } catch {
            let offset = scanner.offset + (error == .unknownEscape ? 1 : 0)
            switch error {
            case .unterminated, .controlCharacter: throw Malformed("a string has no end")
            case .unknownEscape, .badCodeUnit: throw Malformed("an unknown escape in a string at byte \(offset)")
            case .loneSurrogate: throw Malformed("half a character in a string")
            }
        }
        throw Malformed("there is no string at byte \(scanner.offset)")
    }

    private mutating func skipValue(depth: Int) throws(Malformed) {
        guard depth < Self.maximumDepth else {
            throw Malformed("more than \(Self.maximumDepth) values are nested within each other")
        }
        if scanner.peek() == "{" {
            var unused = WireWriter()
            try readMessage(nil, into: &unused, depth: depth)
        } else if scanner.take("[") {
            guard !scanner.take("]") else { return }
            repeat { try skipValue(depth: depth + 1) } while scanner.take(",")
            try expect("]")
        } else if !scanner.take("true"), !scanner.take("false"), !scanner.take("null") {
            _ = try readNumber()
        }
    }
}
