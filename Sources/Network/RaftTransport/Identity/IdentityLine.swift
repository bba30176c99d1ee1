/// The `KEY=VALUE` fields of one line of an ``IdentityFile``. Pure.
struct IdentityLine {
    struct Problem: Error {
        let text: String
        init(_ text: String) { self.text = text }
    }

    let number: Int
    private let fields: [(key: String, value: String)]
    /// The prefix of relative paths.
    private let folder: Substring

    init(_ text: Substring, number: Int, path: String) throws(Problem) {
        self.number = number
        fields = try Self.fields(of: text)
        folder = path.lastIndex(of: "/").map { path[...$0] } ?? ""
    }

    var isEmpty: Bool { fields.isEmpty }

    func has(_ key: String) -> Bool { fields.contains { $0.key == key } }

    func allow(_ keys: [String]) throws(Problem) {
        guard let unknown = fields.first(where: { !keys.contains($0.key) }) else { return }
        throw Problem("\"\(unknown.key.prefix(80))\" is none of \(keys.joined(separator: ", "))")
    }

    func only(_ keys: String...) throws(Problem) -> (key: String, value: String) {
        let found = fields.filter { keys.contains($0.key) }
        guard found.count == 1 else {
            throw Problem(
                "a rule needs exactly one \(keys.map { $0 + "=" }.joined(separator: " or ")), not \(found.count)")
        }
        return found[0]
    }

    func authorities() throws(Problem) -> [AuthorityName] {
        var names: [AuthorityName] = []
        for (key, value) in fields {
            switch key {
            case "authority": names.append(.named(value))
            case "authority-file": names.append(.file(value.hasPrefix("/") ? value : folder + value))
            case "authority-key":
                guard value.utf8.count == 64, value.allSatisfy({ $0.isASCII && $0.isHexDigit }) else {
                    throw Problem("authority-key= takes the 64 hex digits that `raft cert inspect` prints as key hash")
                }
                names.append(.key(value.lowercased()))
            default: break
            }
        }
        return names
    }

    private static func fields(of line: Substring) throws(Problem) -> [(key: String, value: String)] {
        var fields: [(key: String, value: String)] = []
        var rest = line.drop(while: \.isWhitespace)
        while let first = rest.first, first != "#" {
            let key = rest.prefix { $0 != "=" && !$0.isWhitespace }
            rest = rest.dropFirst(key.count).drop(while: \.isWhitespace)
            guard rest.first == "=" else {
                throw Problem("\"\(key.prefix(80))\" is not KEY=VALUE; put a value with spaces in double quotes")
            }
            rest = rest.dropFirst().drop(while: \.isWhitespace)
            let isQuoted = rest.first == "\""
            let value = isQuoted ? rest.dropFirst().prefix { $0 != "\"" } : rest.prefix { !$0.isWhitespace }
            guard !isQuoted || value.endIndex < rest.endIndex else {
                throw Problem("the quote after \(key)= is not closed")
            }
            guard !value.isEmpty else { throw Problem("\(key)= has no value") }
            fields.append((key.lowercased(), String(value)))
            rest = rest.dropFirst(value.count + (isQuoted ? 2 : 0)).drop(while: \.isWhitespace)
        }
        return fields
    }
}
