/// A JSON value (RFC 8259), and what a ``JSONNodeDecoder`` has learned about its fields.
final class JSONNode {
    enum Content {
        case null
        case bool(Bool)
        /// As it was written, so that a large integer keeps all its digits.
        case number(String)
        case string(String)
        case list([JSONNode])
        case object([String: JSONNode])
    }

    /// The strings that stand for the numbers which JSON lacks.
    static let nonFiniteNumbers = ["inf", "-inf", "nan"]

    let content: Content
    /// Whether a type has asked for a container of it.
    var isRead = false
    /// Whether the last type that has read it has thrown an error without a path.
    var hasOwnError = false
    /// The fields that no type has known; nil until one has read the object.
    var unknownFields: Set<String>?
    /// The fields that were asked for, if there are unknown ones.
    var askedFields: [String] = []

    init(_ content: Content) { self.content = content }

    /// - Throws: ``JSONFault`` unless the text is exactly one value, and ``CBOR/TooDeep``.
    static func parse(_ text: String, maximumDepth: Int) throws -> JSONNode {
        let bytes = Array(text.utf8)[...]
        var parser = Parser(scanner: JSONScanner(bytes, isStrict: true), maximumDepth: maximumDepth)
        let node = try parser.value()
        guard parser.scanner.peek() == nil else { throw parser.expected("the end") }
        return node
    }
}

extension CodedValue {
    /// The number of the line in which a text stops being JSON; nil if it is JSON.
    package static func lineOfFault(inJSON text: String) -> Int? {
        var parser = Parser(scanner: JSONScanner(Array(text.utf8)[...], isStrict: true), maximumDepth: 32)
        if (try? parser.value()) != nil, parser.scanner.peek() == nil { return nil }
        return 1 + text.utf8.prefix(parser.scanner.offset).count { $0 == 10 }
    }
}

private struct Parser {
    var scanner: JSONScanner
    let maximumDepth: Int
    /// The path to the value that is being parsed.
    var path: [JSONFault.Step] = []

    func expected(_ what: String) -> JSONFault {
        JSONFault(reason: "this is not JSON: expected \(what) after \(scanner.offset) bytes")
    }

    private mutating func value(at step: JSONFault.Step) throws -> JSONNode {
        path.append(step)
        defer { path.removeLast() }
        return try value()
    }

    mutating func value() throws -> JSONNode {
        guard path.count < maximumDepth else { throw CBOR.TooDeep(maximumDepth: maximumDepth) }
        if scanner.take("{") { return try object() }
        if scanner.take("[") { return try list() }
        if scanner.take("null") { return JSONNode(.null) }
        if scanner.take("true") { return JSONNode(.bool(true)) }
        if scanner.take("false") { return JSONNode(.bool(false)) }
        if let text = try string() { return JSONNode(.string(text)) }
        let fault = expected("a value")
        let number = scanner.number()
        guard Self.isNumber(number) else { throw fault }
        return JSONNode(.number(number))
    }

    private mutating func object() throws -> JSONNode {
        var fields: [String: JSONNode] = [:]
        while !scanner.take("}") {
            guard fields.isEmpty || scanner.take(",") else { throw expected("a comma or }") }
            guard let name = try string() else { throw expected("the name of a field in double quotes") }
            guard scanner.take(":") else { throw expected("a colon") }
            // A proxy that has checked the text may have read the other one.
            guard fields.updateValue(try value(at: .field(name)), forKey: name) == nil else {
                throw JSONFault(path: path + [.field(name)], reason: "expected this field once, found it twice")
            }
        }
        return JSONNode(.object(fields))
    }

    private mutating func list() throws -> JSONNode {
        var elements: [JSONNode] = []
        while !scanner.take("]") {
            guard elements.isEmpty || scanner.take(",") else { throw expected("a comma or ]") }
            elements.append(try value(at: .position(elements.count)))
        }
        return JSONNode(.list(elements))
    }

    private mutating func string() throws -> String? {
        do { return try scanner.string().map { String(decoding: $0, as: UTF8.self) } } catch {
            switch error {
            case .unterminated: throw expected("a closing quote")
            case .controlCharacter: throw expected("an escape instead of a control character")
            case .unknownEscape, .badCodeUnit, .loneSurrogate: throw expected("a valid escape")
            }
        }
    }

    /// `Double` also reads forms that JSON does not have, such as `+1`, `01`, `.5` and `1.`.
    private static func isNumber(_ text: String) -> Bool {
        let unsigned = text.dropFirst(text.first == "-" ? 1 : 0)
        let whole = unsigned.prefix(while: \.isNumber)
        let rest = unsigned.dropFirst(whole.count)
        return Double(text) != nil && !whole.isEmpty && (whole.first != "0" || whole.count == 1)
            && (rest.first != "." || rest.dropFirst().first?.isNumber == true)
    }
}
