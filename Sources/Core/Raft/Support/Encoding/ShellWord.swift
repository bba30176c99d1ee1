/// Writes the words of a command that people paste into a shell.
package enum ShellWord {
    /// Returns the text as one word, in quotes only if it needs them.
    package static func quoted(_ text: String) -> String {
        if !text.isEmpty, text.allSatisfy({ $0.isLetter || $0.isNumber || "/._-".contains($0) }) { return text }
        let scalars = text.unicodeScalars.map { $0 == "'" ? #"'\''"# : String($0) }
        return "'\(scalars.joined())'"
    }
}
