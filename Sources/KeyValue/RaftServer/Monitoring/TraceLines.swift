internal import Raft
internal import RaftClient

/// Spans as lines of OTLP/JSON, the file format of OpenTelemetry: each line is a whole `TracesData` message.
struct TraceLines: Sendable {
    private let beginning: String

    init(cluster: String, node: NodeID) {
        let resource = [
            ("service.name", "raft"), ("service.namespace", cluster), ("service.instance.id", "\(node)"),
        ]
        beginning =
            #"{"resourceSpans":[{"resource":{"attributes":["#
            + resource.map { Self.attribute($0, "stringValue", $1) }.joined(separator: ",")
            + #"]},"scopeSpans":[{"scope":{"name":"swift-raft"},"spans":["#
    }

    /// - Parameter clockOffset: the time since 1970-01-01 UTC at which the clock of the spans showed zero.
    func line(_ spans: [RecordedSpan], clockOffset: Duration) -> String {
        beginning + spans.map { Self.text($0.moved(by: clockOffset)) }.joined(separator: ",") + "]}]}]}\n"
    }

    private static func text(_ span: RecordedSpan) -> String {
        var fields = [
            field("traceId", "\(span.trace)"), field("spanId", TraceContext.hex(span.id)), field("name", span.name),
            #""kind":\#(span.kind.rawValue)"#, field("startTimeUnixNano", nanoseconds(span.began)),
            field("endTimeUnixNano", nanoseconds(span.ended)),
        ]
        if span.parent != 0 { fields.append(field("parentSpanId", TraceContext.hex(span.parent))) }
        var attributes: [String] = []
        if let peer = span.peer { attributes.append(attribute("raft.peer", "intValue", "\(peer)")) }
        if let entry = span.entry {
            attributes.append(attribute("raft.entry", "intValue", "\(entry)"))
            attributes.append(attribute("raft.entry_count", "intValue", "\(span.entryCount)"))
        }
        if !attributes.isEmpty { fields.append(#""attributes":[\#(attributes.joined(separator: ","))]"#) }
        if let other = span.sharedWith {
            let link = field("traceId", "\(other.trace)") + "," + field("spanId", TraceContext.hex(other.span))
            fields.append(#""links":[{\#(link)}]"#)
        }
        if let failure = span.failure { fields.append(#""status":{"code":2,\#(field("message", failure))}"#) }
        return "{\(fields.joined(separator: ","))}"
    }

    /// Numbers of 64 bits are strings in the JSON form of protobuf.
    private static func nanoseconds(_ time: Duration) -> String {
        "\(time.wholeNanoseconds)"
    }

    private static func attribute(_ key: String, _ type: String, _ value: String) -> String {
        #"{\#(field("key", key)),"value":{\#(field(type, value))}}"#
    }

    private static func field(_ name: String, _ value: String) -> String { "\"\(name)\":\(JSONText.quoted(value))" }
}
