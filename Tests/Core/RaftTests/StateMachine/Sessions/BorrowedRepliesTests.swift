import Testing

@testable import Raft

@Suite("The limit on the replies of all sessions")
struct BorrowedRepliesTests {
    private struct Step {
        let kind: EntryKind
        let payload: [UInt8]
        var replyBytes = 0
    }

    /// All replies are parts of it, so the test needs little memory.
    private let bytes = [UInt8](repeating: 0, count: 20 << 20)

    /// Commands of all sizes, with retries, acknowledgements, and sessions that are closed or displaced.
    private func makeLog(_ random: inout RandomSource) -> [Step] {
        var log: [Step] = []
        var clients: [(session: UInt64, next: UInt64, lowest: UInt64)] = []
        while log.count < 600 {
            let choice = random.next() % 40
            guard choice > 0, !clients.isEmpty else {
                let limits = sessionLimits(6, replies: 12, bytes: random.next() % 4 == 0 ? 50_000 : 40 << 20)
                log.append(Step(kind: .session, payload: SessionOperation.register(limits).encoded))
                clients = clients.suffix(6) + [(UInt64(log.count), 1, 1)]
                continue
            }
            let at = Int(random.next() % UInt64(clients.count))
            if random.next() % 4 == 0 {
                clients[at].lowest = min(clients[at].lowest + random.next() % 8, clients[at].next)
            }
            let (session, next, lowest) = clients[at]
            switch choice {
            case 1: log.append(Step(kind: .session, payload: SessionOperation.close(SessionID(session)).encoded))
            case 2, 3:
                let order = SessionOperation.keepAlive(SessionID(session), lowestUnanswered: lowest)
                log.append(Step(kind: .session, payload: order.encoded))
            default:
                let size = [0, 100, 30_000, 3 << 20, 20 << 20][Int(random.next() % 5)]
                let command = SessionRunTests.command(session, next - random.next() % 2, lowest: lowest)
                log.append(Step(kind: .sessionCommand, payload: command, replyBytes: size))
                clients[at].next += 1
            }
        }
        return log
    }

    private func apply(_ log: ArraySlice<Step>, to table: inout SessionTable, limitsSum: Bool = true) throws {
        let first = LogIndex(UInt64(log.startIndex + 1))
        var keys = WriteKeys()
        table.beginRun()
        let run = try SessionRun(
            [SessionRunTests.batch(log.map { ($0.kind, $0.payload) }, from: first)], &table, &keys, isSupported: true)
        for (step, entry) in zip(run.steps, log) {
            guard let request = step.request, case .applied = step.outcome else { continue }
            _ = table.record(
                bytes[..<entry.replyBytes], of: request.sequence, in: request.session, limitsSum: limitsSum)
        }
        table.endRun()
    }

    /// The table without the bytes of its replies.
    private func outline(_ table: SessionTable) -> [String] {
        let rows = table.sessions.sorted { $0.key < $1.key }.map { id, session in
            let records = session.records.map { record in
                if case .kept(let reply) = record.reply { "\(record.sequence): \(reply.count)" } else { "\(record)" }
            }
            return "\(id) from \(session.lowest): \(records)"
        }
        return rows + ["\(table.replyCount) \(table.replyBytes) \(table.borrowedBytes)"]
    }

    @Test("The table stays within the limit, and is the same wherever runs end", arguments: [true, false])
    func anyRuns(limitsSum: Bool) throws {
        var mostBytes = 0
        for seed in UInt64(1)...30 {
            var random = RandomSource(seed: seed)
            let log = makeLog(&random)
            var single = SessionTable()
            var batched = SessionTable()
            var start = 0
            while start < log.count {
                let end = min(start + 1 + Int(random.next() % 100), log.count)
                for at in start..<end {
                    try apply(log[at...at], to: &single, limitsSum: limitsSum)
                    mostBytes = max(mostBytes, single.borrowedBytes)
                }
                try apply(log[start..<end], to: &batched, limitsSum: limitsSum)
                try #require(outline(batched) == outline(single), "seed \(seed), entry \(end)")
                #expect(batched.borrowedBytes == batched.sessions.values.reduce(0) { $0 + $1.borrowedBytes })
                start = end
            }
        }
        #expect((mostBytes <= 40 << 20) == limitsSum)
    }

    @Test("A session that borrows nothing loses nothing, and a state machine with files learns of each dropped reply")
    func ownRoom() throws {
        let register = Step(kind: .session, payload: SessionOperation.register(sessionLimits(bytes: 64 << 20)).encoded)
        let sizes = [64 << 10] + Array(repeating: 20 << 20, count: 4)
        let commands = sizes.enumerated().map { position, size in
            Step(kind: .sessionCommand, payload: SessionRunTests.command(UInt64(position + 1), 1), replyBytes: size)
        }
        let log = Array(repeating: register, count: 5) + commands
        var table = SessionTable()
        try apply(log.dropLast(), to: &table)
        table.keepsChanges = true
        try apply(log.suffix(1), to: &table)
        #expect(table.summaries.map(\.replyBytes) == [64 << 10, 0, 20 << 20, 20 << 20, 20 << 20])
        let dropped = SessionRecord.Key(session: SessionID(2), sequence: 1).bytes
        #expect(table.takeChanges().contains { $0.key == dropped && $0.value?.count == 17 })
    }
}
