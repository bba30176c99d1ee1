import Testing

@testable import Raft

func sessionRequest(_ session: UInt64, _ sequence: UInt64, lowest: UInt64 = 1) -> SessionRequest {
    SessionRequest(session: SessionID(session), sequence: sequence, lowestUnanswered: lowest)
}

func sessionLimits(_ sessions: UInt32 = 10, replies: UInt32 = 10, bytes: UInt32 = 100) -> SessionLimits {
    SessionLimits(sessions: sessions, replies: replies, replyBytes: bytes)
}

@Suite("The session table")
struct SessionTableTests {
    /// A table with one session, registered by entry 1.
    static func table(_ limits: SessionLimits = sessionLimits()) -> SessionTable {
        var table = SessionTable()
        _ = table.register(limits, at: 1)
        return table
    }

    @Test("A command is applied once, and a retry gets the first reply, in any order of commands")
    func once() {
        var table = Self.table()
        for sequence: UInt64 in [3, 1, 2] {
            #expect(table.decide(sessionRequest(1, sequence), at: LogID(LogIndex(sequence + 1), 1)) == .apply)
            #expect(table.record([UInt8(sequence)], of: sequence, in: SessionID(1)) == 0)
        }
        for sequence: UInt64 in [2, 1, 3] {
            #expect(
                table.decide(sessionRequest(1, sequence), at: LogID(9, 2))
                    == .repeated(LogID(LogIndex(sequence + 1), 1), .kept([UInt8(sequence)])))
        }
        #expect(table.replyCount == 3 && table.replyBytes == 3)
    }

    @Test("A session is found while others come and go, and a copy of the table stays as it was")
    func moving() {
        var table = Self.table(sessionLimits(1000, replies: 1000, bytes: 1000))
        for sequence: UInt64 in 1...200 {
            let copy = table
            #expect(table.decide(sessionRequest(1, sequence), at: LogID(LogIndex(2 * sequence), 1)) == .apply)
            _ = table.register(sessionLimits(1000), at: LogIndex(2 * sequence + 1))
            #expect(table.record([1], of: sequence, in: SessionID(1)) == 0)
            if sequence.isMultiple(of: 3) { table.remove(SessionID(2 * sequence - 1)) }
            #expect(copy.summaries[0].replyBytes == sequence - 1 && table.summaries[0].replyBytes == sequence)
        }
        table.remove(SessionID(1))
        #expect(table.decide(sessionRequest(1, 201), at: LogID(500, 1)) == .refuse(.expired))
    }

    @Test("The first reply is kept even if a later one differs")
    func firstReply() {
        var table = Self.table()
        _ = table.decide(sessionRequest(1, 1), at: LogID(2, 1))
        _ = table.record([1], of: 1, in: SessionID(1))
        _ = table.record([2], of: 1, in: SessionID(1))
        #expect(table.decide(sessionRequest(1, 1), at: LogID(3, 1)) == .repeated(LogID(2, 1), .kept([1])))
    }

    @Test("Acknowledged replies are dropped, and commands with those or lower numbers are refused")
    func acknowledged() {
        var table = Self.table()
        for sequence: UInt64 in [1, 3] {
            _ = table.decide(sessionRequest(1, sequence), at: LogID(LogIndex(sequence + 1), 1))
            _ = table.record([9, 9], of: sequence, in: SessionID(1))
        }
        #expect(table.decide(sessionRequest(1, 4, lowest: 3), at: LogID(8, 1)) == .apply)
        #expect(table.replyCount == 2 && table.replyBytes == 2)
        #expect(table.decide(sessionRequest(1, 1), at: LogID(9, 1)) == .refuse(.acknowledged(below: 3)))
        #expect(table.decide(sessionRequest(1, 2), at: LogID(9, 1)) == .refuse(.acknowledged(below: 3)))
        // A late message with a lower acknowledgement has no effect.
        #expect(
            table.decide(sessionRequest(1, 3, lowest: 1), at: LogID(10, 1)) == .repeated(LogID(4, 1), .kept([9, 9])))
        // A client cannot acknowledge a reply and request it as well.
        #expect(table.decide(sessionRequest(1, 5, lowest: 6), at: LogID(11, 1)) == .refuse(.acknowledged(below: 6)))
        #expect(table.decide(sessionRequest(1, 0), at: LogID(12, 1)) == .refuse(.acknowledged(below: 6)))
    }

    @Test("A command of an unknown session is refused and changes nothing")
    func noSession() {
        var table = Self.table()
        let before = table
        #expect(table.decide(sessionRequest(2, 1), at: LogID(5, 1)) == .refuse(.expired))
        let isAlive = table.keepAlive(SessionID(2), lowestUnanswered: 1, at: 6)
        #expect(table == before && !isAlive)
    }

    @Test("At the limit on replies new commands are refused until some replies are acknowledged")
    func full() {
        var table = Self.table(sessionLimits(replies: 2))
        for sequence: UInt64 in 1...2 {
            _ = table.decide(sessionRequest(1, sequence), at: LogID(LogIndex(sequence + 1), 1))
        }
        #expect(table.decide(sessionRequest(1, 3), at: LogID(4, 1)) == .refuse(.full(2)))
        #expect(table.decide(sessionRequest(1, 2), at: LogID(5, 1)) == .repeated(LogID(3, 1), .pending))
        #expect(table.decide(sessionRequest(1, 3, lowest: 2), at: LogID(6, 1)) == .apply)
    }

    @Test(
        "Above the byte limit the replies with the lowest numbers are dropped, but their commands stay known as applied"
    )
    func bytes() {
        var table = Self.table(sessionLimits(bytes: 10))
        for sequence: UInt64 in 1...3 {
            _ = table.decide(sessionRequest(1, sequence), at: LogID(LogIndex(sequence + 1), 1))
            let dropped = table.record(ArraySlice(repeating: 7, count: 4), of: sequence, in: SessionID(1))
            #expect(dropped == (sequence == 3 ? 1 : 0))
        }
        #expect(table.replyBytes == 8 && table.replyCount == 3)
        #expect(table.decide(sessionRequest(1, 1), at: LogID(9, 1)) == .repeated(LogID(2, 1), .dropped))
        _ = table.decide(sessionRequest(1, 4), at: LogID(10, 1))
        // A reply that is larger than the limit is dropped itself, after all others.
        #expect(table.record(ArraySlice(repeating: 7, count: 11), of: 4, in: SessionID(1)) == 3)
        #expect(table.replyBytes == 0)
        #expect(table.decide(sessionRequest(1, 4), at: LogID(11, 1)) == .repeated(LogID(10, 1), .dropped))
    }

    @Test("One session too many ends the session that was silent for longest")
    func room() {
        var table = SessionTable()
        #expect(table.register(sessionLimits(2), at: 1) == [])
        #expect(table.register(sessionLimits(2), at: 2) == [])
        #expect(table.keepAlive(SessionID(1), lowestUnanswered: 1, at: 3) == true)
        #expect(table.register(sessionLimits(2), at: 4) == [SessionID(2)])
        #expect(table.summaries.map(\.id) == [SessionID(1), SessionID(4)])
        // A leader with a lower limit ends as many sessions as necessary.
        #expect(table.register(sessionLimits(1), at: 5) == [SessionID(1), SessionID(4)])
    }

    @Test("A session that speaks between two evictions moves to the end of the line")
    func evictionOrder() {
        var table = SessionTable()
        for index: LogIndex in [1, 2, 3] { _ = table.register(sessionLimits(3), at: index) }
        #expect(table.register(sessionLimits(3), at: 4) == [SessionID(1)])
        #expect(table.keepAlive(SessionID(2), lowestUnanswered: 1, at: 5) == true)
        #expect(table.register(sessionLimits(1), at: 6) == [SessionID(3), SessionID(4), SessionID(2)])
    }

    @Test("A session expires only if no later entry has mentioned it")
    func expiry() {
        var table = Self.table()
        _ = table.decide(sessionRequest(1, 1), at: LogID(5, 1))
        #expect(table.expire(SessionID(1), unheardSince: 4) == false)
        #expect(table.expire(SessionID(1), unheardSince: 5) == true)
        #expect(table.isEmpty && table.replyCount == 0)
        #expect(table.expire(SessionID(1), unheardSince: 9) == false)
        #expect(table.record([1], of: 1, in: SessionID(1)) == 0)
    }

    @Test("Each refusal says whether an earlier attempt may have been applied")
    func errors() {
        let request = sessionRequest(4, 2)
        #expect(SessionRefusal.expired.error(request).code == .sessionExpired)
        #expect(SessionRefusal.expired.error(request).outcome == .unknown)
        #expect(SessionRefusal.acknowledged(below: 3).error(request).code == .replyDropped)
        #expect(SessionRefusal.dropped(LogID(3, 1)).error(request).outcome == .unknown)
        #expect(SessionRefusal.full(2).error(request).code == .overloaded)
        #expect(SessionRefusal.full(2).error(request).outcome == .nothingHappened)
        #expect(SessionRefusal.unsupported.error(request).code == .invalidConfiguration)
    }
}
