internal import NIOCore

/// A header field as it was received.
struct HeaderField {
    struct Name {
        let text: String
        /// The number of bytes that were received. May differ from `text.utf8.count` for invalid UTF-8.
        let size: Int
        /// Whether the protocol allows such a name (RFC 9113, section 8.2.1).
        let isWellFormed: Bool

        init(_ bytes: ArraySlice<UInt8>) {
            text = String(decoding: bytes, as: UTF8.self)
            size = bytes.count
            // A colon begins the names of the protocol's own fields, and is nowhere else.
            let colon = UInt8(ascii: ":")
            let rest = bytes.first == colon ? bytes.dropFirst() : bytes
            isWellFormed =
                !rest.isEmpty && rest.allSatisfy { 0x21...0x7E ~= $0 && !(0x41...0x5A ~= $0) && $0 != colon }
        }
    }

    let name: Name
    let value: String
    /// What the field counts in the limits for tables and lists (RFC 7541, section 4.1).
    let size: Int
    let isWellFormed: Bool

    init(_ name: Name, _ value: ArraySlice<UInt8>) {
        self.name = name
        self.value = String(decoding: value, as: UTF8.self)
        size = name.size + value.count + 32
        isWellFormed = name.isWellFormed && Self.isValue(value)
    }

    private static func isValue(_ value: ArraySlice<UInt8>) -> Bool {
        func isBlank(_ byte: UInt8?) -> Bool { byte == 0x20 || byte == 0x09 }
        return !isBlank(value.first) && !isBlank(value.last)
            && value.allSatisfy { $0 != 0 && $0 != 0x0A && $0 != 0x0D }
    }
}

/// Reads blocks of header fields, which refer to earlier ones (HPACK, RFC 7541).
struct HeaderDecoder {
    /// The maximum size of the table that the client fills: the standard's default, which is never changed here.
    private static let maximumTableSize = 4096

    /// The fields that the client refers to, the newest at the end.
    private var table = CircularBuffer<HeaderField>()
    private var tableSize = 0
    private var tableLimit = maximumTableSize
    /// How often the table has changed. Without a change, equal blocks mean the same.
    private(set) var changeCount: UInt64 = 0

    /// Passes each field of a complete block to `body`.
    ///
    /// An error ends the connection, because the table is then unknown.
    ///
    /// - Parameter maximumSize: the maximum size of all fields together.
    mutating func decode(
        _ block: [UInt8], maximumSize: Int, _ body: (HeaderField) -> Void
    ) throws(HTTP2Fault) {
        var reader = Reader(bytes: block)
        var size = 0
        var hasFields = false
        while let first = reader.peek {
            let field: HeaderField
            switch first {
            case 0x80...:
                field = try self[try reader.integer(prefix: 7)]
            case 0x40...:
                field = try literal(&reader, prefix: 6)
                insert(field)
            case 0x20...:
                // Only before the first field, and not above what this side allows.
                let limit = try reader.integer(prefix: 5)
                guard !hasFields, limit <= Self.maximumTableSize else { throw .compression }
                tableLimit = limit
                changeCount &+= 1
                shrink(to: limit)
                continue
            default: field = try literal(&reader, prefix: 4)
            }
            hasFields = true
            size += field.size
            guard size <= maximumSize else { throw .enhanceYourCalm }
            body(field)
        }
    }

    private func literal(_ reader: inout Reader, prefix: Int) throws(HTTP2Fault) -> HeaderField {
        let index = try reader.integer(prefix: prefix)
        guard index > 0 else {
            let name = HeaderField.Name(try reader.text())
            return HeaderField(name, try reader.text())
        }
        return HeaderField(try self[index].name, try reader.text())
    }

    private subscript(index: Int) -> HeaderField {
        get throws(HTTP2Fault) {
            if 1...Self.fixed.count ~= index { return Self.fixed[index - 1] }
            let age = index - Self.fixed.count - 1
            guard 0..<table.count ~= age else { throw .compression }
            return table[offset: table.count - 1 - age]
        }
    }

    private mutating func insert(_ field: HeaderField) {
        changeCount &+= 1
        // A field that is larger than the table empties it.
        shrink(to: max(0, tableLimit - field.size))
        guard field.size <= tableLimit else { return }
        table.append(field)
        tableSize += field.size
    }

    private mutating func shrink(to size: Int) {
        while tableSize > size, let oldest = table.popFirst() { tableSize -= oldest.size }
    }

    /// The fields that both sides know from the beginning.
    private static let fixed: [HeaderField] = [
        (":authority", ""), (":method", "GET"), (":method", "POST"), (":path", "/"), (":path", "/index.html"),
        (":scheme", "http"), (":scheme", "https"), (":status", "200"), (":status", "204"), (":status", "206"),
        (":status", "304"), (":status", "400"), (":status", "404"), (":status", "500"), ("accept-charset", ""),
        ("accept-encoding", "gzip, deflate"), ("accept-language", ""), ("accept-ranges", ""), ("accept", ""),
        ("access-control-allow-origin", ""), ("age", ""), ("allow", ""), ("authorization", ""),
        ("cache-control", ""), ("content-disposition", ""), ("content-encoding", ""), ("content-language", ""),
        ("content-length", ""), ("content-location", ""), ("content-range", ""), ("content-type", ""),
        ("cookie", ""), ("date", ""), ("etag", ""), ("expect", ""), ("expires", ""), ("from", ""), ("host", ""),
        ("if-match", ""), ("if-modified-since", ""), ("if-none-match", ""), ("if-range", ""),
        ("if-unmodified-since", ""), ("last-modified", ""), ("link", ""), ("location", ""), ("max-forwards", ""),
        ("proxy-authenticate", ""), ("proxy-authorization", ""), ("range", ""), ("referer", ""), ("refresh", ""),
        ("retry-after", ""), ("server", ""), ("set-cookie", ""), ("strict-transport-security", ""),
        ("transfer-encoding", ""), ("user-agent", ""), ("vary", ""), ("via", ""), ("www-authenticate", ""),
    ].map { (name: String, value: String) in
        HeaderField(HeaderField.Name(Array(name.utf8)[...]), Array(value.utf8)[...])
    }
}

/// Reads the numbers and texts of a block.
private struct Reader {
    let bytes: [UInt8]
    var position = 0

    var peek: UInt8? { position < bytes.count ? bytes[position] : nil }

    private mutating func next() throws(HTTP2Fault) -> UInt8 {
        guard position < bytes.count else { throw .compression }
        defer { position += 1 }
        return bytes[position]
    }

    /// - Parameter prefix: the number of bits in the first byte that belong to the number.
    mutating func integer(prefix: Int) throws(HTTP2Fault) -> Int {
        let mask = (1 << prefix) - 1
        var value = Int(try next()) & mask
        guard value == mask else { return value }
        // No number in a block is larger than 28 bits.
        for shift in stride(from: 0, to: 28, by: 7) {
            let byte = try next()
            value += Int(byte & 0x7F) << shift
            if byte & 0x80 == 0 { return value }
        }
        throw .compression
    }

    mutating func text() throws(HTTP2Fault) -> ArraySlice<UInt8> {
        let isCoded = (peek ?? 0) & 0x80 != 0
        let length = try integer(prefix: 7)
        guard length <= bytes.count - position else { throw .compression }
        defer { position += length }
        let text = bytes[position..<position + length]
        guard isCoded else { return text }
        guard let decoded = HuffmanCode.decode(text) else { throw .compression }
        return decoded[...]
    }
}
