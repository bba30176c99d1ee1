import TestSupport
import Testing

@testable import RaftApplication
@testable import RaftSimulation

private struct Gauge: ReplicatedActor {
    static let kind = "gauge"
    static let messages: [any ActorMessage<Self>.Type] = [Raise.self]
    @TaskLocal static var decodingCount: Locked<Int>?
    var percent = 0

    init() {}
    init(from decoder: any Decoder) throws {
        percent = try decoder.container(keyedBy: CodingKeys.self).decode(Int.self, forKey: .percent)
        Self.decodingCount?.withLock { $0 += 1 }
        guard percent <= 100 else { throw Unexpected("too high") }
    }

    struct Raise: ActorMessage {
        static let name = "raise"
        var count: Int
        func apply(to gauge: inout Gauge) { gauge.percent += count }
    }
}

private enum Gauges: ActorService {
    static let actors: [any ReplicatedActor.Type] = [Gauge.self]
    static func allows(_ call: ActorCall) -> Bool { true }
}

/// Writes text, and expects keys.
struct Unreadable: Codable {
    var number = 0
    func encode(to encoder: any Encoder) throws { try "text".encode(to: encoder) }
}

private struct UnreadableTotal: StateMachine, Codable {
    var total = Unreadable()
    func apply(_ command: Reminders.Command, at id: LogID) {}
}

@Suite("States that cannot be saved")
struct UnsavedStateTests {
    @Test("TestCluster names the actor at the message that makes such a state")
    func actor() throws {
        let cluster = try TestCluster(Gauges.self)
        try cluster.send(Gauge.Raise(count: 100), to: "ann")
        let error = #expect(throws: RaftError.self) { try cluster.send(Gauge.Raise(count: 101), to: "bob") }
        #expect(error?.code == .snapshotFailed && error?.message.contains("gauge \"bob\"") == true)
    }

    @Test(
        "A snapshot reads back each state that has changed since the last one, and no other", arguments: [false, true])
    func changedStates(whileShared: Bool) throws {
        var (group, context) = (ActorGroup<Gauges>(), ActorGroup<Gauges>.Context())
        func raise(_ id: Int, by count: Int) throws {
            let copy = whileShared ? group : nil
            _ = try group.apply(.init(Gauge.Raise(count: count), to: "\(id)"), in: &context)
            withExtendedLifetime(copy) {}
        }
        func snapshot() throws -> (bytes: [UInt8], decodingCount: Int) {
            let count = Locked(0)
            var bytes: [UInt8] = []
            try Gauge.$decodingCount.withValue(count) { try group.snapshot().write { bytes += $0 } }
            return (bytes, count.withLock { $0 })
        }
        for id in 0..<300 { try raise(id, by: 1) }
        let first = try snapshot()
        #expect(first.decodingCount == 300)
        #expect(try snapshot() == (first.bytes, 0))
        try raise(7, by: 0)
        #expect(try snapshot() == (first.bytes, 1))
        try raise(7, by: 100)
        for _ in 1...2 {
            let error = #expect(throws: RaftError.self) { try snapshot() }
            #expect(error?.message.contains("gauge \"7\"") == true)
        }
    }

    @Test("TestCluster names the property of an initial state")
    func initial() {
        let error = #expect(throws: RaftError.self) { try TestCluster { UnreadableTotal() }.write(.spin(1)) }
        #expect(error?.message.contains("initial state") == true && error?.message.contains("total: ") == true)
    }

    @Test("The status says why snapshots fail, until one succeeds")
    func status() throws {
        let cluster = try TestCluster(Gauges.self, nodeCount: 1) { $0.comparesCodableStates = false }
        var problem: String? { cluster.guest.members[1]?.node.withStatus(\.snapshotProblem) }
        for _ in 1...12 { try cluster.send(Gauge.Raise(count: 101), to: "bob") }
        try cluster.advance(by: .seconds(1))
        #expect(problem?.contains("gauge \"bob\"") == true)
        try cluster.send(Gauge.Raise(count: -2000), to: "bob")
        try cluster.advance(by: .seconds(60))
        #expect(problem == nil)
    }
}
