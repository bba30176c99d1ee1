import Raft
import Testing

@testable import RaftTransport

@Suite("Encoding of traces between members")
struct PeerCodecTracesTests {
    /// A context with the longest state that is passed on.
    static func longest(_ number: Int) throws -> TraceContext {
        let traceparent = "00-0af7651916cd43dd8448eb211c80319c-\(TraceContext.hex(UInt64(number) + 1))-01"
        return try #require(
            TraceContext(traceparent: traceparent, tracestate: String(repeating: "x", count: 512)))
    }

    @Test("An append names its traced entries, and a forwarded write its span")
    func roundTrip() throws {
        var append = AppendRequest(
            term: 4, leader: 1, stream: StreamID(rawValue: 9), sequence: 9, previous: LogID(term: 3, index: 7),
            leaderCommit: 5, entries: [PeerCodecTests.batch(8, term: 4, [[1], [2]])])
        append.traced = [TracedEntry(index: 8, span: try Self.longest(8))]
        #expect(try PeerCodec.decodeRequest(PeerCodec.encode(.append(append))) == .append(append))
        append.traced = try (0..<16).map { TracedEntry(index: LogIndex(.max), span: try Self.longest($0)) }
        append.relayTargets = [.init(node: 2, stream: StreamID(rawValue: 3), sequence: 4)]
        #expect(try PeerCodec.decodeRequest(PeerCodec.encode(.append(append))) == .append(append))

        var forward = ForwardRequest(sender: 3, id: 4, kind: .command, payload: [5])
        forward.trace = try Self.longest(1)
        #expect(try PeerCodec.decodeRequest(PeerCodec.encode(.forward(forward))) == .forward(forward))
    }

    /// A field of protobuf with a length of two bytes.
    private func field(_ number: UInt8, _ content: [UInt8]) -> [UInt8] {
        [number << 3 | 2, UInt8(content.count & 0x7F) | 0x80, UInt8(content.count >> 7)] + content
    }

    @Test("Releases that do not know the field have room for the most and longest traces")
    func unknown() throws {
        // Field 15 is unknown to this release, as field 10 is to earlier ones.
        var append: [UInt8] = [2 << 3, 1]
        for number in 0..<16 {
            let index = [1 << 3] + [UInt8](repeating: 0xFF, count: 9) + [1]
            append += field(15, index + field(2, Array(try Self.longest(number).text.utf8)))
        }
        guard case .append(let decoded) = try PeerCodec.decodeRequest(field(2, append)) else {
            Issue.record("not an append")
            return
        }
        #expect(decoded.leader == 1 && decoded.traced == [])
    }
}
