internal import Raft

/// Prints protobuf messages as JSON, by the rules of protobuf: 64-bit numbers are strings, bytes are Base64, and fields
/// with their default value are missing.
struct JSONPrinter {
    private(set) var bytes: [UInt8] = []

    mutating func put(_ text: StaticString) {
        text.withUTF8Buffer { bytes.append(contentsOf: $0) }
    }

    mutating func put(number: some BinaryInteger) { bytes += Array("\(number)".utf8) }

    /// - Parameter message: an encoded message of this shape. What does not belong to it is left out.
    mutating func put(_ message: ArraySlice<UInt8>, _ shape: MessageShape) {
        put("{")
        var reader = WireReader(message)
        var isFirst = true
        /// The repeated field whose list is open. Its elements follow one another.
        var list: UInt32?
        while let field = reader.next() {
            guard let known = shape.field(field.number), let kind = known.kind else { continue }
            if list == field.number {
                put(",")
            } else {
                if list != nil { put("]") }
                if !isFirst { put(",") }
                put(string: known.name.utf8)
                put(":")
                if known.isRepeated { put("[") }
                list = known.isRepeated ? field.number : nil
            }
            isFirst = false
            put(field.value, kind, known)
        }
        if list != nil { put("]") }
        put("}")
    }

    private mutating func put(_ value: WireReader.Value, _ kind: MessageShape.Field.Kind, _ field: MessageShape.Field) {
        switch (kind, value) {
        case (.signed, .varint(let number)):
            put("\"")
            put(number: Int64(bitPattern: number))
            put("\"")
        case (.unsigned, .varint(let number)):
            put("\"")
            put(number: number)
            put("\"")
        case (.small, .varint(let number)): put(number: UInt32(truncatingIfNeeded: number))
        case (.flag, .varint(let number)): number == 0 ? put("false") : put("true")
        case (.choice, .varint(let number)):
            if let name = field.name(ofChoice: number) {
                put(string: name.utf8)
            } else {
                put(number: UInt32(truncatingIfNeeded: number))
            }
        case (.text, .bytes(let text)): put(string: text)
        case (.bytes, .bytes(let bytes)):
            put("\"")
            Base64.encode(bytes, into: &self.bytes)
            put("\"")
        case (.message(let shape), .bytes(let message)): put(message, shape)
        default: put("null")
        }
    }

    mutating func put(string text: some Collection<UInt8>) {
        bytes += JSONText.quoted(String(decoding: text, as: UTF8.self)).utf8
    }
}
