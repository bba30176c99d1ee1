package import CRaftProtos
package import Raft
package import RaftTransport

/// `raft.client.v1.ReadTraceRequest`.
package struct ReadTraceRequest: Hashable, MappedMessage {
    package var trace: TraceID
    package init(trace: TraceID) { self.trace = trace }

    package static let format = MessageFormat(
        raft__client__v1__read_trace_request__init, Self(trace: TraceID(high: 0, low: 0)))
    package mutating func map(_ message: inout Raft__Client__V1__ReadTraceRequest, _ field: FieldMapper) {
        trace = TraceID(
            high: field.value(trace.high, &message.trace_high), low: field.value(trace.low, &message.trace_low))
    }
}

/// `raft.client.v1.ReadTraceResponse`.
package struct ReadTraceResponse: Hashable, MappedMessage {
    /// The most spans in one answer, and the most bytes of a failure in it.
    private static let maximumCount = 1024
    fileprivate static let maximumTextBytes = 256

    package var node: NodeID
    /// Their times are relative to the answer, so they are negative.
    package var spans: [RecordedSpan]

    package init(node: NodeID, spans: [RecordedSpan]) {
        self.node = node
        self.spans = spans
    }

    /// - Parameter trace: the trace that was asked for.
    package init(decoding bytes: [UInt8], of trace: TraceID) throws(RPCStatus) {
        try self.init(decoding: bytes)
        for place in spans.indices { spans[place].trace = trace }
    }

    package static let format = MessageFormat(
        raft__client__v1__read_trace_response__init, Self(node: 0, spans: []), budget: 4 << 20)
    package mutating func map(_ message: inout Raft__Client__V1__ReadTraceResponse, _ field: FieldMapper) {
        field(&node, &message.node)
        spans = spans.suffix(Self.maximumCount)
        field.messages(&spans, &message.spans, &message.n_spans)
    }
}

extension RecordedSpan: MappedMessage {
    package static let format = MessageFormat(
        raft__client__v1__span__init,
        Self(kind: .step, name: "", trace: TraceID(high: 0, low: 0), id: 0, parent: 0, began: .zero, ended: .zero))
    package mutating func map(_ message: inout Raft__Client__V1__Span, _ field: FieldMapper) {
        kind = Kind(rawValue: field.clamped(kind.rawValue, &message.kind)) ?? .step
        field(&id, &message.id)
        field(&parent, &message.parent)
        name = field.value(name.cut(toBytes: ReadTraceResponse.maximumTextBytes), &message.name)
        let length = field.nanoseconds(ended - began, &message.duration) ?? .zero
        began = .zero - (field.nanoseconds(.zero - began, &message.age) ?? .zero)
        ended = began + length
        field(&peer, &message.peer)
        field(&entry, &message.entry)
        entryCount = field.clamped(entryCount, &message.entry_count)
        failure = field.value(failure?.cut(toBytes: ReadTraceResponse.maximumTextBytes), &message.failure)
    }
}
