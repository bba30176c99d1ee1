/// The text of `raft.env`. What is written here reads the same in systemd and in a shell.
struct EnvironmentFile {
    private var lines: [String]

    init(_ text: String = "") {
        lines = text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline).map(String.init)
        if lines.last == "" { lines.removeLast() }
    }

    var text: String { lines.map { $0 + "\n" }.joined() }

    /// - Throws: if the setting cannot be written as one line.
    static func check(_ name: String, _ value: String) throws(Failure) {
        guard name.first?.isLetter == true,
            name.allSatisfy({ $0.isASCII && ($0.isUppercase || $0.isNumber || $0 == "_") })
        else { throw Failure(.usage, "\"\(name)\" is not the name of a variable; write it like RAFT_QUOTA") }
        guard !value.contains(where: \.isNewline), value.utf8.allSatisfy({ $0 >= 32 && $0 != UInt8(ascii: "'") }) else {
            throw Failure(.usage, "the value of \(name) has a control character or a ' in it; remove that")
        }
    }

    /// A new value takes the place of the old one or of its example. Other lines for the name become comments.
    subscript(name: String) -> String? {
        get { positions(of: name).last.flatMap { Console.setting(String(lines[$0].drop { $0 != "=" }.dropFirst())) } }
        set {
            let old = positions(of: name)
            for position in old { lines[position] = "#" + lines[position] }
            guard let newValue else { return }
            let isPlain = newValue.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "_-.,:/=".contains($0)) }
            let line = isPlain ? "\(name)=\(newValue)" : "\(name)='\(newValue)'"
            if let position = old.last ?? positions(of: "#" + name).first {
                lines[position] = line
            } else {
                lines.append(line)
            }
        }
    }

    /// The variables that the last bundle has set. A comment records them, so that the next one can remove them.
    var bundled: [String] {
        get {
            let line = lines.last { $0.hasPrefix(Self.bundledMark) } ?? ""
            return line.dropFirst(Self.bundledMark.count).split(separator: " ").map(String.init)
        }
        set {
            lines.removeAll { $0.hasPrefix(Self.bundledMark) }
            lines.append(([Self.bundledMark] + newValue).joined(separator: " "))
        }
    }

    /// All variables with a value.
    var names: [String] {
        Set(lines.map { String($0.prefix { $0 != "=" }.trimmed) }).filter { !$0.hasPrefix("#") && self[$0] != nil }
            .sorted()
    }

    private static let bundledMark = "# From the bundle:"

    private func positions(of name: String) -> [Int] {
        lines.indices.filter { lines[$0].prefix { $0 != "=" }.trimmed == name }
    }
}
