import Testing

@testable import Raft

@Suite("Encoded session entries")
struct SessionEntryTests {
    static let kinds: [SessionOperation] = [
        .register(SessionLimits(sessions: 3, replies: 256, replyBytes: 65_536)),
        .keepAlive(SessionID(0x0102_0304), lowestUnanswered: .max), .close(SessionID(9)),
        .expire(SessionID(9), unheardSince: 12),
        .register(SessionLimits(sessions: 3, replies: 2, replyBytes: 1, owner: SessionOwner("shop", maximumCount: 7))),
    ]

    @Test("Each operation survives encoding and decoding, and any shorter or longer input is refused", arguments: kinds)
    func orders(_ order: SessionOperation) throws {
        let bytes = order.encoded
        #expect(try SessionOperation(decoding: bytes[...]) == order)
        for count in 0..<bytes.count {
            #expect(throws: RaftError.self, "\(count) bytes") { try SessionOperation(decoding: bytes[..<count]) }
        }
        #expect(throws: RaftError.self) { try SessionOperation(decoding: (bytes + [0])[...]) }
    }

    @Test("The encoding matches existing logs")
    func fixed() {
        #expect(Self.kinds[0].encoded == [1, 3, 0, 0, 0, 0, 1, 0, 0, 0, 0, 1, 0])
        #expect(Self.kinds[2].encoded == [3, 9, 0, 0, 0, 0, 0, 0, 0])
        #expect(EntryKind.sessionCommand.rawValue == 3 && EntryKind.session.rawValue == 4)
    }

    @Test("An operation that this version does not know is refused with a remedy")
    func unknown() {
        let error = #expect(throws: RaftError.self) { try SessionOperation(decoding: [6, 1, 2]) }
        #expect(error?.code == .corrupt && error?.message.contains("run the version that wrote it") == true)
    }

    @Test("A session command begins with its request header")
    func request() throws {
        let request = SessionRequest(session: SessionID(5), sequence: 6, lowestUnanswered: 4)
        var bytes: [UInt8] = []
        request.encode(into: &bytes)
        #expect(bytes.count == SessionRequest.headerSize)
        #expect(bytes == [5, 0, 0, 0, 0, 0, 0, 0, 6, 0, 0, 0, 0, 0, 0, 0, 4, 0, 0, 0, 0, 0, 0, 0])
        #expect(try SessionRequest(decoding: (bytes + [1, 2])[...]) == request)
        #expect(throws: RaftError.self) { try SessionRequest(decoding: bytes[..<23]) }
    }

    @Test(
        "A batch with a command too short for its header is refused; others record whether they have sessions"
    )
    func batch() throws {
        let batch = SessionRunTests.batch(
            [(.command, [1]), (.sessionCommand, [UInt8](repeating: 0, count: 24))], from: 1)
        #expect(batch.mayHoldSessions && batch.configurations.isEmpty)
        #expect(try EntryBatch(parsing: Array(batch.bytes)).mayHoldSessions)
        #expect(!SessionRunTests.batch([(.command, [1])], from: 1).mayHoldSessions)
        let short = SessionRunTests.batch([(.sessionCommand, [UInt8](repeating: 0, count: 23))], from: 1)
        #expect(throws: MalformedRecords.self) { try EntryBatch(parsing: Array(short.bytes)) }
    }
}
