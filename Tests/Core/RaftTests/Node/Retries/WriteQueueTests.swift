import Testing

@testable import Raft

@Suite("The queue of a node's writes")
struct WriteQueueTests {
    private static let lost = RaftError(.outcomeUnknown, "the link closed", outcome: .unknown)
    private static let refused = RaftError(.notLeader, "no leader")
    private static let expired = RaftError(.sessionExpired, "expired", outcome: .unknown)

    /// Returns a queue with one session, and its writes.
    private func queue(
        of count: Int, bytes: Int = 1, _ configure: (inout Configuration) -> Void = { _ in }
    ) -> (WriteQueue, [QueuedWrite]) {
        var settings = Configuration(id: 1)
        configure(&settings)
        var queue = WriteQueue(settings, seed: 1)
        queue.noteRegistration(of: SessionID(7), now: .zero)
        let writes = (0..<count).map { _ in
            let command = EncodedCommand(Array(repeating: 0, count: bytes), requiredVersion: 0, session: nil)
            return QueuedWrite(command, deadline: .zero)
        }
        for write in writes { queue.add(write) }
        return (queue, writes)
    }

    @Test("A burst fills its session, asks once for all others that it needs, and waits")
    func burst() {
        var (queue, _) = queue(of: 300)
        let first = queue.takeReady(inSessions: true, now: .zero)
        #expect(first.writes.count == ClientSession.capacity && first.registrationCount == 4)
        let second = queue.takeReady(inSessions: true, now: .zero)
        #expect(second.writes.isEmpty && second.registrationCount == 0)
        queue.noteRegistration(of: SessionID(9), now: .zero)
        #expect(
            queue.takeReady(inSessions: true, now: .zero).writes.allSatisfy {
                $0.command.session?.session == SessionID(9)
            })
    }

    @Test("A write whose term has ended says that nothing has happened only if no attempt is in doubt")
    func endedTerm() {
        var (queue, writes) = queue(of: 2)
        let ended = RaftError(.leaderChanged, "another term")
        _ = queue.takeReady(inSessions: true, now: .zero)
        #expect(queue.note(ended, of: writes[0], isTemporary: false)?.code == .leaderChanged)
        #expect(queue.note(Self.lost, of: writes[1], isTemporary: true) == nil)
        _ = queue.takeReady(inSessions: true, now: .zero)
        #expect(queue.note(ended, of: writes[1], isTemporary: false)?.code == .outcomeUnknown)
    }

    @Test("A command that is overtaken by many others still has room in its session")
    func overtaken() throws {
        var (queue, writes) = queue(of: 1000)
        var table = SessionTable()
        _ = table.register(SessionLimits(Configuration(id: 1)), at: 7)
        var ready = queue.takeReady(inSessions: true, now: .zero).writes.dropFirst()
        while !ready.isEmpty {
            for write in ready {
                #expect(table.decide(try #require(write.command.session), at: LogID(term: 1, index: 8)) == .apply)
                queue.noteSuccess(of: write, replyBytes: 0, now: .zero)
            }
            ready = queue.takeReady(inSessions: true, now: .zero).writes[...]
        }
        #expect(table.decide(try #require(writes[0].command.session), at: LogID(term: 1, index: 9)) == .apply)
    }

    @Test("Only as many commands and bytes are open as the node can forward, but always one")
    func limits() {
        var (few, _) = queue(of: 10) { $0.maximumForwardedCalls = 3 }
        #expect(few.takeReady(inSessions: true, now: .zero).writes.count == 3)
        var (large, writes) = queue(of: 3, bytes: 2000) { $0.maximumForwardedBytes = 1000 }
        #expect(large.takeReady(inSessions: true, now: .zero).writes.count == 1)
        large.noteSuccess(of: writes[0], replyBytes: 0, now: .zero)
        #expect(large.takeReady(inSessions: true, now: .zero).writes.first === writes[1])
    }

    @Test("After large replies, fewer commands are open")
    func largeReplies() {
        var (queue, _) = queue(of: 200)
        for write in queue.takeReady(inSessions: true, now: .zero).writes {
            queue.noteSuccess(of: write, replyBytes: WriteQueue.maximumReplyBytes / 10, now: .zero)
        }
        #expect(queue.takeReady(inSessions: true, now: .zero).writes.count == 10)
    }

    @Test("A command whose outcome is unknown is sent again with its number, and its caller's error says so")
    func sameNumber() {
        var (queue, writes) = queue(of: 1)
        let request = queue.takeReady(inSessions: true, now: .zero).writes[0].command.session
        #expect(queue.note(Self.lost, of: writes[0], isTemporary: true) == nil)
        #expect(queue.takeReady(inSessions: true, now: .zero).writes.map(\.command.session) == [request])
        #expect(queue.note(Self.refused, of: writes[0], isTemporary: true) == nil)
        let error = writes[0].finalError(RaftError(.deadlineExceeded, "too late"))
        #expect(error.outcome == .unknown && error.message == "too late; the last obstacle: no leader")
    }

    @Test("After its session has expired, a command gets a new one only if it cannot have been applied")
    func expiry() {
        var (queue, writes) = queue(of: 2)
        _ = queue.takeReady(inSessions: true, now: .zero)
        _ = queue.note(Self.lost, of: writes[0], isTemporary: true)
        _ = queue.takeReady(inSessions: true, now: .zero)
        #expect(queue.note(Self.expired, of: writes[0], isTemporary: false)?.code == .sessionExpired)
        #expect(queue.note(Self.expired, of: writes[1], isTemporary: false) == nil)
        #expect(writes[1].finalError(Self.refused).outcome == .nothingHappened)
        #expect(queue.takeReady(inSessions: true, now: .zero).registrationCount == 1)
        queue.noteRegistration(of: SessionID(9), now: .zero)
        #expect(queue.takeReady(inSessions: true, now: .zero).writes.map(\.command.session?.session) == [SessionID(9)])
    }

    @Test(
        "A session gets no commands after half of the silence for which the cluster keeps it",
        arguments: [(replyBytes: 8, seconds: 1800), (replyBytes: 100_000, seconds: 15)])
    func idleSession(replyBytes: Int, seconds: Int) {
        for isLate in [false, true] {
            var (queue, writes) = queue(of: 2) { $0.maximumForwardedCalls = 1 }
            _ = queue.takeReady(inSessions: true, now: .zero)
            let answeredAt = Instant.zero + .seconds(100)
            queue.noteSuccess(of: writes[0], replyBytes: replyBytes, now: answeredAt)
            let next = queue.takeReady(inSessions: true, now: answeredAt + .seconds(seconds + (isLate ? 1 : 0)))
            #expect((next.registrationCount == 1) == isLate && next.writes.isEmpty == isLate)
        }
    }

    @Test("Without a session, only a command that had no effect is sent again")
    func withoutSession() {
        var (queue, writes) = queue(of: 2)
        #expect(queue.takeReady(inSessions: false, now: .zero).writes.allSatisfy { $0.command.session == nil })
        #expect(queue.note(Self.lost, of: writes[0], isTemporary: true) == Self.lost)
        #expect(queue.note(Self.refused, of: writes[1], isTemporary: true) == nil)
        #expect(queue.takeReady(inSessions: false, now: .zero).writes.first === writes[1])
    }

    @Test("A caller that gives up frees its place, and its command is not sent")
    func givenUp() {
        var (queue, writes) = queue(of: 3) { $0.maximumForwardedCalls = 1 }
        _ = queue.takeReady(inSessions: true, now: .zero)
        _ = queue.note(Self.refused, of: writes[0], isTemporary: true)
        for write in writes[..<2] { write.fail(Self.refused) }
        #expect(queue.takeReady(inSessions: true, now: .zero).writes.first === writes[2])
    }

    @Test("A small write passes the large ones that wait, and those still get their turn")
    func sizes() {
        var (queue, large) = queue(of: 20, bytes: 1 << 20)
        #expect(queue.takeReady(inSessions: false, now: .zero).writes.count == 5)
        let small = (0..<400).map { _ in
            QueuedWrite(
                EncodedCommand(Array(repeating: 0, count: 16_000), requiredVersion: 0, session: nil), deadline: .zero)
        }
        for write in small { queue.add(write) }
        #expect(queue.takeReady(inSessions: false, now: .zero).writes.first === small[0])
        for write in large[..<5] { queue.noteSuccess(of: write, replyBytes: 0, now: .zero) }
        #expect(queue.takeReady(inSessions: false, now: .zero).writes.contains { $0 === large[5] })
    }

    @Test("A write that has ended holds no bytes, and its error names what the queue waits for")
    func endedWrite() {
        var (queue, writes) = queue(of: 2, bytes: 1000)
        queue.wait(because: Self.refused, now: .zero)
        let error = queue.end(writes[1], with: RaftError(.deadlineExceeded, "too late"))
        #expect(error.message == "too late; the last obstacle: no leader" && error.outcome == .nothingHappened)
        #expect(writes[1].command.bytes.isEmpty && writes[0].lastRefusal == nil)
    }

    @Test("The pause doubles while refusals go on, and is short again after a quiet time")
    func pause() {
        var (pause, now) = (RetryPause(), Instant.zero)
        var lengths: [Duration] = []
        for _ in 0..<8 {
            let length = pause.begin(now: now) ?? .zero
            #expect(pause.begin(now: now) == nil)
            lengths.append(length)
            now = now + length
            pause.end(now: now)
        }
        #expect(lengths == [1, 2, 4, 8, 16, 32, 50, 50].map { .milliseconds($0) })
        #expect(pause.begin(now: now + .seconds(1)) == RetryPause.shortest)
    }
}
