/// How values are written as JSON. Both styles are always read.
package enum JSONStyle: Sendable {
    /// As each type codes itself, but with a `Date` as text. Scripts rely on it.
    case coded
    /// With `Decimal`, `URL` and `Duration` as people write them.
    case readable
}

/// Writes JSON by way of CBOR, so that both have the same keys in the same order.
final class JSONWriter {
    private let style: JSONStyle
    /// Begins a text that stands for a number which CBOR cannot hold. It is random, so that no value can imitate it.
    private var numberPrefix: String?
    /// The types that were met, because finding the name of one is slow.
    private var readableTypes: [ObjectIdentifier: ReadableType?] = [:]

    init(_ style: JSONStyle) { self.style = style }

    /// Returns the text that the encoder writes for a number.
    func text(forNumber digits: String) -> String {
        let prefix = numberPrefix ?? String(UInt128.random(in: 0 ... .max), radix: 36)
        numberPrefix = prefix
        return prefix + digits
    }

    /// Returns the text that the encoder writes instead of a value; nil if the value codes itself.
    @inline(never)
    func readableText<Value: Encodable>(for value: Value) -> String? {
        let type = readableTypes[
            ObjectIdentifier(Value.self), default: ReadableType.wrapsDate(Value.self) ? .date : ReadableType(Value.self)
        ]
        readableTypes.updateValue(type, forKey: ObjectIdentifier(Value.self))
        guard type == .date ? ReadableType.codesAsDate(value) : style == .readable else { return nil }
        switch type?.readableForm(of: value) {
        case .string(let text): return text
        case .number(let digits): return text(forNumber: digits)
        default: return nil
        }
    }

    /// Nil unless the bytes are one value within the depth of a command.
    func json(of bytes: ArraySlice<UInt8>) -> String? {
        try? withEnoughStack(for: .command) { json(at: 0, in: try CBORIndex(bytes, maximumDepth: $0)) }
    }

    private func json(at place: Int, in index: borrowing CBORIndex) -> String {
        func members(_ show: (Int) -> String) -> String { index.members(of: place, show).joined(separator: ",") }
        return switch index.tokens[place] {
        case .null: "null"
        case .bool(let value): "\(value)"
        case .unsigned(let value): "\(value)"
        case .negative(let value): "\(-1 - Int128(value))"
        case .float(let value): value.isFinite ? "\(value)" : "\"\(value)\""
        case .double(let value): value.isFinite ? "\(value)" : "\"\(value)\""
        case .bytes(let range): "\"0x\(index.bytes[range].map { hexadecimal($0, digits: 2) }.joined())\""
        case .text(let range): json(ofText: index.text(range))
        case .list: "[\(members { json(at: $0, in: index) })]"
        case .map: "{\(members { "\(json(at: $0, in: index)):\(json(at: $0 + 1, in: index))" })}"
        }
    }

    private func json(ofText text: String) -> String {
        guard let numberPrefix, text.hasPrefix(numberPrefix) else { return JSONText.quoted(text) }
        return String(text.dropFirst(numberPrefix.count))
    }
}
