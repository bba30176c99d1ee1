#if canImport(FoundationEssentials)
    internal import FoundationEssentials
#else
    internal import Foundation
#endif

/// Turns the bytes of a file, of standard input or of a request's body into text. No other code knows of encodings.
///
/// Text is UTF-8, with or without a byte order mark, or UTF-16 with one, as Notepad and PowerShell write it.
package enum SavedText {
    /// Returns the text without its mark; nil if the bytes are none.
    package static func text(_ bytes: [UInt8]) -> String? {
        // Foundation would drop half a character silently.
        guard !isUTF16(bytes) || bytes.count.isMultiple(of: 2) else { return nil }
        return String(bytes: bytes, encoding: isUTF16(bytes) ? .utf16 : .utf8)
    }

    /// Returns the text as UTF-8. Other bytes are left to the parser, because a comment or a value may hold any.
    package static func utf8(_ bytes: [UInt8]) -> [UInt8] { text(bytes).map { Array($0.utf8) } ?? bytes }

    /// Like ``text(_:)``, with U+FFFD for each byte that is no text.
    package static func repairedText(_ bytes: [UInt8]) -> String { String(decoding: utf8(bytes), as: UTF8.self) }

    /// For a reader of single lines: the mark to put before each, and the bytes that end one.
    package static func lineFormat(ofTextBeginningWith bytes: [UInt8]) -> (mark: [UInt8], lineFeed: [UInt8]) {
        guard isUTF16(bytes) else { return ([], [10]) }
        return (Array(bytes.prefix(2)), bytes[0] == 0xFF ? [10, 0] : [0, 10])
    }

    private static func isUTF16(_ bytes: [UInt8]) -> Bool {
        bytes.starts(with: [0xFF, 0xFE]) || bytes.starts(with: [0xFE, 0xFF])
    }
}
