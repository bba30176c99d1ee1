import Testing

@testable import Raft

@Suite("Sessions with owners")
struct SessionOwnerTests {
    private var table = SessionTable()
    private var index: UInt64 = 0

    /// Returns the sessions that end.
    private mutating func register(_ name: String?, limit: UInt32 = .max) -> [UInt64] {
        index += 1
        let owner = name.map { SessionOwner($0, maximumCount: limit) }
        return table.register(SessionLimits(sessions: 6, replies: 4, replyBytes: 99, owner: owner), at: LogIndex(index))
            .map(\.rawValue)
    }

    @Test("A user at its limit loses its own longest silent sessions")
    mutating func ownLimit() {
        for name in ["b", "a", "a", "a"] { #expect(register(name, limit: 3) == []) }
        index += 1
        _ = table.keepAlive(SessionID(2), lowestUnanswered: 1, at: LogIndex(index))
        #expect(register("a", limit: 3) == [3])
        #expect(register("a", limit: 1) == [4, 2, 6])
        #expect(table.owners == [SessionID(1): "b", SessionID(7): "a"])
    }

    @Test("A user who fills the table displaces sessions without an owner, and then only its own")
    mutating func fullTable() throws {
        for name in ["b", "b", nil, "a", "a", "a"] { #expect(register(name) == []) }
        table = try SessionTable(decoding: table.encoded)
        for ended in 3...20 as ClosedRange<UInt64> { #expect(register("a") == [ended]) }
        #expect(register("b") == [21])
        #expect(register("b") == [1], "b has as many as a")
    }
}
