internal import CRaftProtos
package import Raft

/// Encodes and decodes an ordinary append and its acknowledgement without protobuf-c, which takes several times as long.
///
/// The bytes are the same. Every function declines other messages, damaged ones too, and leaves them to ``PeerCodec``.
package enum PlainAppend {
    /// The number of `append` in `PeerRequest` and `PeerReply`.
    private static let bodyField: UInt8 = 2
    private static let entriesField: UInt8 = 15
    private static var accepted: UInt64 { UInt64(RAFT__PEER__V1__APPEND_OUTCOME__ACCEPTED.rawValue) }

    /// Writes a `PeerRequest` up to the bytes of its entries, which must follow.
    package static func head(of append: AppendRequest, entryBytes: Int) -> PlainWriter? {
        guard append.passOn.isEmpty, append.traced.isEmpty, append.carrier == nil,
            !append.isLongWay || entryBytes < CompressionGauge.leastBytes
        else { return nil }
        var head = PlainWriter()
        head.put(message: bodyField) { body in
            body.put(1, append.term.rawValue)
            body.put(2, append.leader.rawValue)
            body.put(fixed: 3, append.stream.rawValue)
            body.put(4, append.previous.term.rawValue)
            body.put(5, append.previous.index.rawValue)
            body.put(6, append.leaderCommit.rawValue)
            body.put(7, append.sequence)
        }
        if entryBytes > 0 { head.begin(entriesField, byteCount: entryBytes) }
        return head
    }

    /// Writes a `PeerReply`.
    package static func encode(_ reply: AppendReply) -> PlainWriter? {
        guard case .accepted(let index) = reply.outcome else { return nil }
        var writer = PlainWriter()
        writer.put(message: bodyField) { body in
            body.put(1, reply.term.rawValue)
            body.put(fixed: 2, reply.stream.rawValue)
            body.put(3, accepted)
            body.put(4, index.rawValue)
            body.put(7, reply.sequence)
        }
        return writer
    }

    package static func request(_ bytes: UnsafeRawBufferPointer) -> AppendRequest? {
        var outer = PlainReader(bytes)
        var body = PlainReader(UnsafeRawBufferPointer(outer.bytes(bodyField)))
        let entries = outer.bytes(entriesField)
        guard outer.isComplete else { return nil }
        let (term, leader, stream) = (Term(body.number(1)), body.number(2), StreamID(rawValue: body.fixed(3)))
        let previous = PeerCodec.logID(body.number(4), body.number(5))
        let (commit, sequence) = (LogIndex(body.number(6)), body.number(7))
        guard body.isComplete, leader > 0,
            let batches = try? PeerCodec.batches(Array(entries), after: previous, in: term)
        else { return nil }
        return AppendRequest(
            term: term, leader: NodeID(leader), stream: stream, sequence: sequence, previous: previous,
            leaderCommit: commit, entries: batches)
    }

    package static func reply(_ bytes: UnsafeRawBufferPointer) -> AppendReply? {
        var outer = PlainReader(bytes)
        var body = PlainReader(UnsafeRawBufferPointer(outer.bytes(bodyField)))
        guard outer.isComplete else { return nil }
        let (term, stream, outcome) = (Term(body.number(1)), StreamID(rawValue: body.fixed(2)), body.number(3))
        let (index, sequence) = (LogIndex(body.number(4)), body.number(7))
        guard body.isComplete, term > 0, outcome == accepted else { return nil }
        return AppendReply(term: term, stream: stream, sequence: sequence, outcome: .accepted(through: index))
    }
}
