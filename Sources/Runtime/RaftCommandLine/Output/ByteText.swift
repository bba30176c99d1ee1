internal import Raft

/// A command whose arguments include keys or values, which may be any bytes.
package protocol TakesBytes {}

/// Converts keys and values between command-line text and the bytes that the cluster stores.
///
/// The argument parser works on strings, and Swift replaces invalid UTF-8, which could make two different arguments
/// equal. So each byte that is not part of valid UTF-8 is mapped to its own private-use scalar, as Python's
/// `surrogateescape` does.
package enum ByteText {
    /// The scalar for byte 0. The 255 scalars after it are for the other bytes.
    private static let firstEscape: UInt32 = 0x10FE00

    private static func escape(_ byte: UInt8) -> UnicodeScalar { UnicodeScalar(firstEscape + UInt32(byte))! }

    private static func byte(escapedAs scalar: UnicodeScalar) -> UInt8? {
        scalar.value >= firstEscape ? UInt8(exactly: scalar.value - firstEscape) : nil
    }

    /// The arguments of this process, without the program's name, as text from which their bytes can be restored.
    package static var arguments: [String] { ProcessArguments.raw.dropFirst().map(text(ofArgument:)) }

    /// Returns text from which ``bytes(ofArgument:)`` restores the same bytes.
    ///
    /// The dash of a negative number is escaped as well, so that the parser takes it for a value: no option begins with
    /// a digit.
    package static func text(ofArgument bytes: [UInt8]) -> String {
        let isNegative = bytes.first == 0x2D && bytes.dropFirst().drop { $0 == 0x2E }.first.map(isDigit) ?? false
        if !isNegative, let text = String(validating: bytes, as: UTF8.self), !hasEscapes(text) { return text }
        var scalars = String.UnicodeScalarView()
        var rest = bytes[...]
        if isNegative { scalars.append(escape(rest.removeFirst())) }
        while let first = rest.first {
            let count = first < 0x80 ? 1 : first < 0xE0 ? 2 : first < 0xF0 ? 3 : 4
            let character = String(validating: rest.prefix(count), as: UTF8.self)?.unicodeScalars.first
            if let character, byte(escapedAs: character) == nil {
                scalars.append(character)
                rest = rest.dropFirst(count)
            } else {
                scalars.append(escape(rest.removeFirst()))
            }
        }
        return String(scalars)
    }

    private static func isDigit(_ byte: UInt8) -> Bool { (0x30...0x39).contains(byte) }
    private static func hasEscapes(_ text: String) -> Bool {
        text.unicodeScalars.contains { byte(escapedAs: $0) != nil }
    }

    /// The original bytes of an argument.
    package static func bytes(ofArgument argument: String) -> [UInt8] {
        guard hasEscapes(argument) else { return Array(argument.utf8) }
        return argument.unicodeScalars.flatMap { scalar in
            byte(escapedAs: scalar).map { [$0] } ?? Array(UTF8.encode(scalar)!)
        }
    }

    /// An argument that is not a key or value, such as a path, as an ordinary string.
    package static func plain(_ argument: String) -> String {
        String(decoding: bytes(ofArgument: argument), as: UTF8.self)
    }

    /// A message in which invisible characters, such as a `\r` after a file name, are written as `\xNN`. Line ends and
    /// tabs are kept.
    package static func legible(_ message: String) -> String {
        var result = ""
        for scalar in message.unicodeScalars {
            if let byte = byte(escapedAs: scalar) {
                result += byte < 0x80 ? String(UnicodeScalar(byte)) : escaped(byte)
            } else if scalar.value < 0x20 && scalar != "\n" && scalar != "\t" || scalar.value == 0x7F {
                result += escaped(UInt8(scalar.value))
            } else {
                result.unicodeScalars.append(scalar)
            }
        }
        return result
    }

    /// Refuses an argument of this process that is not UTF-8. Swift has replaced its invalid bytes, so two different names
    /// could have become the same.
    ///
    /// - Parameter arguments: those that the command uses, as Swift has decoded them.
    package static func checkEncoding(of arguments: [String]) throws(Failure) {
        for bytes in ProcessArguments.raw.dropFirst() where String(validating: bytes, as: UTF8.self) == nil {
            guard arguments.contains(String(decoding: bytes, as: UTF8.self)) else { continue }
            let text = shown(Array(bytes.prefix(200)))
            throw Failure(.usage, "the argument \(text) is not UTF-8; convert it, for example with iconv")
        }
    }

    /// The value given by an argument: its bytes, or all of standard input for `-`.
    package static func value(ofArgument argument: String) throws(Failure) -> [UInt8] {
        argument == "-" ? try Console.readAll() : bytes(ofArgument: argument)
    }

    /// Bytes as one line of text: unprintable bytes are written as `\xNN`, a backslash as `\\`.
    ///
    /// - Parameter keepingBackslash: true writes a backslash as it is, for text that is never parsed, such as a log
    ///   line.
    package static func shown(_ bytes: [UInt8], keepingBackslash: Bool = false) -> String {
        guard let text = String(validating: bytes, as: UTF8.self) else {
            return bytes.map { (0x20..<0x7F).contains($0) && $0 != 0x5C ? String(UnicodeScalar($0)) : escaped($0) }
                .joined()
        }
        var result = ""
        for scalar in text.unicodeScalars {
            switch scalar.properties.generalCategory {
            case .control, .format, .lineSeparator, .paragraphSeparator, .surrogate, .unassigned, .privateUse:
                result += String(scalar).utf8.map(escaped).joined()
            default: result += scalar == "\\" && !keepingBackslash ? "\\\\" : String(scalar)
            }
        }
        return result
    }

    private static func escaped(_ byte: UInt8) -> String {
        byte == 0x5C ? "\\\\" : "\\x" + hexadecimal(byte, digits: 2)
    }
}
