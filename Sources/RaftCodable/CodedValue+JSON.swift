internal import Raft

extension CodedValue {
    /// Shows an encoded value to an operator. `Data` (in hexadecimal), infinity and NaN become strings.
    ///
    /// - Returns: nil if the bytes are no such value.
    package static func json(of bytes: ArraySlice<UInt8>) -> String? {
        try? withEnoughStack(for: .command) { json(of: try Item.reading(bytes, maximumDepth: $0)) }
    }

    private static func json(of item: Item) -> String {
        switch item {
        case .null: "null"
        case .bool(let value): "\(value)"
        case .unsigned(let value): "\(value)"
        case .negative(let value): "\(-1 - Int128(value))"
        case .float(let value): value.isFinite ? "\(value)" : "\"\(value)\""
        case .double(let value): value.isFinite ? "\(value)" : "\"\(value)\""
        case .bytes(let bytes), .numbers(let bytes):
            "\"0x\(bytes.map { hexadecimal($0, digits: 2) }.joined())\""
        case .text(let text): JSONText.quoted(text)
        case .array(let items): "[\(items.map(json(of:)).joined(separator: ","))]"
        case .map(let entries):
            "{\(entries.map { "\(JSONText.quoted($0.key)):\(json(of: $0.value))" }.joined(separator: ","))}"
        }
    }
}
