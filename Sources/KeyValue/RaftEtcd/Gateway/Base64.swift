/// Base64 (RFC 4648). Reads the alphabet for URLs too, with or without padding, as protobuf's JSON allows.
enum Base64 {
    private static let alphabet = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/".utf8)

    /// The value of each byte; 255 for a byte that is not part of the encoding.
    private static let values: [UInt8] = {
        var values = [UInt8](repeating: 255, count: 256)
        for (value, letter) in alphabet.enumerated() { values[Int(letter)] = UInt8(value) }
        values[Int(UInt8(ascii: "-"))] = 62
        values[Int(UInt8(ascii: "_"))] = 63
        return values
    }()

    static func encode(_ bytes: ArraySlice<UInt8>, into text: inout [UInt8]) {
        // Reserving the exact size would copy the whole text for each value of a range.
        let needed = text.count + (bytes.count + 2) / 3 * 4
        if needed > text.capacity { text.reserveCapacity(max(needed, 2 * text.capacity)) }
        var start = bytes.startIndex
        while start < bytes.endIndex {
            let count = min(3, bytes.endIndex - start)
            let second = count > 1 ? bytes[start + 1] : 0
            let third = count > 2 ? bytes[start + 2] : 0
            text.append(alphabet[Int(bytes[start] >> 2)])
            text.append(alphabet[Int((bytes[start] & 3) << 4 | second >> 4)])
            text.append(count > 1 ? alphabet[Int((second & 15) << 2 | third >> 6)] : UInt8(ascii: "="))
            text.append(count > 2 ? alphabet[Int(third & 63)] : UInt8(ascii: "="))
            start += count
        }
    }

    /// Returns nil if the text is not Base64.
    static func decode(_ text: [UInt8]) -> [UInt8]? {
        var rest = text[...]
        while rest.last == UInt8(ascii: "=") { rest = rest.dropLast() }
        guard text.count - rest.count <= 2, rest.count % 4 != 1 else { return nil }
        var bytes: [UInt8] = []
        bytes.reserveCapacity(rest.count / 4 * 3 + 2)
        var (bits, bitCount) = (UInt32(0), 0)
        for letter in rest {
            let value = values[Int(letter)]
            guard value < 64 else { return nil }
            bits = bits << 6 | UInt32(value)
            bitCount += 6
            if bitCount >= 8 {
                bitCount -= 8
                bytes.append(UInt8(truncatingIfNeeded: bits >> UInt32(bitCount)))
            }
        }
        return bytes
    }
}
