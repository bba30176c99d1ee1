internal import Foundation

/// Prints the results and the progress of a command.
public enum Output {
    /// Prints a result to standard output.
    public static func print(_ text: String) { FileHandle.standardOutput.write(Data(text.utf8)) }

    /// Prints a line about the progress to standard error.
    public static func note(_ text: String) { FileHandle.standardError.write(Data((text + "\n").utf8)) }

    public static func json(_ report: some Encodable) throws -> String {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.prettyPrinted, .sortedKeys, .withoutEscapingSlashes]
        return String(decoding: try encoder.encode(report), as: UTF8.self) + "\n"
    }
}
