/// The code of texts in header fields (RFC 7541, appendix B).
enum HuffmanCode {
    /// How many bits each byte has, and at last the end of the text. Codes of one length are consecutive numbers, so the
    /// lengths define them all.
    private static let lengths: [UInt8] = [
        13, 23, 28, 28, 28, 28, 28, 28, 28, 24, 30, 28, 28, 30, 28, 28, 28, 28, 28, 28, 28, 28, 30, 28, 28, 28,
        28, 28, 28, 28, 28, 28, 6, 10, 10, 12, 13, 6, 8, 11, 10, 10, 8, 11, 8, 6, 6, 6, 5, 5, 5, 6,
        6, 6, 6, 6, 6, 6, 7, 8, 15, 6, 12, 10, 13, 6, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7,
        7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 8, 7, 8, 13, 19, 13, 14, 6, 15, 5, 6, 5, 6, 5, 6, 6,
        6, 5, 7, 7, 6, 6, 6, 5, 6, 7, 6, 5, 5, 6, 7, 7, 7, 7, 7, 15, 11, 14, 13, 28, 20, 22,
        20, 20, 22, 22, 22, 23, 22, 23, 23, 23, 23, 23, 24, 23, 24, 24, 22, 23, 24, 23, 23, 23, 23, 21, 22, 23,
        22, 23, 23, 24, 22, 21, 20, 22, 22, 23, 23, 21, 23, 22, 22, 24, 21, 22, 23, 23, 21, 21, 22, 21, 23, 22,
        23, 23, 20, 22, 22, 22, 23, 22, 22, 23, 26, 26, 20, 19, 22, 23, 22, 25, 26, 26, 26, 27, 27, 26, 24, 25,
        19, 21, 26, 27, 27, 26, 27, 24, 21, 21, 26, 26, 28, 27, 27, 27, 20, 24, 20, 21, 22, 21, 21, 23, 22, 22,
        25, 25, 24, 24, 26, 23, 26, 27, 26, 26, 27, 27, 27, 27, 27, 28, 27, 27, 27, 27, 27, 26, 30,
    ]
    private static let endOfText: UInt16 = 256

    /// The codes of one length.
    private struct Row {
        /// The first code, and the one after the last.
        var first: UInt32
        var end: UInt32
        /// The position of the first code's symbol in `symbols`.
        var start: Int
    }

    private static let (rows, symbols): ([Row], [UInt16]) = {
        var rows: [Row] = []
        var symbols: [UInt16] = []
        var code: UInt32 = 0
        for length in 0...30 {
            code <<= 1
            let start = symbols.count
            for (symbol, own) in lengths.enumerated() where own == length { symbols.append(UInt16(symbol)) }
            rows.append(Row(first: code, end: code + UInt32(symbols.count - start), start: start))
            code = rows[length].end
        }
        return (rows, symbols)
    }()

    /// Returns nil for bits that are no text, or that are not filled up with ones.
    static func decode(_ bytes: ArraySlice<UInt8>) -> [UInt8]? {
        let rows = rows
        let symbols = symbols
        var text: [UInt8] = []
        text.reserveCapacity(bytes.count * 8 / 5)
        /// The next bits, from the highest one on, and their number.
        var bits: UInt64 = 0
        var count = 0
        var position = bytes.startIndex
        while true {
            while count <= 56, position < bytes.endIndex {
                bits |= UInt64(bytes[position]) << UInt64(56 - count)
                count += 8
                position += 1
            }
            var length = 5
            while length <= 30, UInt32(truncatingIfNeeded: bits >> UInt64(64 - length)) >= rows[length].end {
                length += 1
            }
            guard length <= min(count, 30) else {
                return count < 8 && bits == ~(UInt64.max >> UInt64(count)) ? text : nil
            }
            let code = UInt32(truncatingIfNeeded: bits >> UInt64(64 - length))
            let symbol = symbols[rows[length].start + Int(code - rows[length].first)]
            guard symbol != endOfText else { return nil }
            text.append(UInt8(truncatingIfNeeded: symbol))
            bits <<= UInt64(length)
            count -= length
        }
    }
}
