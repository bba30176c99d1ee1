internal import Foundation

/// Prints the results and the progress of a command.
package enum Output {
    /// Prints a result to standard output.
    package static func print(_ text: String) { FileHandle.standardOutput.write(Data(text.utf8)) }

    /// Prints a line about the progress to standard error.
    package static func note(_ text: String) { FileHandle.standardError.write(Data((text + "\n").utf8)) }

    package static func json(_ report: some Encodable) throws -> String {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.prettyPrinted, .sortedKeys, .withoutEscapingSlashes]
        return String(decoding: try encoder.encode(report), as: UTF8.self) + "\n"
    }
}
