/// Identifies a span of a distributed trace, as in W3C Trace Context: the trace that a call belongs to, and the span that
/// caused the call.
///
/// It is one pointer, so that calls without a trace, which are almost all, carry only an empty one.
public struct TraceContext: Hashable, Sendable {
    private final class Fields: Sendable {
        let trace: TraceID
        let span: UInt64
        let flags: UInt8
        let state: String

        init(trace: TraceID, span: UInt64, flags: UInt8, state: String) {
            self.trace = trace
            self.span = span
            self.flags = flags
            self.state = state
        }
    }
    private let fields: Fields

    /// The length of a `traceparent` of version 00.
    package static let length = 55
    /// The longest `tracestate` that is passed on. The standard asks for at least this many characters.
    package static let maximumStateLength = 512

    /// - Parameters:
    ///   - traceparent: The header of this name, such as `00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01`.
    ///   - tracestate: The header of this name. It is dropped if it has more than 512 characters, or others than printable
    ///     ASCII.
    /// - Returns: Nil if `traceparent` is not valid. The call then has no trace.
    public init?(traceparent: String, tracestate: String = "") {
        let text = Array(traceparent.utf8)
        let dash = UInt8(ascii: "-")
        guard text.count >= Self.length, text[2] == dash, text[35] == dash, text[52] == dash,
            let version = Self.number(text[..<2]), version != 0xFF,
            text.count == Self.length || version > 0 && text[Self.length] == dash,
            let high = Self.number(text[3..<19]), let low = Self.number(text[19..<35]), high | low != 0,
            let span = Self.number(text[36..<52]), span != 0, let flags = Self.number(text[53..<55])
        else { return nil }
        let isSound =
            tracestate.utf8.count <= Self.maximumStateLength && tracestate.utf8.allSatisfy { (32..<127).contains($0) }
        fields = Fields(
            trace: TraceID(high: high, low: low), span: span, flags: UInt8(flags), state: isSound ? tracestate : "")
    }

    /// Creates the context of a sampled span.
    package init(trace: TraceID, span: UInt64, state: String = "") {
        fields = Fields(trace: trace, span: span, flags: 1, state: state)
    }

    /// The header of this name, of version 00.
    public var traceparent: String {
        let flags = String(fields.flags, radix: 16)
        return "00-\(fields.trace)-\(Self.hex(fields.span))-\(fields.flags < 16 ? "0" : "")\(flags)"
    }
    /// The header of this name; empty if there is none.
    public var tracestate: String { fields.state }
    /// Whether the trace is recorded. Nodes do nothing for one that is not.
    public var isSampled: Bool { fields.flags & 1 == 1 }

    package var trace: TraceID { fields.trace }
    package var span: UInt64 { fields.span }

    // MARK: In messages

    /// Both headers as one field of a message: `tracestate` and a space, if there is one, then `traceparent`.
    package var text: String { fields.state.isEmpty ? traceparent : "\(fields.state) \(traceparent)" }

    package init?(text: String) {
        let bytes = text.utf8
        guard bytes.count >= Self.length else { return nil }
        let start = bytes.index(bytes.endIndex, offsetBy: -Self.length)
        guard let traceparent = String(bytes[start...]), let state = String(bytes[..<start].dropLast()) else {
            return nil
        }
        self.init(traceparent: traceparent, tracestate: state)
    }

    // MARK: Comparing

    public static func == (a: TraceContext, b: TraceContext) -> Bool {
        a.fields === b.fields
            || a.fields.span == b.fields.span && a.fields.trace == b.fields.trace && a.fields.flags == b.fields.flags
                && a.fields.state == b.fields.state
    }
    public func hash(into hasher: inout Hasher) {
        hasher.combine(fields.trace)
        hasher.combine(fields.span)
    }

    // MARK: Numbers

    /// Reads lower-case hexadecimal digits. The standard allows no others.
    private static func number(_ digits: ArraySlice<UInt8>) -> UInt64? {
        var value: UInt64 = 0
        for digit in digits {
            switch digit {
            case UInt8(ascii: "0")...UInt8(ascii: "9"): value = value << 4 | UInt64(digit - UInt8(ascii: "0"))
            case UInt8(ascii: "a")...UInt8(ascii: "f"): value = value << 4 | UInt64(digit - UInt8(ascii: "a") + 10)
            default: return nil
            }
        }
        return value
    }

    /// The 16 digits of the id of a span, or of half the id of a trace.
    package static func hex(_ value: UInt64) -> String { hexadecimal(value, digits: 16) }
}

/// The 16 bytes that all spans of one trace share.
package struct TraceID: Hashable, Sendable, CustomStringConvertible {
    package let high, low: UInt64
    package init(high: UInt64, low: UInt64) {
        self.high = high
        self.low = low
    }
    package var description: String { TraceContext.hex(high) + TraceContext.hex(low) }
}
