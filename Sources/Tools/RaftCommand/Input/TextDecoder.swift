/// Turns the pieces of a text into UTF-8 without a byte order mark. The text begins with that mark, or with an ASCII
/// character, which tells its encoding.
struct TextDecoder {
    private enum Encoding {
        case utf8
        case utf16(isBigEndian: Bool)
    }

    private var encoding: Encoding?
    /// The bytes that cannot be converted yet.
    private var held: [UInt8] = []

    mutating func add(_ piece: ArraySlice<UInt8>, isLast: Bool) -> [UInt8] {
        held += piece
        if encoding == nil {
            guard held.count >= 3 || isLast else { return [] }
            encoding = takeEncoding()
        }
        guard case .utf16(let isBigEndian)? = encoding else {
            defer { held = [] }
            return held
        }
        var units = stride(from: 1, to: held.count, by: 2).map { at in
            UInt16(held[isBigEndian ? at - 1 : at]) << 8 | UInt16(held[isBigEndian ? at : at - 1])
        }
        if !isLast, units.last.map(UTF16.isLeadSurrogate) == true { units.removeLast() }
        held = Array(held.dropFirst(2 * units.count))
        return Array(String(decoding: units, as: UTF16.self).utf8) + (isLast ? held : [])
    }

    private mutating func takeEncoding() -> Encoding {
        let marks: [([UInt8], Encoding)] = [
            ([0xEF, 0xBB, 0xBF], .utf8), ([0xFF, 0xFE], .utf16(isBigEndian: false)),
            ([0xFE, 0xFF], .utf16(isBigEndian: true)),
        ]
        if let (mark, encoding) = marks.first(where: { held.starts(with: $0.0) }) {
            held.removeFirst(mark.count)
            return encoding
        }
        guard held.count >= 2, (held[0] == 0) != (held[1] == 0) else { return .utf8 }
        return .utf16(isBigEndian: held[0] == 0)
    }
}
