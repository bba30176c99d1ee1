/// Reads the tokens of JSON (RFC 8259). The caller knows the structure, and words the errors.
package struct JSONScanner {
    package enum StringError: Error {
        case unterminated, controlCharacter, unknownEscape, badCodeUnit, loneSurrogate
    }

    private let bytes: ArraySlice<UInt8>
    private let isStrict: Bool
    private var position: Int

    /// - Parameter isStrict: false allows control characters in strings, and vertical tabs and form feeds as space.
    package init(_ bytes: ArraySlice<UInt8>, isStrict: Bool) {
        self.bytes = bytes
        self.isStrict = isStrict
        position = bytes.startIndex
    }

    /// The number of bytes read so far.
    package var offset: Int { position - bytes.startIndex }

    private var current: Unicode.Scalar? { position < bytes.endIndex ? Unicode.Scalar(bytes[position]) : nil }

    /// Skips space, and returns the first byte of the next token; nil at the end.
    package mutating func peek() -> Unicode.Scalar? {
        while true {
            switch current {
            case " ", "\t", "\n", "\r": position += 1
            case "\u{B}" where !isStrict, "\u{C}" where !isStrict: position += 1
            default: return current
            }
        }
    }

    /// Skips space, and reads the token if it is next.
    package mutating func take(_ token: String) -> Bool {
        guard peek() != nil, bytes[position...].starts(with: token.utf8) else { return false }
        position += token.utf8.count
        return true
    }

    /// Reads the characters that a number may contain, without checking their order.
    package mutating func number() -> String {
        let text = bytes[position...].prefix { "+-.eE0123456789".utf8.contains($0) }
        position += text.count
        return String(decoding: text, as: UTF8.self)
    }

    /// Reads a string without checking its UTF-8; nil if none is next. After an error, ``offset`` is at the fault.
    package mutating func string() throws(StringError) -> [UInt8]? {
        guard take("\"") else { return nil }
        let lowest: UInt8 = isStrict ? 0x20 : 0
        var text: [UInt8] = []
        while true {
            let plain = bytes[position...].prefix {
                $0 >= lowest && $0 != UInt8(ascii: "\"") && $0 != UInt8(ascii: "\\")
            }
            text += plain
            position += plain.count
            guard let end = current else { throw .unterminated }
            guard end >= " " else { throw .controlCharacter }
            position += 1
            if end == "\"" { return text }
            text += try escape().utf8
        }
    }

    private static let escapes: [Unicode.Scalar: Unicode.Scalar] = [
        "\"": "\"", "\\": "\\", "/": "/", "b": "\u{8}", "f": "\u{C}", "n": "\n", "r": "\r", "t": "\t",
    ]

    /// Reads what follows a backslash.
    private mutating func escape() throws(StringError) -> Unicode.Scalar {
        guard let letter = current, letter == "u" || Self.escapes[letter] != nil else { throw .unknownEscape }
        position += 1
        if let scalar = Self.escapes[letter] { return scalar }
        var unit = try codeUnit()
        // A character beyond the first 65,536 consists of two units.
        if 0xD800..<0xDC00 ~= unit, current == "\\", take("\\u") {
            let second = try codeUnit()
            if 0xDC00..<0xE000 ~= second { unit = 0x10000 + (unit - 0xD800) << 10 + (second - 0xDC00) }
        }
        guard let scalar = Unicode.Scalar(unit) else { throw .loneSurrogate }
        return scalar
    }

    private mutating func codeUnit() throws(StringError) -> UInt32 {
        let digits = bytes[position...].prefix(4).compactMap { Character(Unicode.Scalar($0)).hexDigitValue }
        guard digits.count == 4 else { throw .badCodeUnit }
        position += 4
        return digits.reduce(0) { $0 << 4 | UInt32($1) }
    }
}
