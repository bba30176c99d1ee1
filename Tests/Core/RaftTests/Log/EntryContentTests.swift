import Testing

@testable import Raft

@Suite("The content of an entry")
struct EntryContentTests {
    private static func entry(_ kind: EntryKind, _ payload: [UInt8]) throws -> Entry {
        var builder = EntryBatch.Builder(first: 3, term: 2)
        builder.append(kind, payload)
        let batch = builder.finish()
        return try #require(batch)[0]
    }

    @Test("Each kind of entry is decoded to its own content")
    func kinds() throws {
        #expect(try EntryContent(Self.entry(.blank, [])) == .blank)
        #expect(try EntryContent(Self.entry(.command, [1, 2])) == .command([1, 2]))
        let members = try ClusterConfiguration(voters: [.init(id: 1, address: "a:1")])
        #expect(try EntryContent(Self.entry(.configuration, members.encoded)) == .configuration(members))
        let request = SessionRequest(session: SessionID(9), sequence: 4, lowestUnanswered: 2)
        var bytes: [UInt8] = []
        request.encode(into: &bytes)
        #expect(try EntryContent(Self.entry(.sessionCommand, bytes + [7])) == .sessionCommand(request, [7]))
        #expect(try Self.entry(.sessionCommand, bytes + [7]).keyHashText == nil)
        var key: [UInt8] = []
        KeyHeader(hash: KeyHash(low: 0xAB, high: 1), commandDigest: 0).encode(into: &key)
        #expect(try Self.entry(.sessionCommand, key + bytes + [7]).keyHashText == "00000000000000ab")
    }

    @Test(
        "A session entry is described in words",
        arguments: [
            (
                SessionOperation.register(SessionLimits(sessions: 3, replies: 5, replyBytes: 7)),
                "a session with at most 5 unanswered commands begins"
            ),
            (.keepAlive(SessionID(9), lowestUnanswered: 4), "session 9 is alive; commands below 4 are answered"),
            (.close(SessionID(9)), "session 9 ends"),
            (.expire(SessionID(9), unheardSince: 12), "session 9 ends if it has been silent since entry 12"),
        ])
    func sessions(order: SessionOperation, text: String) throws {
        #expect(try EntryContent(Self.entry(.session, order.encoded)) == .session(text))
    }

    @Test("A payload that does not match its kind is refused", arguments: [EntryKind.configuration, .session])
    func unreadable(kind: EntryKind) throws {
        let entry = try Self.entry(kind, [99])
        #expect(throws: RaftError.self) { _ = try EntryContent(entry) }
    }
}
