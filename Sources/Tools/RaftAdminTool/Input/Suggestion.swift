/// Finds the command that a mistyped word was meant to be.
enum Suggestion {
    /// Other programs' words for our commands. They count before the spelling, by which `del` would mean `dev`.
    private static let synonyms: [String: [[String]]] = [
        "set": [["put"]],
        "del": [["delete"], ["remove"]],
        "rm": [["delete"], ["remove"]],
        "ls": [["list"], ["range"]],
        "backup": [["snapshot", "save"], ["save"]],
        "restore": [["snapshot", "restore"]],
        "renew": [["rotate"]],
    ]

    /// - Parameter arguments: without the program's name.
    static func line(for arguments: [String], of root: any ParsableCommand.Type) -> String? {
        if arguments.first == "version" { return "Did you mean `raft --version`?" }
        var command = root
        var path = ["raft"]
        for word in arguments {
            guard !command.configuration.subcommands.isEmpty, !word.hasPrefix("-") else { return nil }
            guard let found = subcommand([word], of: command) else {
                return meant(by: word, in: command).map { "Did you mean `\((path + $0).joined(separator: " "))`?" }
            }
            command = found
            path.append(word)
        }
        return nil
    }

    private static func meant(by word: String, in command: any ParsableCommand.Type) -> [String]? {
        if let candidates = synonyms[word] { return candidates.first { subcommand($0, of: command) != nil } }
        return SimilarName.closest(to: word, command.configuration.subcommands.map { $0._commandName }).map { [$0] }
    }

    private static func subcommand(_ words: [String], of command: any ParsableCommand.Type) -> (
        any ParsableCommand.Type
    )? {
        var found: (any ParsableCommand.Type)? = command
        for word in words { found = found?.configuration.subcommands.first { $0._commandName == word } }
        return found
    }
}
