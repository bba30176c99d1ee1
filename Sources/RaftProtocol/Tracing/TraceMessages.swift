internal import CProtobufC
internal import CRaftProtos
package import Raft
package import RaftTransport

/// `raft.client.v1.ReadTraceRequest`.
package struct ReadTraceRequest: Hashable, Sendable {
    package var trace: TraceID
    package init(trace: TraceID) { self.trace = trace }

    package func encoded() -> [UInt8] {
        var message = Raft__Client__V1__ReadTraceRequest()
        raft__client__v1__read_trace_request__init(&message)
        message.trace_high = trace.high
        message.trace_low = trace.low
        return ProtobufCodec.encode(message)
    }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        self = try ProtobufCodec.decode(
            bytes, budget: 4096, unpack: raft__client__v1__read_trace_request__unpack
        ) { ReadTraceRequest(trace: TraceID(high: $0.pointee.trace_high, low: $0.pointee.trace_low)) }
    }
}

/// `raft.client.v1.ReadTraceResponse`.
package struct ReadTraceResponse: Hashable, Sendable {
    /// The most spans in one answer, and the most bytes of a failure in it.
    private static let maximumCount = 1024
    private static let maximumTextBytes = 256

    package var node: NodeID
    /// Their times are relative to the answer, so they are negative.
    package var spans: [RecordedSpan]

    package init(node: NodeID, spans: [RecordedSpan]) {
        self.node = node
        self.spans = spans
    }

    package func encoded() -> [UInt8] {
        let arena = MessageArena(budget: 4096 + Self.maximumCount * 1024)
        var message = Raft__Client__V1__ReadTraceResponse()
        raft__client__v1__read_trace_response__init(&message)
        let spans = spans.suffix(Self.maximumCount)
        message.node = node.rawValue
        message.n_spans = spans.count
        message.spans = arena.repeated(
            spans.map { span in
                var field = Raft__Client__V1__Span()
                raft__client__v1__span__init(&field)
                field.kind = UInt32(span.kind.rawValue)
                field.id = span.id
                field.parent = span.parent
                field.name = arena.string(span.name.cut(toBytes: Self.maximumTextBytes))
                field.age = wireNanoseconds(.zero - span.began)
                field.duration = wireNanoseconds(span.ended - span.began)
                field.peer = span.peer?.rawValue ?? 0
                field.entry = span.entry?.rawValue ?? 0
                field.entry_count = UInt32(clamping: span.entryCount)
                field.failure = arena.string((span.failure ?? "").cut(toBytes: Self.maximumTextBytes))
                return field
            })
        return ProtobufCodec.encode(message)
    }

    /// - Parameter trace: the trace that was asked for.
    package init(decoding bytes: [UInt8], of trace: TraceID) throws(RPCStatus) {
        self = try ProtobufCodec.decode(
            bytes, budget: 4 << 20, unpack: raft__client__v1__read_trace_response__unpack
        ) { message in
            let fields = UnsafeBufferPointer(start: message.pointee.spans, count: message.pointee.n_spans)
            return ReadTraceResponse(
                node: NodeID(message.pointee.node),
                spans: fields.compactMap { $0.map { RecordedSpan($0.pointee, of: trace) } })
        }
    }
}

extension RecordedSpan {
    fileprivate init(_ field: Raft__Client__V1__Span, of trace: TraceID) {
        let began = .zero - duration(wireNanoseconds: field.age)
        self.init(
            kind: Kind(rawValue: UInt8(clamping: field.kind)) ?? .step, name: ProtobufCodec.string(field.name),
            trace: trace, id: field.id, parent: field.parent, began: began,
            ended: began + duration(wireNanoseconds: field.duration))
        if field.peer != 0 { peer = NodeID(field.peer) }
        if field.entry != 0 { entry = LogIndex(field.entry) }
        entryCount = Int(field.entry_count)
        let text = ProtobufCodec.string(field.failure)
        if !text.isEmpty { failure = text }
    }
}
