import TestSupport
import Testing

@testable import Raft

@Suite("What a process remembers of traps")
struct TrapLedgerTests {
    private let saved = Locked<[UInt8]>(Trap.encode([]))
    private let mailbox = MessageQueue<Message>(loop: ManualLoop())

    private func start(
        build: String = "a", applied: AppliedMarks? = nil, logEnd: LogIndex = 0
    ) throws -> ReplicaTraps {
        let ledger = TrapLedger(
            try Trap.decode(saved.withLock { $0 }), build: build, applied: applied,
            seed: 1
        ) { [saved] traps in
            saved.withLock { $0 = Trap.encode(traps) }
            return true
        }
        let traps = ReplicaTraps(ledger, cluster: "shop/actors-1", node: mailbox)
        traps.open(ApplierStart(logEnd: LogID(term: 1, index: logEnd)))
        return traps
    }

    private func takeNotes() -> [TrapNote] {
        var messages: [Message] = []
        mailbox.takeAll(into: &messages)
        return messages.compactMap {
            if case .client(.propose(let own)) = $0 { TrapNote(own.payload[...]) } else { nil }
        }
    }

    private static let ann: @Sendable () -> TrapSubject = { query("ann") }

    private static func query(_ id: String) -> TrapSubject {
        TrapSubject(.query, key: id, family: "history", text: "query history of \(id)")
    }

    @Test("A trap answers its caller, and is held after a restart, also by another build, until an operator ends that")
    func held() throws {
        let told = Locked<RaftError?>(nil)
        let refuse: @Sendable (RaftError) -> Void = { error in told.withLock { $0 = error } }
        try start().run(Self.ann, refuse: refuse) {
            #expect(TrapScope.noteTrap())
        }
        #expect(told.withLock { $0 }?.message.contains("query history of ann") == true)
        #expect(try start(build: "b").refusal(of: Self.query("ann")) != nil)
        let again = try start()
        #expect(again.refusal(of: Self.query("ann")) != nil && again.refusal(of: Self.query("bob")) == nil)
        let released = again.ledger.release(again.ledger.held.first?.id)
        let trap = try #require(released.first)
        again.learn(trap.subject, number: trap.number, build: "a")
        #expect(try start().refusal(of: Self.query("ann")) == nil)
    }

    @Test("A task that outlives its scope blames nothing")
    func outside() async throws {
        let (go, signal) = AsyncStream.makeStream(of: Void.self)
        let task = try start().run(Self.ann) {
            Task {
                for await _ in go {}
                return TrapScope.noteTrap()
            }
        }
        signal.finish()
        #expect(await !task.value && !TrapScope.noteTrap())
    }

    @Test("Members that trap in a watched query end in turn, and for any other query at once")
    func turns() throws {
        func pauses(among ids: [NodeID], isEverywhere: Bool) throws -> [Duration] {
            let members = try ClusterConfiguration(voters: ids.map { .init(id: $0, address: "a:\($0)") })
            return try ids.map { id in
                let traps = try start()
                var paused = Duration.zero
                traps.takeTurn(as: id, among: members)
                traps.run(Self.ann, isEverywhere: isEverywhere) { _ = TrapScope.noteTrap { paused += $0 } }
                return paused
            }
        }
        #expect(try pauses(among: [2, 5, 9], isEverywhere: true) == [0, 3, 6].map { .seconds($0) })
        #expect(try pauses(among: [1, 2, 3, 4, 5], isEverywhere: true) == [0, 0, 3, 3, 6].map { .seconds($0) })
        #expect(try pauses(among: [2, 5, 9], isEverywhere: false) == [.zero, .zero, .zero])
    }

    @Test("Without marks of earlier runs, every entry that was in the log at the start may have been applied")
    func standing() throws {
        let memory = UnsafeMutableRawPointer.allocate(byteCount: AppliedMarks.byteCount, alignment: 8)
        memory.initializeMemory(as: UInt8.self, repeating: 0, count: AppliedMarks.byteCount)
        let marks = AppliedMarks(memory) { memory.deallocate() }
        func standings(_ traps: ReplicaTraps) -> [Trap.Standing?] {
            [5, 6, 10].map { traps.record(Self.query("a"), at: LogID(term: 1, index: $0)).place?.standing }
        }
        try start(applied: marks).noteApplied(through: 5)
        #expect(standings(try start(applied: marks, logEnd: 9)) == [.perhapsApplied, .neverApplied, .neverApplied])
        #expect(standings(try start(logEnd: 9)) == [.perhapsApplied, .perhapsApplied, .neverApplied])
    }

    @Test("Code that goes on running is named once, and listed until it ends")
    func hang() throws {
        let traps = try start()
        traps.run(Self.ann) {
            let found = (0..<2 * HangWatch.hangCount).flatMap { _ in traps.ledger.hangs.look().map(\.text) }
            #expect(found == ["the program hangs in query history of ann"] && traps.problems == found)
        }
        #expect(traps.problems.isEmpty)
    }

    @Test("Every hang holds its call, but only one that blocks the replica retires it", arguments: [false, true])
    func retirement(blocksReplica: Bool) throws {
        let traps = try start()
        traps.run(Self.ann, blocksReplica: blocksReplica) {
            for _ in 0..<HangWatch.holdCount { _ = traps.ledger.hangs.look() }
            #expect(takeNotes().count == 1)
            for _ in 0..<HangWatch.hangCount { _ = traps.ledger.hangs.look() }
            #expect(traps.problems.count == 1)
            #expect(traps.obstacles.isEmpty == !blocksReplica)
        }
        _ = traps.ledger.hangs.look()
        var messages: [Message] = []
        mailbox.takeAll(into: &messages)
        let changeCount = messages.count { if case .local(.stateRoom) = $0 { true } else { false } }
        #expect(changeCount == (blocksReplica ? 2 : 0))
    }

    @Test("A batch of equal calls hangs only if one of them does")
    func batch() throws {
        final class Batch: BatchProgress {
            let current = Locked(0)
            var position: Int { current.withLock { $0 } }
        }
        let traps = try start()
        let batch = Batch()
        traps.run(Self.ann, progress: batch) {
            for position in 0..<2 * HangWatch.hangCount {
                batch.current.withLock { $0 = position }
                #expect(traps.ledger.hangs.look() == [])
            }
            #expect(takeNotes() == [])
            #expect((0..<HangWatch.hangCount).flatMap { _ in traps.ledger.hangs.look() }.count == 1)
        }
    }

    @Test("The other members refuse a query for as long as it hangs here, and only a restart may end it")
    func hangingQuery() throws {
        let (traps, other) = (try start(), try start())
        traps.run(Self.ann) {
            for _ in 1..<HangWatch.holdCount { _ = traps.ledger.hangs.look() }
            #expect(takeNotes() == [])
            for _ in HangWatch.holdCount...HangWatch.endlessCount {
                #expect(traps.ledger.hangs.endless == nil)
                _ = traps.ledger.hangs.look()
            }
            #expect(traps.ledger.hangs.endless != nil)
        }
        var numbers: [UInt64] = []
        let notes = takeNotes()
        #expect(notes.count > 10 && Set(notes).count == 2)
        for (note, code) in zip(
            [notes[0], notes[notes.count - 1]], [RaftError.Code.unavailable, .invalidConfiguration])
        {
            guard case .hold(let number, let build, let subject) = note else { continue }
            numbers.append(number)
            other.learn(subject, number: number, build: build)
            #expect(other.refusal(of: Self.query("ann"))?.code == code)
        }
        _ = traps.ledger.hangs.look()
        #expect(numbers.count == 2 && takeNotes() == numbers.map { .withdrawal(number: $0) })
        for number in numbers { other.unlearn(number) }
        #expect(other.refusal(of: Self.query("ann")) == nil)
    }

    @Test("The delay of a hang ends without notes, and grows each time that the code has not returned")
    func missedEnd() throws {
        let traps = try start()
        let hangs: [(number: UInt64, TrapSubject.Failure, seconds: Int)] = [
            (1, .hang, 10), (1, .hang, 10), (2, .endlessHang, 120), (3, .endlessHang, 240),
        ]
        for (number, failure, seconds) in hangs {
            for _ in 1...2 {
                traps.learn(Self.query("ann").after(failure), number: number, build: "a")
                for _ in 0..<2 * seconds { traps.ledger.tick() }
                #expect(traps.hasQuarantines)
            }
            traps.ledger.tick()
            #expect(!traps.hasQuarantines)
        }
    }

    @Test("A long batch of short queries is no hang")
    func progress() throws {
        let (traps, position) = (try start(), Locked(0))
        let current: @Sendable () -> TrapSubject = { Self.query("\(position.withLock { $0 })") }
        traps.run(current) {
            for _ in 0..<2 * HangWatch.hangCount {
                position.withLock { $0 += 1 }
                #expect(traps.ledger.hangs.look() == [])
            }
        }
        #expect(takeNotes() == [])
    }

    @Test("A query that exhausts the memory is held")
    func memory() throws {
        try start().run(Self.ann) { #expect(TrapScope.noteTrap(lacksMemory: true)) }
        #expect(try start().refusal(of: Self.query("ann"))?.message.contains("has run out of memory") == true)
    }

    @Test("A changed or cut list is refused, and a cut note is none")
    func damage() throws {
        try start().record(Self.query("ann"), at: LogID(term: 1, index: 4))
        let bytes = saved.withLock { $0 }
        for at in bytes.indices {
            var changed = bytes
            changed[at] ^= 1
            #expect((try? Trap.decode(changed)) == nil && (try? Trap.decode(Array(bytes[..<at]))) == nil)
        }
        let note = TrapNote.hold(number: 1, build: "a", Self.query("ann"))
        #expect(TrapNote(note.encoded[...]) == note)
        #expect(note.encoded.indices.allSatisfy { TrapNote(note.encoded[..<$0]) == nil })
    }
}
