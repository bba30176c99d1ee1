/// A type whose own coding people can neither read nor write.
///
/// This module does not import Foundation. So it knows the types by their names, and translates between the readable form
/// and the one in which they code themselves.
///
/// The coded form of a `Decimal` is `{"exponent": -1, "mantissa": [125, 0, …], …}`, and that of a `URL` is
/// `{"relative": "https://example.org"}`. A `Duration` is the upper and lower 64 bits of its attoseconds. The commands of
/// `raft` print these forms. So does `actor show` if both forms of a state together exceed 3 MiB.
///
/// A `Date` is always text. It codes itself as seconds since 2001, so a Unix time would be read as a time 31 years later.
///
/// A value also keeps its coded form if the readable one would lose something, such as the base of a URL.
enum ReadableType {
    case decimal, url, date, duration

    init?(_ type: Any.Type) {
        switch _typeName(type) {
        case "Foundation.Decimal", "FoundationEssentials.Decimal", "__C.NSDecimal": self = .decimal
        case "Foundation.URL", "FoundationEssentials.URL": self = .url
        case "Foundation.Date", "FoundationEssentials.Date": self = .date
        case "Swift.Duration": self = .duration
        default: return nil
        }
    }

    /// Whether the type has a `Date` and nothing else, so that it may pass its coder to that.
    static func wrapsDate(_ type: Any.Type) -> Bool {
        guard TypeField.Kind(of: type) == .structure else { return false }
        let fields = TypeField.all(of: type)
        return fields.count == 1 && (ReadableType(fields[0].type) == .date || wrapsDate(fields[0].type))
    }

    /// Whether a value of such a type has the bytes of its date. It then counts from 2001 too.
    static func codesAsDate(_ wrapper: Any) -> Bool {
        guard ReadableType(type(of: wrapper)) != .date else { return true }
        guard let outer = wrapper as? any Encodable,
            let inner = Mirror(reflecting: wrapper).children.first?.value as? any Encodable,
            let bytes = try? CodedValue.message(outer)
        else { return false }
        return bytes == (try? CodedValue.message(inner)) && codesAsDate(inner)
    }

    /// The readable form, for an error.
    var expectation: String {
        switch self {
        case .decimal: "a number that fits in Decimal"
        case .url: #"a URL such as "https://example.org""#
        case .date: #"a time such as "2027-01-31T09:30:00Z""#
        case .duration: #"a duration such as "1h30m" or "0.5s""#
        }
    }

    /// Nil if no readable form is read back as the same value, as for a URL with a base. A date always has one, unless
    /// it is NaN.
    func readableForm(of value: some Encodable) -> JSONNode.Content? {
        func coded<Form: Decodable>(as _: Form.Type) -> Form? {
            try? CodedValue.message(Form.self, from: CodedValue.message(value), isStrict: true)
        }
        switch self {
        case .decimal:
            let digits = "\(value)"
            return DecimalNumber(digits) == nil ? nil : .number(digits)
        case .url: return coded(as: [String: String].self)?["relative"].map { .string($0) }
        case .date: return coded(as: Double.self).flatMap(DateText.text).map { .string($0) }
        case .duration: return (value as? Duration).map { .string(DurationText.text(of: $0)) }
        }
    }

    /// Returns the form that the type decodes, given that form or the readable one. Nil if it is neither.
    func codedForm(of node: JSONNode) -> JSONNode? {
        switch (self, node.content) {
        case (.decimal, .object), (.url, .object), (.duration, .list): node
        case (.date, .string(let text)) where JSONNode.nonFiniteNumbers.contains(text): node
        case (.duration, .string(let text)) where text.hasPrefix("0x"): node
        case (.decimal, .number(let digits)), (.decimal, .string(let digits)): DecimalNumber(digits).map(Self.node)
        case (.url, .string): JSONNode(.object(["relative": node]))
        case (.date, .string(let text)): DateText.seconds(in: text).map(Self.number)
        case (.duration, .string(let text)): DurationText.attoseconds(in: text).map(Self.halves)
        default: nil
        }
    }

    private static func number(_ value: some Numeric) -> JSONNode { JSONNode(.number("\(value)")) }

    private static func halves(of value: Int128) -> JSONNode {
        JSONNode(.list([number(value >> 64), number(UInt64(truncatingIfNeeded: value))]))
    }

    private static func node(for decimal: DecimalNumber) -> JSONNode {
        let words = (0..<8).map { (place: Int) in UInt16(truncatingIfNeeded: decimal.mantissa >> (16 * place)) }
        let length = words.lastIndex { $0 != 0 }.map { $0 + 1 } ?? 0
        let fields: [String: JSONNode] = [
            "exponent": number(decimal.exponent), "length": number(length),
            "mantissa": JSONNode(.list(words.map(number))),
            "isNegative": JSONNode(.bool(decimal.isNegative)), "isCompact": JSONNode(.bool(length > 0)),
        ]
        return JSONNode(.object(fields))
    }
}
