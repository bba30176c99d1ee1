import TestSupport
import Testing

@testable import RaftApplication

/// A timer that counts how often it is coded. Equal ones can have different bytes.
private struct Bell: Codable, Hashable {
    struct Calls: Equatable {
        var encodings = 0
        var decodings = 0
    }

    @TaskLocal static var calls: Locked<Calls>?
    @TaskLocal static var isUnreadable = false
    let name: String

    init(_ name: String) { self.name = name }

    init(from decoder: any Decoder) throws {
        Self.calls?.withLock { $0.decodings += 1 }
        guard !Self.isUnreadable else { throw Unexpected("unlucky") }
        name = try String(from: decoder)
    }

    func encode(to encoder: any Encoder) throws {
        Self.calls?.withLock { $0.encodings += 1 }
        try name.encode(to: encoder)
    }

    static func count(in body: () throws -> Void) rethrows -> Calls {
        let own = Locked(Calls())
        try $calls.withValue(own, operation: body)
        return own.withLock { $0 }
    }
}

private struct Sleeper: ReplicatedActor {
    static let kind = "sleeper"
    static let messages: [any ActorMessage<Self>.Type] = [Wind.self]
    var ringCount = 0

    mutating func fire(_ bell: Bell, in context: inout Context) { ringCount += 1 }

    struct Wind: ActorMessage {
        static let name = "wind"
        var bell = "caf\u{E9}"
        var seconds = 60

        /// Returns whether it was set before.
        func apply(to sleeper: inout Sleeper, in context: inout Sleeper.Context) -> Bool {
            defer { context.setTimer(Bell(bell), after: .seconds(seconds)) }
            return context.dueTime(of: Bell(bell)) != nil
        }
    }
}

private enum Dormitory: ActorService {
    static let actors: [any ReplicatedActor.Type] = [Sleeper.self]
    static func allows(_ call: ActorCall) -> Bool { true }
}

@Suite("The table of timers")
struct TimerTableTests {
    private typealias Table = TimerTable<Int>
    private typealias Replica = LoneReplica<ActorGroup<Dormitory>>

    private func table(_ records: [Table.Record] = []) -> Table {
        var table = Table { UInt64($0 / 3) }
        table.add(records)
        return table
    }

    private func bytes(of table: Table) throws -> [UInt8] { try table.queue.encoded(as: Int.self).reduce([], +) }
    private func digest(of table: Table) throws -> UInt64 { try table.queue.digest(of: Int.self) { _ in } }

    private func replica(timerCount: Int, version: ClusterVersion = .newest) throws -> Replica {
        var replica = Replica(ActorGroup(), version: version)
        for number in 0..<timerCount { try replica.apply(.init(Sleeper.Wind(), to: "\(number)")) }
        return replica
    }

    private func compare(_ actual: Table, with model: [Table.Record]) throws {
        let fresh = table(model)
        try #require(actual.records.map(\.timer) == model.map(\.timer) && actual.count == model.count)
        #expect(actual.heldRecords.map(\.timer) == model.filter(\.isHeld).map(\.timer))
        #expect(actual.heldCount == model.count(where: \.isHeld))
        #expect(try digest(of: actual) == digest(of: fresh))
        #expect(try bytes(of: actual) == bytes(of: fresh))
        #expect(actual.queue.scheduleDigest == fresh.queue.scheduleDigest)
        #expect(actual.queue.sample(limit: 9).map(\.owner) == fresh.queue.sample(limit: 9).map(\.owner))
        #expect(actual.queue.pages.count <= 1 + model.count / 32)
    }

    @Test("It agrees with a sorted list while it grows and shrinks, through copies and restores", arguments: 1...2)
    func model(seed: Int) throws {
        var random = RandomSource(seed: UInt64(seed))
        var actual = table()
        var model: [Table.Record] = []
        for round in 0..<12 {
            let copy = actual
            let modelOfCopy = model
            for _ in 0..<200 {
                let timer = Int.random(in: 0..<600, using: &random)
                let position = model.firstIndex { $0.timer == timer }
                try #require(actual.dueTime(of: timer)?.nanoseconds == position.map { model[$0].due })
                switch Int.random(in: 0..<(round < 6 ? 30 : 4), using: &random) {
                case 0:
                    let first = model.first?.isHeld == false ? model.removeFirst().timer : nil
                    let taken = actual.takeDue(at: LeaderTime(nanoseconds: 50), setBefore: actual.mark)?.timer
                    try #require(taken == first)
                case 1...3:
                    actual.cancel(timer)
                    if let position { model.remove(at: position) }
                case let choice:
                    let due = choice == 4 ? LeaderTime.held.nanoseconds : .random(in: 0..<50, using: &random)
                    actual.set(timer, at: LeaderTime(nanoseconds: due))
                    if let position { model.remove(at: position) }
                    model.insert(
                        .init(timer: timer, due: due), at: firstOffset(below: model.count) { model[$0].due > due })
                }
            }
            #expect(modelOfCopy.allSatisfy { copy.dueTime(of: $0.timer)?.nanoseconds == $0.due })
            #expect(copy.records.map(\.timer) == modelOfCopy.map(\.timer))
            try compare(actual, with: model)
            guard Bool.random(using: &random) else { continue }
            let saved = try TimerQueue(decoding: bytes(of: actual)[...])
            actual = table()
            try actual.restore(saved, isOfThisProgram: round % 3 > 0)
        }
    }

    @Test("The digest tells values, times and the order of timers with one time, but not the order of setting others")
    func digests() throws {
        func digest(_ dues: KeyValuePairs<Int, Int64>) throws -> UInt64 {
            try self.digest(of: table(dues.map { .init(timer: $0.key, due: $0.value) }))
        }
        #expect(try digest([1: 5, 2: 6]) == digest([2: 6, 1: 5]))
        let different = try [
            digest([1: 5, 2: 5]), digest([2: 5, 1: 5]), digest([1: 5, 2: 6]), digest([1: 5, 0: 5]),
        ]
        #expect(Set(different).count == 4)
    }

    @Test("Snapshots, digests and starts code only the timers that have changed")
    func unchanged() throws {
        var replica = try replica(timerCount: 300)
        let saved = try replica.snapshot()
        let digest = try replica.digest()
        let idle = try Bell.count {
            #expect(try replica.snapshot() == saved)
            try replica.restore(saved)
            #expect(try replica.digest() == digest)
            #expect(try replica.snapshot() == saved)
        }
        #expect(idle == Bell.Calls())
        let busy = try Bell.count {
            try replica.apply(.init(Sleeper.Wind(seconds: 90), to: "7"))
            #expect(try replica.digest() != digest)
            _ = try replica.snapshot()
        }
        #expect(busy.encodings < 5 && busy.decodings < 5)
        #expect(Bell.count { _ = StateFingerprint.of(replica.machine) }.decodings <= 64)
        #expect(try Bell.count { try replica.restore(saved, isOfThisProgram: false) }.decodings == 300)
        #expect(try replica.digest() == digest)
    }

    @Test("A restored timer is moved by an equal one with other bytes, and the others fire")
    func equalTimers() throws {
        var replica = try replica(timerCount: 2)
        try replica.restore(replica.snapshot())
        let output = try replica.apply(.init(Sleeper.Wind(bell: "cafe\u{301}", seconds: 90), to: "0"))
        #expect(try output.reply(to: Sleeper.Wind.self))
        replica.time += .seconds(60)
        try replica.upkeep()
        #expect(["0", "1"].map { replica.machine.application[Sleeper.self, $0]?.ringCount } == [0, 1])
    }

    @Test("Replicas agree after the rise from cluster version 4, also one that has restored a snapshot")
    func rise() throws {
        var running = try replica(timerCount: 70, version: .four)
        var restored = running
        let saved = try running.snapshot()
        try restored.restore(saved)
        running.machine.context.clusterVersion = .five
        restored.machine.context.clusterVersion = .five
        #expect(try running.digest() == restored.digest())
        #expect(StateFingerprint.of(running.machine) == StateFingerprint.of(restored.machine))
    }

    @Test("A timer that cannot be read back fails the snapshot, or stops the replica that needs it")
    func unreadable() throws {
        var replica = try replica(timerCount: 1)
        #expect(throws: RaftError.self) { try Bell.$isUnreadable.withValue(true) { try replica.snapshot() } }
        try replica.restore(replica.snapshot())
        _ = try Bell.$isUnreadable.withValue(true) { try replica.apply(.init(Sleeper.Wind(), to: "0")) }
        #expect(throws: RaftError.self) { try replica.machine.context.timers.checkFault() }
    }

    @Test("Saved timers that are cut short or out of order are refused")
    func damage() throws {
        let early = try bytes(of: table([.init(timer: 1, due: 1)]))
        let late = try bytes(of: table([.init(timer: 2, due: 2)]))
        for variant in (1..<early.count).map({ early[..<$0] }) + [(late + early)[...]] {
            #expect(throws: RaftError.self) { try TimerQueue(decoding: variant) }
        }
    }
}
