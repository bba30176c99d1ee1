import Testing

@testable import Raft

@Suite("The room for replies that sessions share")
struct SharedReplyBudgetTests {
    private var settings = Configuration(id: 1)
    private var budget: SharedReplyBudget

    init() {
        settings.maximumSessionReplyBytes = 100
        settings.maximumSharedReplyBytes = 6400
        budget = SharedReplyBudget(settings)
    }

    /// The sessions have the ids 1, 2 and so on, and were last active in this order.
    private mutating func endings(_ sizes: [Int], second: Int, term: Term = 1, after index: UInt64 = 0)
        -> [SessionOperation]
    {
        let sessions = zip(UInt64(1)..., sizes).map { id, size in
            SessionSummary(
                id: SessionID(id), lastActive: LogIndex(index + id), lowestUnanswered: 1, replyCount: 1,
                replyBytes: size)
        }
        return budget.endings(among: sessions, in: term, now: Instant.zero + .seconds(second))
    }

    @Test("A large reply displaces no other, also after a snapshot")
    func neighbours() throws {
        var table = SessionTable()
        _ = table.register(SessionLimits(settings), at: 1)
        var numbers = SessionNumbers(SessionID(1))
        let replies = [3, 5000, 90, 90].map { [UInt8](repeating: 7, count: $0) }
        let requests = replies.map { _ in numbers.next() }
        let entry = LogID(term: 1, index: 2)
        for (request, reply) in zip(requests, replies) {
            #expect(!table.remembers(request))
            _ = table.decide(request, at: entry)
            _ = table.record(reply[...], of: request.sequence, in: request.session)
        }
        table = try SessionTable(decoding: table.encoded)
        for (request, reply) in zip(requests, replies) {
            #expect(table.remembers(request))
            #expect(table.decide(request, at: LogID(term: 2, index: 9)) == .repeated(entry, .kept(reply[...])))
        }
    }

    @Test("Above the budget the least recent borrowers end, and no session that keeps only its own")
    mutating func full() {
        #expect(endings([100, 3300, 3300], second: 0) == [])
        #expect(endings([100, 3300, 3300, 101], second: 1) == [.close(SessionID(2))])
    }

    @Test("Silent borrowers end until little is borrowed")
    mutating func silent() {
        for second in [0, 29] { #expect(endings([100, 1000, 200], second: second) == []) }
        #expect(endings([100, 1000, 200], second: 30) == [.expire(SessionID(2), unheardSince: 2)])
    }

    @Test("Neither a caller that repeats its command nor one that has waited for a leader is silent")
    mutating func waiting() {
        #expect(endings([1000], second: 0) == [])
        #expect(endings([1000], second: 100, term: 2) == [])
        #expect(endings([1000], second: 200, term: 2, after: 5) == [])
    }
}
