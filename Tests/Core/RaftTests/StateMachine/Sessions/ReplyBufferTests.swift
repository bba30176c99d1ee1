import Testing

@testable import Raft

@Suite("Replies that share their memory")
struct ReplyBufferTests {
    @Test("Only small replies of one session are gathered, and later ones do not change them")
    func sharing() {
        let request = SessionRequest(session: SessionID(1), sequence: 1, lowestUnanswered: 1)
        var buffer = ReplyBuffer()
        var stored: [ArraySlice<UInt8>] = []
        for reply: [UInt8] in [[1, 2], [], [3]] { buffer.append(reply, to: request, output: 0) }
        #expect(buffer.accepts(byteCount: 1, of: SessionID(1)))
        #expect(!buffer.accepts(byteCount: 1, of: SessionID(2)))
        #expect(!buffer.accepts(byteCount: ReplyBuffer.maximumBytes, of: SessionID(1)))
        buffer.drain { stored.append($1) }

        let large = [UInt8](repeating: 9, count: 2 * ReplyBuffer.maximumBytes)
        #expect(buffer.accepts(byteCount: large.count, of: SessionID(2)))
        buffer.append(large, to: request, output: 0)
        buffer.drain { stored.append($1) }
        #expect(stored == [[1, 2], [], [3], large[...]])
    }
}
