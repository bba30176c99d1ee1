/// A document in the part of YAML that Deploy/Kubernetes uses: mappings and lists in block style, with plain, quoted and
/// literal texts. Everything else is refused, so that nothing is read differently than by Kubernetes.
indirect enum YAML: Hashable {
    case null
    case bool(Bool)
    case integer(Int)
    case string(String)
    case list([YAML])
    case map([String: YAML])

    struct Mistake: Error, CustomStringConvertible {
        let description: String
    }

    /// The documents of a file, which lines of three dashes separate.
    static func documents(_ text: String) throws -> [YAML] {
        try text.split(separator: "\n---\n").map { document in
            var parser = Parser(String(document))
            return try parser.document()
        }
    }

    /// The value of a key; null if there is none.
    subscript(key: String) -> YAML { if case .map(let entries) = self { entries[key] ?? .null } else { .null } }
    subscript(position: Int) -> YAML { elements.indices.contains(position) ? elements[position] : .null }
    var elements: [YAML] { if case .list(let elements) = self { elements } else { [] } }
    var string: String? { if case .string(let text) = self { text } else { nil } }
    var strings: [String] { elements.compactMap(\.string) }
}

private struct Parser {
    private struct Line {
        var indent: Int
        var text: String
    }
    private var lines: [Line]
    private var position = 0

    init(_ text: String) {
        lines = text.split(separator: "\n", omittingEmptySubsequences: false).map { line in
            let content = line.drop { $0 == " " }
            return Line(indent: line.count - content.count, text: String(content))
        }
    }

    /// The next line that is neither empty nor a comment.
    private mutating func next() -> Line? {
        while position < lines.count, lines[position].text.isEmpty || lines[position].text.hasPrefix("#") {
            position += 1
        }
        return position < lines.count ? lines[position] : nil
    }

    mutating func document() throws -> YAML {
        let value = try map(0)
        if let line = next() { throw YAML.Mistake(description: "unexpected indentation: \(line.text)") }
        return value
    }

    private mutating func map(_ indent: Int) throws -> YAML {
        var entries: [String: YAML] = [:]
        while let line = next(), line.indent == indent, !line.text.hasPrefix("- ") {
            guard let (key, rest) = Self.entry(line.text), entries[key] == nil else {
                throw YAML.Mistake(description: "no key, or one that is there already: \(line.text)")
            }
            position += 1
            if rest == "|" {
                entries[key] = .string(literal(indent))
            } else if !rest.isEmpty {
                entries[key] = try Self.scalar(rest)
            } else if let below = next(), below.text.hasPrefix("- "), below.indent >= indent {
                entries[key] = try list(below.indent)
            } else if let below = next(), below.indent > indent {
                entries[key] = try map(below.indent)
            } else {
                entries[key] = .null
            }
        }
        return .map(entries)
    }

    private mutating func list(_ indent: Int) throws -> YAML {
        var elements: [YAML] = []
        while let line = next(), line.indent == indent, line.text.hasPrefix("- ") {
            let rest = String(line.text.dropFirst(2))
            if Self.entry(rest) == nil {
                position += 1
                elements.append(try Self.scalar(rest))
            } else {
                // The first entry of a mapping is on the line of its dash.
                lines[position] = Line(indent: indent + 2, text: rest)
                elements.append(try map(indent + 2))
            }
        }
        return .list(elements)
    }

    /// The lines below that are indented further, without the indentation of the first one.
    private mutating func literal(_ indent: Int) -> String {
        var text = ""
        let first = position < lines.count ? lines[position].indent : 0
        while position < lines.count, lines[position].indent > indent {
            let line = lines[position]
            text += String(repeating: " ", count: max(line.indent - first, 0)) + line.text + "\n"
            position += 1
        }
        return text
    }

    private static func entry(_ text: String) -> (key: String, rest: String)? {
        guard !text.hasPrefix("\"") else { return nil }
        if let colon = text.firstRange(of: ": ") {
            return (String(text[..<colon.lowerBound]), String(text[colon.upperBound...]))
        }
        return text.hasSuffix(":") ? (String(text.dropLast()), "") : nil
    }

    private static func scalar(_ text: String) throws -> YAML {
        if text == "{}" { return .map([:]) }
        if text.hasPrefix("\""), text.hasSuffix("\""), text.count > 1, !text.contains("\\") {
            return .string(String(text.dropFirst().dropLast()))
        }
        guard let first = text.first, !"\"'[]{}&*!|>%@`?,".contains(first), !text.contains(" #"), !text.hasSuffix(" ")
        else { throw YAML.Mistake(description: "write it in plain block style: \(text)") }
        switch text {
        case "true": return .bool(true)
        case "false": return .bool(false)
        case "null", "~", "yes", "no", "on", "off": throw YAML.Mistake(description: "quote \(text)")
        default: break
        }
        // A leading zero means octal.
        let radix = text.count > 1 && text.hasPrefix("0") ? 8 : 10
        return Int(text, radix: radix).map { .integer($0) } ?? .string(text)
    }
}
