/// Finds the command that a mistyped word was meant to be.
enum Suggestion {
    /// - Parameter arguments: without the program's name.
    static func line(for arguments: [String], of root: any ParsableCommand.Type) -> String? {
        var command = root
        var path = "raft"
        for word in arguments {
            let names = command.configuration.subcommands.map { ($0._commandName, $0) }
            guard !names.isEmpty, !word.hasPrefix("-") else { return nil }
            if let found = names.first(where: { $0.0 == word }) {
                command = found.1
                path += " \(word)"
                continue
            }
            return SimilarName.closest(to: word, names.map(\.0)).map { "Did you mean `\(path) \($0)`?" }
        }
        return nil
    }
}
