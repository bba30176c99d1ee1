internal import Raft

/// A value in a line of a history.
enum HistoryValue: Hashable {
    case null
    case bool(Bool)
    case number(UInt64)
    case text(String)
    case list([HistoryValue])

    /// The value as written in the file.
    var shown: String {
        switch self {
        case .null: "null"
        case .bool(let value): value ? "true" : "false"
        case .number(let value): "\(value)"
        case .text(let value): JSONText.quoted(value)
        case .list(let values): "[\(values.map(\.shown).joined(separator: ", "))]"
        }
    }
}

/// Describes what is wrong with a line.
struct HistoryLineProblem: Error {
    let text: String
    init(_ text: String) { self.text = text }

    static func wrong(_ field: String, _ value: HistoryValue, _ expected: String) -> HistoryLineProblem {
        HistoryLineProblem("\"\(field)\" is \(value.shown); write \(expected)")
    }
}

/// Parses the subset of JSON (RFC 8259) that a history needs: objects with known fields, lists, text, whole numbers,
/// true, false and null. Rejects everything else, and names its column.
struct HistoryLineParser {
    private var scanner: JSONScanner

    init(_ bytes: ArraySlice<UInt8>) { scanner = JSONScanner(bytes, isStrict: true) }

    /// Parses the line as one object with exactly these fields, in any order.
    ///
    /// - Returns: The values of the fields, in the order of `names`.
    mutating func object(_ names: [String]) throws(HistoryLineProblem) -> [HistoryValue] {
        var values = [HistoryValue?](repeating: nil, count: names.count)
        try expect("{", "an object begins with {")
        if !scanner.take("}") {
            repeat {
                guard scanner.peek() == "\"" else { throw problem("expected a field name in quotes") }
                let start = scanner.offset
                let name = try text()
                guard let place = names.firstIndex(of: name) else {
                    let known = names.joined(separator: ", ")
                    throw problem("there is no field \(JSONText.quoted(name)); the fields are \(known)", at: start)
                }
                guard values[place] == nil else { throw problem("\"\(name)\" is given twice", at: start) }
                try expect(":", "expected : after the field name")
                values[place] = try value(depth: 0)
            } while scanner.take(",")
            try expect("}", "expected a comma or }")
        }
        guard scanner.peek() == nil else { throw problem("unexpected text after the object") }
        var found: [HistoryValue] = []
        for (name, value) in zip(names, values) {
            guard let value else { throw HistoryLineProblem("\"\(name)\" is missing") }
            found.append(value)
        }
        return found
    }

    // MARK: Values

    private mutating func value(depth: Int) throws(HistoryLineProblem) -> HistoryValue {
        switch scanner.peek() {
        case "\"": return .text(try text())
        case "[":
            guard depth == 0 else { throw problem("a list cannot contain a list") }
            _ = scanner.take("[")
            if scanner.take("]") { return .list([]) }
            var values: [HistoryValue] = []
            repeat { values.append(try value(depth: depth + 1)) } while scanner.take(",")
            try expect("]", "expected a comma or ]")
            return .list(values)
        case "-", .some("0"..."9"): return .number(try number())
        default:
            if scanner.take("null") { return .null }
            if scanner.take("true") { return .bool(true) }
            if scanner.take("false") { return .bool(false) }
            throw problem("expected text, a whole number, true, false, null or a list")
        }
    }

    private mutating func number() throws(HistoryLineProblem) -> UInt64 {
        let (start, digits) = (scanner.offset, scanner.number())
        guard let number = UInt64(digits), String(number) == digits else {
            throw problem("\(digits) is not a whole number from 0 to \(UInt64.max)", at: start)
        }
        return number
    }

    private mutating func text() throws(HistoryLineProblem) -> String {
        let start = scanner.offset
        do {
            if let bytes = try scanner.string(), let text = String(validating: bytes, as: UTF8.self) { return text }
        } catch {
            switch error {
            case .unterminated: throw problem("the text that begins here has no closing quote", at: start)
            case .controlCharacter: throw problem("a control character in text; write it as \\u00XX")
            case .unknownEscape: throw problem("expected one of \" \\ / b f n r t u after \\")
            case .badCodeUnit: throw problem("expected four hexadecimal digits after \\u")
            case .loneSurrogate: throw problem("half of a surrogate pair")
            }
        }
        throw problem("the text that begins here is not UTF-8", at: start)
    }

    private func problem(_ text: String, at offset: Int? = nil) -> HistoryLineProblem {
        HistoryLineProblem("column \((offset ?? scanner.offset) + 1): \(text)")
    }

    private mutating func expect(_ token: String, _ rule: String) throws(HistoryLineProblem) {
        guard scanner.take(token) else { throw problem(rule) }
    }
}
