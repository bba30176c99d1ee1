import Raft
import Testing

@testable import RaftTransport

@Suite("Appends without protobuf-c")
struct PlainAppendTests {
    private static let numbers: [UInt64] = [1, 127, 128, 1 << 35, .max - 3]

    /// The bytes cut at each position, and with each bit flipped.
    private func damaged(_ bytes: [UInt8]) -> [[UInt8]] {
        bytes.indices.flatMap { position in
            [Array(bytes[..<position])]
                + (0..<8).map { bit in
                    var copy = bytes
                    copy[position] ^= 1 << bit
                    return copy
                }
        }
    }

    @Test("An append is written and read as protobuf-c does, also if damaged", arguments: numbers, [0, 2])
    func request(number: UInt64, entryCount: Int) throws {
        var builder = EntryBatch.Builder(first: LogIndex(number), term: Term(number))
        for _ in 0..<entryCount { builder.append(.command, [7]) }
        var append = AppendRequest(
            term: Term(number), leader: NodeID(number), stream: StreamID(rawValue: number - 1), sequence: number + 1,
            previous: LogID(term: Term(number / 2), index: LogIndex(number - 1)), leaderCommit: LogIndex(number / 3),
            entries: builder.finish().map { [$0] } ?? [])
        var bytes: [UInt8] = []
        PlainAppend.head(of: append, entryBytes: append.byteCount)?.append(to: &bytes)
        for batch in append.entries { batch.append(to: &bytes) }
        #expect(bytes == PeerCodec.encode(.append(append)))
        #expect(bytes.withUnsafeBytes(PlainAppend.request) == append)
        for copy in damaged(bytes) {
            guard let read = copy.withUnsafeBytes(PlainAppend.request) else { continue }
            #expect(try PeerCodec.unpackRequest(copy) == .append(read))
        }
        append.carrier = 2
        #expect(PlainAppend.head(of: append, entryBytes: 0) == nil)
        #expect(PeerCodec.encode(.append(append)).withUnsafeBytes(PlainAppend.request) == nil)
    }

    @Test("An acknowledgement is written and read as protobuf-c does, also if damaged", arguments: numbers)
    func reply(number: UInt64) throws {
        let reply = AppendReply(
            term: Term(number), stream: StreamID(rawValue: number - 1), sequence: number + 1,
            outcome: .accepted(through: LogIndex(number / 2)))
        var bytes: [UInt8] = []
        PlainAppend.encode(reply)?.append(to: &bytes)
        #expect(bytes == PeerCodec.encode(.append(reply)))
        #expect(bytes.withUnsafeBytes(PlainAppend.reply) == reply)
        for copy in damaged(bytes) {
            guard let read = copy.withUnsafeBytes(PlainAppend.reply) else { continue }
            #expect(try PeerCodec.unpackReply(copy) == .append(read))
        }
    }
}
