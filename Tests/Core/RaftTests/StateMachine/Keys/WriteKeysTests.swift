import Testing

@testable import Raft

/// Replies with the index of each entry, and stores the rows of sessions and keys.
private struct Ledger: StateMachine {
    struct Command: ReplicatedCommand, Codable { var tags: Set<Int> = [] }
    static let sessions = SessionSupport.kept
    let lastApplied: LogID? = nil
    var applied: [Int] = []
    var rows: [[UInt8]: [UInt8]] = [:]

    mutating func apply(_ command: Command, at id: LogID) -> Int {
        applied.append(Int(id.index.rawValue))
        return Int(id.index.rawValue)
    }

    mutating func apply(
        _ batch: CommandBatch<Command>, into outputs: inout [Int], keeping changes: ([Int]) -> [SessionRecord]
    ) throws {
        try apply(batch, into: &outputs)
        for row in changes(outputs) { rows[row.key] = row.value }
    }

    func keptSessions() -> [SessionRecord] {
        rows.sorted { $0.key.lexicographicallyPrecedes($1.key) }.map { SessionRecord(key: $0.key, value: $0.value) }
    }
}

/// A replica whose first entry has registered session 1.
private struct Replica {
    var machine = Ledger()
    var sessions = Self.makeSessions()
    var sealParts: [SealPart] = []
    private var next: LogIndex = 1

    init() throws {
        let limits = SessionLimits(sessions: 1, replies: 1000, replyBytes: 100_000)
        try apply([SessionOperation.register(limits).encoded], kind: .session)
    }

    private static func makeSessions() -> AppliedSessions<Ledger> {
        AppliedSessions(Configuration(id: 1), published: PublishedSessions(), failedCommand: FailedCommand())
    }

    mutating func restart() throws {
        sessions = Self.makeSessions()
        try sessions.load(from: &machine)
    }

    @discardableResult
    mutating func apply(_ payloads: [[UInt8]], kind: EntryKind = .sessionCommand, version: ClusterVersion = .newest)
        throws -> [SessionRun.Outcome]
    {
        var builder = EntryBatch.Builder(first: next, term: 1)
        for payload in payloads { next = builder.append(kind, payload).next }
        let batch = builder.finish()
        var outputs: [Int] = []
        let run = try sessions.apply(
            [try #require(batch)], to: &machine, into: &outputs, applicationVersion: 0, clusterVersion: version,
            hasCallers: true)
        sealParts += sessions.replyHashes
        return run.steps.map(\.outcome)
    }
}

/// The payload of a write whose key lives for 10 s.
private func write(
    _ key: String, number: UInt64, at seconds: Int? = 1, of caller: String? = nil, tags: Set<Int> = [],
    mayBeNew: Bool = true
) throws -> [UInt8] {
    let command = Ledger.Command(tags: tags)
    var header = try KeyHeader(key, of: caller, for: command)
    header.time = seconds.map { LeaderTime(sinceEpoch: .seconds($0)) }
    header.lifetimeSeconds = 10
    header.mayBeNew = mayBeNew
    var bytes: [UInt8] = []
    header.encode(into: &bytes)
    SessionRequest(session: SessionID(1), sequence: number, lowestUnanswered: 1).encode(into: &bytes)
    command.encode(into: &bytes)
    return bytes
}

private func repetition(of index: Int) -> SessionRun.Outcome {
    var reply: [UInt8] = []
    index.encode(into: &reply)
    return .repeated(LogID(term: 1, index: LogIndex(UInt64(index))), .kept(reply[...]), output: nil)
}

@Suite("The idempotency keys of writes")
struct WriteKeysTests {
    @Test("A repetition gets the first entry and its reply, in the same run and in a later one")
    func repeated() throws {
        var replica = try Replica()
        let first = try replica.apply([write("a", number: 1), write("a", number: 2)])
        #expect(first == [.applied(output: 0), .repeated(LogID(term: 1, index: 2), .pending, output: 0)])
        #expect(try replica.apply([write("a", number: 3)]) == [repetition(of: 2)])
        #expect(replica.machine.applied == [2])
    }

    @Test("A key belongs to one caller and one command")
    func owners() throws {
        var replica = try Replica()
        try replica.apply([write("bc", number: 1, of: "a"), write("c", number: 2, of: "ab"), write("c", number: 3)])
        #expect(try replica.apply([write("c", number: 4, tags: [1])]) == [.refused(.keyReused)])
        #expect(replica.machine.applied == [2, 3, 4])
    }

    @Test("A key lives until an entry has the time of its expiry, and a repetition does not prolong it")
    func lifetime() throws {
        var replica = try Replica()
        try replica.apply([write("a", number: 1, at: 1)])
        #expect(try replica.apply([write("a", number: 2, at: 10)]) == [repetition(of: 2)])
        #expect(try replica.apply([write("a", number: 3, at: 11)]) == [.applied(output: 0)])
        #expect(replica.sessions.keys.count == 1)
    }

    @Test("A member without memory gets new keys refused, and known ones answered")
    func full() throws {
        var replica = try Replica()
        try replica.apply([write("a", number: 1)])
        let outcomes = try replica.apply([
            write("b", number: 2, mayBeNew: false), write("a", number: 3, mayBeNew: false),
            write("b", number: 4, at: 11),
        ])
        #expect(outcomes == [.refused(.keysFull(1)), repetition(of: 2), .applied(output: 0)])
    }

    @Test("The session answers a retry whose key has expired, even if there is no room for the key")
    func retryAfterExpiry() throws {
        var replica = try Replica()
        try replica.apply([write("a", number: 1), write("b", number: 2, at: 20)])
        let outcomes = try replica.apply([
            write("a", number: 1, at: 21), write("a", number: 1, at: 21, mayBeNew: false),
        ])
        #expect(outcomes == [repetition(of: 2), repetition(of: 2)])
    }

    @Test("An entry without a time is refused, and so is any key below cluster version 8")
    func refused() throws {
        var replica = try Replica()
        #expect(try replica.apply([write("a", number: 1, at: nil)]) == [.refused(.keyWithoutTime)])
        #expect(try replica.apply([write("a", number: 1)], version: .lowest) == [.refused(.expired)])
        #expect(replica.machine.applied.isEmpty && replica.sessions.keys.count == 0)
    }

    @Test("No session that a client names is read as a key")
    func markAsSession() {
        var bytes: [UInt8] = []
        SessionRequest(session: SessionID(KeyHeader.mark), sequence: 1, lowestUnanswered: 1).encode(into: &bytes)
        bytes += [UInt8](repeating: 1, count: 100)
        #expect(EntryKind.sessionCommand.command(in: bytes[...]).count == 100)
    }

    @Test(
        "Keys, rows and seals depend neither on where runs end nor on restarts",
        arguments: 1...20 as ClosedRange<UInt64>)
    func cuts(seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        let log = try (1...150).map { number in
            try write(
                "k\(random.next() % 12)", number: UInt64(number), at: number / 3 + 1 + Int(random.next() % 4),
                tags: random.next() % 8 == 0 ? [1] : [], mayBeNew: random.next() % 4 > 0)
        }
        var whole = try Replica()
        try whole.apply(log)
        var pieces = try Replica()
        var rest = log[...]
        while !rest.isEmpty {
            let count = Int(random.next() % 5) + 1
            try pieces.apply(Array(rest.prefix(count)))
            rest = rest.dropFirst(count)
            if count == 1 { try pieces.restart() }
        }
        #expect((13..<150).contains(whole.machine.applied.count) && whole.machine.applied == pieces.machine.applied)
        #expect(whole.machine.rows == pieces.machine.rows && whole.sealParts == pieces.sealParts)
        #expect(whole.sessions.table.records + whole.sessions.keys.rows == pieces.machine.keptSessions())
    }

    @Test("A replica that has lost a key differs in its seal, even if it gives the same reply")
    func sealed() throws {
        var (intact, damaged) = (try Replica(), try Replica())
        try intact.apply([write("a", number: 1)])
        try damaged.apply([write("a", number: 1)])
        damaged.sessions.restore(damaged.sessions.table, WriteKeys(), through: 2, isStart: true)
        #expect(try intact.apply([write("b", number: 2)]) == damaged.apply([write("b", number: 2)]))
        #expect(intact.sealParts != damaged.sealParts)
    }

    @Test("The front of a snapshot has the keys, and one that is cut short is refused")
    func front() throws {
        var replica = try Replica()
        try replica.apply([write("a", number: 1), write("b", number: 2)])
        let bytes = SnapshotFront(sessions: replica.sessions.table, keys: replica.sessions.keys.encoded).encoded
        let front = try SnapshotFront(decoding: bytes)
        #expect(try WriteKeys(decoding: front.keys).rows == replica.sessions.keys.rows)
        #expect(front.sessions == replica.sessions.table && front.encoded == bytes)
        for count in 1..<bytes.count - front.sessions.encoded.count {
            #expect(throws: RaftError.self) { try SnapshotFront(decoding: Array(bytes[..<count])) }
        }
    }

    @Test("A lifetime is rounded up, so that no key is forgotten early")
    func roundedLifetime() throws {
        var header = try KeyHeader("a", of: nil, for: Ledger.Command())
        header.setLifetime(.milliseconds(1500))
        #expect(header.lifetimeSeconds == 2)
    }
}
