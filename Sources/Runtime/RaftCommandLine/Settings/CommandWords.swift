/// Splits a command into a program and its arguments.
package enum CommandWords {
    /// Spaces separate words, except between single or double quotes. Nothing is expanded.
    package static func split(_ text: String, _ flag: String) throws(Failure) -> [String] {
        var words: [String] = []
        var word: String?
        var quote: Character?
        for character in text + " " {
            if character == quote {
                quote = nil
            } else if quote != nil {
                word?.append(character)
            } else if character == "'" || character == "\"" {
                (quote, word) = (character, word ?? "")
            } else if character.isWhitespace {
                if let word { words.append(word) }
                word = nil
            } else if "|&;<>$`".contains(character) {
                throw Failure(
                    .usage, "\(flag) runs without a shell, so \(character) has no meaning; quote it, or name a script")
            } else {
                word = (word ?? "") + String(character)
            }
        }
        if let quote { throw Failure(.usage, "\(flag): a closing \(quote) is missing") }
        return words
    }
}
