internal import RaftKeyValueModel

/// The text form of transactions, with one clause per argument or line.
///
///     if value KEY = VALUE          if revision KEY > 7      if absent KEY      if lease KEY --prefix = 0
///     then put KEY VALUE            then delete KEY          then get KEY --prefix --limit 10
///     else get KEY
///
/// Words are separated by spaces. A word in double quotes may contain spaces. The escapes `\"`, `\\`, `\n`, `\t` and
/// `\xNN` work inside and outside of quotes.
enum TransactionText {
    /// - Throws: a ``Failure`` with code ``Failure/Code/usage`` that names the clause and what is wrong with it.
    static func parse(_ clauses: [[UInt8]]) throws(Failure) -> KeyValueTransaction {
        var transaction = NestedTransaction()
        for clause in clauses {
            do throws(ArgumentProblem) {
                var words = Words(try words(of: clause))
                switch words.next()?.text {
                case "if": transaction.conditions.append(try condition(&words))
                case "then": transaction.then.append(try step(&words))
                case "else": transaction.otherwise.append(try step(&words))
                case let other:
                    throw ArgumentProblem("it begins with \"\(other ?? "")\"; begin it with if, then or else")
                }
                try words.end()
            } catch {
                throw Failure(.usage, "\"\(ByteText.shown(clause))\": \(error)")
            }
        }
        // The plain form works with members of all versions.
        return transaction.inOldestForm
    }

    /// The clauses of a text, one per line. Empty lines and lines that begin with # are skipped.
    static func lines(_ text: [UInt8]) -> [[UInt8]] {
        text.split { $0 == 10 || $0 == 13 }.map { Array($0.drop { $0 == 32 || $0 == 9 }) }
            .filter { !$0.isEmpty && $0.first != 35 }
    }

    private static func condition(_ words: inout Words) throws(ArgumentProblem) -> NestedTransaction.Condition {
        let properties = "value, revision, created, version, lease, absent or present"
        let what = try words.take(properties).text
        guard ["value", "revision", "created", "version", "lease", "absent", "present"].contains(what) else {
            throw ArgumentProblem("\"\(what)\" is not \(properties)")
        }
        // The operand can look like an option, so these are only found directly after the key.
        var keys = words.takeKey()
        let range = try range(&keys)
        if what == "absent" { return .init(range, .created(0)) }
        if what == "present" { return .init(range, .created(0), .greater) }
        let relation: KeyValueTransaction.Comparison.Relation
        switch try words.take("=, !=, < or >").text {
        case "=": relation = .equal
        case "!=": relation = .notEqual
        case "<": relation = .less
        case ">": relation = .greater
        case let other: throw ArgumentProblem("\"\(other)\" is not =, !=, < or >")
        }
        let operand = try words.take("what to compare with")
        if what == "value" { return .init(range, .value(operand.bytes), relation) }
        if what == "lease" { return .init(range, .lease(try LeaseIDArgument.id(operand.text)), relation) }
        guard let number = UInt64(operand.text) else {
            throw ArgumentProblem("\"\(operand.text)\" is not a whole number of 0 or more")
        }
        switch what {
        case "revision": return .init(range, .revision(number), relation)
        case "created": return .init(range, .created(number), relation)
        default: return .init(range, .version(number), relation)
        }
    }

    /// A key, or the range that its options make of it.
    private static func range(_ words: inout Words) throws(ArgumentProblem) -> KeyRange {
        let key = try words.take("a key").bytes
        if words.takeFlag("--prefix") { return KeyRange(prefix: key) }
        if words.takeFlag("--onward") { return KeyRange(from: key) }
        return try words.takeOption("--to").map { KeyRange(from: key, upTo: $0.bytes) } ?? KeyRange(key: key)
    }

    private static func step(_ words: inout Words) throws(ArgumentProblem) -> NestedTransaction.Step {
        switch try words.take("put, touch, delete or get").text {
        case let what where what == "put" || what == "touch":
            let key = try words.take("a key").bytes
            let value = what == "touch" ? nil : try words.take("a value").bytes
            let lease = try words.takeOption("--lease").map { word throws(ArgumentProblem) in
                try LeaseIDArgument.id(word.text)
            }
            let keepsLease = words.takeFlag("--keep-lease")
            if keepsLease, lease != nil { throw ArgumentProblem("--lease and --keep-lease exclude each other") }
            return .put(
                key, value, lease: lease, keepsLease: keepsLease, returnsPrevious: words.takeFlag("--previous"))
        case "delete":
            let range = try range(&words)
            return .delete(range, returnsPrevious: words.takeFlag("--previous"))
        case "get":
            let range = try range(&words)
            guard let limit = try words.takeOption("--limit") else { return .read(KeyQuery(range)) }
            guard let count = UInt32(limit.text), count > 0 else {
                throw ArgumentProblem("--limit \"\(limit.text)\": write a whole number above 0")
            }
            return .read(KeyQuery(range, limit: count))
        case let other: throw ArgumentProblem("\"\(other)\" is not put, touch, delete or get")
        }
    }

    // MARK: Formatting

    /// The clauses that parse to this transaction. Inner transactions are in braces, which cannot be parsed.
    static func shown(_ transaction: KeyValueTransaction) -> [String] {
        shown(transaction.asNested)
    }

    private static func shown(_ transaction: NestedTransaction) -> [String] {
        transaction.conditions.map { "if \(shown($0))" } + transaction.then.map { "then \(shown($0))" }
            + transaction.otherwise.map { "else \(shown($0))" }
    }

    private static func shown(_ condition: NestedTransaction.Condition) -> String {
        let keys = shown(condition.range)
        if condition.property == .created(0), condition.relation == .equal { return "absent \(keys)" }
        if condition.property == .created(0), condition.relation == .greater { return "present \(keys)" }
        let relation =
            switch condition.relation {
            case .equal: "="
            case .notEqual: "!="
            case .less: "<"
            case .greater: ">"
            }
        return switch condition.property {
        case .value(let value): "value \(keys) \(relation) \(quoted(value))"
        case .revision(let number): "revision \(keys) \(relation) \(number)"
        case .created(let number): "created \(keys) \(relation) \(number)"
        case .version(let number): "version \(keys) \(relation) \(number)"
        case .lease(let number): "lease \(keys) \(relation) \(number)"
        }
    }

    private static func shown(_ step: NestedTransaction.Step) -> String {
        switch step.kind {
        case .put(let put):
            let lease =
                switch put.lease {
                case .id(0): ""
                case .id(let id): " --lease \(id)"
                case .current: " --keep-lease"
                }
            return (put.value.map { "put \(quoted(put.key)) \(quoted($0))" } ?? "touch \(quoted(put.key))")
                + (put.returnsPrevious ? " --previous" : "") + lease
        case .delete(let range, let previous): return "delete \(shown(range))" + (previous ? " --previous" : "")
        case .read(let query):
            return "get \(shown(query.range))" + (query.limit.map { " --limit \($0)" } ?? "")
        case .transaction(let inner): return "{ \(shown(inner).joined(separator: "; ")) }"
        case .grant(let lease, let milliseconds): return "grant lease \(lease) of \(milliseconds) ms"
        }
    }

    private static func shown(_ range: KeyRange) -> String {
        if let key = range.onlyKey { return quoted(key) }
        return quoted(range.from) + (range.upTo.map { " --to \(quoted($0))" } ?? " --onward")
    }

    /// A word as written in a clause, quoted if necessary.
    private static func quoted(_ bytes: [UInt8]) -> String {
        let text = ByteText.shown(bytes).replacing("\"", with: "\\\"")
        let isPlain = !text.isEmpty && !text.contains(" ") && !text.hasPrefix("--")
        return isPlain ? text : "\"\(text)\""
    }

    /// The words of one clause.
    private struct Words {
        private var rest: ArraySlice<Word>
        init(_ words: [Word]) { rest = words[...] }

        mutating func next() -> Word? { rest.popFirst() }

        mutating func take(_ what: String) throws(ArgumentProblem) -> Word {
            guard let word = rest.popFirst() else { throw ArgumentProblem("it ends where \(what) must follow") }
            return word
        }

        /// The next word, and the option that follows it to make it a range.
        mutating func takeKey() -> Words {
            var count = 1
            if let option = rest.dropFirst().first, !option.isQuoted {
                count += ["--prefix": 1, "--onward": 1, "--to": 2][option.text] ?? 0
            }
            defer { rest = rest.dropFirst(count) }
            return Words(Array(rest.prefix(count)))
        }

        mutating func takeFlag(_ name: String) -> Bool {
            guard let place = place(of: name) else { return false }
            rest.remove(at: place)
            return true
        }

        mutating func takeOption(_ name: String) throws(ArgumentProblem) -> Word? {
            guard let place = place(of: name) else { return nil }
            guard place + 1 < rest.endIndex else { throw ArgumentProblem("\(name) has no value") }
            defer { rest.removeSubrange(place...(place + 1)) }
            return rest[place + 1]
        }

        /// The position of an option. A quoted word is never an option.
        private func place(of name: String) -> Int? { rest.firstIndex { !$0.isQuoted && $0.text == name } }

        func end() throws(ArgumentProblem) {
            guard let word = rest.first else { return }
            throw ArgumentProblem("\"\(word.text)\" is unexpected; put a word that contains spaces in double quotes")
        }
    }

    struct Word: Hashable {
        var bytes: [UInt8] = []
        var isQuoted = false
        var text: String { String(decoding: bytes, as: UTF8.self) }
    }

    static func words(of clause: [UInt8]) throws(ArgumentProblem) -> [Word] {
        var words: [Word] = []
        var word: Word?
        var isOpen = false
        var rest = clause[...]
        while let byte = rest.popFirst() {
            switch byte {
            case 0x22:
                isOpen.toggle()
                word = word ?? Word()
                word?.isQuoted = true
            case 0x5C:
                word = word ?? Word()
                word?.bytes.append(try escaped(&rest))
            case 0x20, 0x09, 0x0D:
                if isOpen {
                    word?.bytes.append(byte)
                } else if let whole = word {
                    words.append(whole)
                    word = nil
                }
            default:
                word = word ?? Word()
                word?.bytes.append(byte)
            }
        }
        guard !isOpen else { throw ArgumentProblem("a double quote is not closed") }
        if let word { words.append(word) }
        return words
    }

    /// The byte that an escape stands for. `rest` begins after the backslash.
    private static func escaped(_ rest: inout ArraySlice<UInt8>) throws(ArgumentProblem) -> UInt8 {
        switch rest.popFirst() {
        case 0x5C: return 0x5C
        case 0x22: return 0x22
        case UInt8(ascii: "n"): return 10
        case UInt8(ascii: "t"): return 9
        case UInt8(ascii: "x"):
            let digits = String(decoding: rest.prefix(2), as: UTF8.self)
            guard digits.utf8.count == 2, digits.allSatisfy(\.isHexDigit), let byte = UInt8(digits, radix: 16) else {
                throw ArgumentProblem("\\x needs two hexadecimal digits")
            }
            rest = rest.dropFirst(2)
            return byte
        default: throw ArgumentProblem("after a backslash write \\, \", n, t or xNN")
        }
    }
}
