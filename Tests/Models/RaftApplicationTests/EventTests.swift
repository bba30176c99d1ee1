import TestSupport
import Testing

@testable import Raft
@testable import RaftApplication
@testable import RaftSimulation

private struct Post: ReplicatedCommand, Codable {
    var owner = "ann"
    var count = 1
}

private struct Board: ReplicatedApplication, Codable {
    struct EmittedEvent: Codable, Equatable {
        var owner: String
        var number: Int
    }
    var count = 0

    mutating func apply(_ post: Post, in context: inout Context) {
        for _ in 0..<post.count {
            count += 1
            context.emit(EmittedEvent(owner: post.owner, number: count))
        }
    }
}

private struct SmallBoard: ReplicatedApplication, Codable {
    typealias EmittedEvent = String
    static let maximumEventBytes = 4000

    mutating func apply(_ post: Post, in context: inout Context) -> [EventPosition] {
        (0..<post.count).map { _ in context.emit(post.owner) }
    }
}

/// Emits another event on each member. It is not `Codable`, so only the seals can notice.
private struct Moody: ReplicatedApplication {
    typealias EmittedEvent = Int
    static let makesSnapshots = false
    let mood: Int

    mutating func apply(_ post: Post, in context: inout Context) { context.emit(mood) }
}

/// Counts how often an event is decoded.
private struct Counting: ReplicatedApplication, Codable {
    struct EmittedEvent: Codable {
        static let decodeCount = Locked(0)

        init() {}
        init(from decoder: any Decoder) { Self.decodeCount.withLock { $0 += 1 } }
    }

    mutating func apply(_ post: Post, in context: inout Context) { context.emit(EmittedEvent()) }
}

private typealias Answers = Locked<[Result<EncodedEventPage, RaftError>]>

extension TestCluster where Machine: ReplicatedApplication {
    fileprivate func node(_ id: NodeID) throws -> RaftNode<Machine> { try #require(guest.members[id]?.programNode) }

    /// Begins a request that waits for five seconds.
    fileprivate func poll(
        _ id: NodeID, after position: EventPosition?, into answers: Answers, filter: EventRequest.Filter? = nil
    ) throws {
        let request = EventRequest(
            after: position, filter: filter, waits: true, isLinearizable: false, timeout: .seconds(5))
        try node(id).eventFeed().read(request, on: node(id).loop) { result in answers.withLock { $0.append(result) } }
    }

    fileprivate func refusal(after position: EventPosition, as caller: String? = nil) -> RaftError.Code? {
        #expect(throws: RaftError.self) { try events(after: position, as: caller) }?.code
    }
}

@Suite("Events", .heavy)
struct EventTests {
    @Test(
        "A reader that moves with the leader misses and repeats nothing under faults",
        arguments: 1...3 as ClosedRange<UInt64>)
    func faults(seed: UInt64) throws {
        let cluster = try TestCluster(seed: seed) { Board() }
        let saved = Locked((position: EventPosition.start, numbers: [Int]()))
        cluster.whileLeader { node, _ in
            // The node may stop, and the tasks of two leaders may overlap.
            var expected = saved.withLock { $0.position }
            do {
                for try await page in node.events(after: expected) {
                    saved.withLock { saved in
                        guard saved.position == expected else { return }
                        saved = (page.position, saved.numbers + page.events.map(\.number))
                    }
                    expected = page.position
                }
            } catch let error as RaftError where error.code == .stopped {}
        }
        try cluster.runWithFaults(for: .seconds(20)) { Post(count: Int($0.next() % 4)) }
        try cluster.restart(cluster.leader())
        try cluster.write(Post())
        try cluster.advance(by: .seconds(1))
        let count = try cluster.query { $0.count }
        #expect(count > 20)
        #expect(saved.withLock { $0.numbers } == Array(1...count))
        #expect(try cluster.events().events.map(\.number) == Array(1...count))
    }

    @Test("A member that began with a snapshot continues from any position, over many pages")
    func snapshots() throws {
        let cluster = try TestCluster(nodeCount: 1) { Board() }
        for _ in 1...30 { try cluster.write(Post(count: 250)) }
        let all = try cluster.events()
        #expect(all.events.map(\.number) == Array(1...7500))
        try cluster.addNode()
        try cluster.removeNode(1)
        for at in [0, 3000, 7499] {
            #expect(try cluster.events(after: all.positions[at]).events == Array(all.events[(at + 1)...]))
        }
    }

    @Test("No more than the limit is kept, and an older position is refused")
    func limit() throws {
        let cluster = try TestCluster { SmallBoard() }
        let positions = try cluster.write(Post(count: 500))
        #expect(cluster.refusal(after: .start) == .compacted)
        #expect(cluster.refusal(after: positions[370]) == .compacted)
        #expect(try cluster.events(after: positions[399]).positions == Array(positions[400...]))

        let large = String(repeating: "x", count: 5000)
        try cluster.write(Post(owner: large))
        #expect(try cluster.events(after: positions[499]).events == [large])
    }

    @Test("After a restore, a position is refused once lost events precede it, however many new ones follow")
    func restore() throws {
        var old = LoneReplica(SmallBoard(), secret: 1)
        let saved = try old.apply(Post(count: 2))[1]
        let backup = try old.snapshot()
        let lost = try old.apply(Post(count: 2))[1]

        var new = LoneReplica(SmallBoard(), secret: 2)
        try new.restore(backup)
        #expect(new.machine.context.events.place(of: lost) == .beyondEnd)
        // The same commands, even at the same indexes.
        try new.apply(Post(count: 0))
        try new.apply(Post(count: 5))
        #expect(new.machine.context.events.place(of: lost) == .otherHistory)
        #expect(new.machine.context.events.place(of: saved) == .kept)
    }

    @Test("A member that lags waits for a position of its history, and refuses one of another")
    func lagging() throws {
        let cluster = try TestCluster { SmallBoard() }
        let foreign = try TestCluster(seed: 2) { SmallBoard() }.write(Post(count: 9))
        let follower = try #require(try cluster.members.first { try $0 != cluster.leader() })
        try cluster.write(Post())
        try cluster.advance(by: .seconds(1))
        try cluster.isolate(follower)
        let positions = try cluster.write(Post(count: 2))
        let answers = Answers([])
        try cluster.poll(follower, after: positions[0], into: answers)
        cluster.heal()
        try cluster.advance(by: .seconds(2))
        #expect(try answers.withLock { try $0.map { try $0.get().position } } == [positions[1]])
        #expect(cluster.refusal(after: foreign[1]) == .historyReplaced)
        #expect(cluster.refusal(after: foreign[8]) == .historyReplaced)
    }

    @Test("The rules allow nothing by default, and decide for each event")
    func rules() throws {
        let cluster = try TestCluster { Board() }
        for owner in ["ann", "bob", "ann", "bob"] { try cluster.write(Post(owner: owner)) }
        cluster.clients = ClientRules()
        #expect(cluster.refusal(after: .start, as: "raft://test/client/ann") == .notAuthorized)

        cluster.clients?.allowEvents { event, caller in event.owner == caller.name }
        let page = try cluster.events(as: "raft://test/client/ann")
        #expect(page.events.map(\.number) == [1, 3])
        #expect(try page.position == cluster.events().position)
        #expect(cluster.refusal(after: .start, as: "raft://test/admin/ann") == .notAuthorized)

        cluster.clients?.allowEvents()
        #expect(try cluster.events(as: "raft://test/client/eve").events.count == 4)
    }

    @Test("A reader that sees nothing keeps waiting, and its position outruns the dropping of events")
    func hidden() throws {
        let cluster = try TestCluster { SmallBoard() }
        let answers = Answers([])
        try cluster.poll(cluster.leader(), after: .start, into: answers) { _ in false }
        var last = EventPosition.start
        for _ in 1...10 { last = try cluster.write(Post(count: 50))[49] }
        #expect(answers.withLock { $0.isEmpty })
        try cluster.advance(by: .seconds(5))
        let page = try #require(answers.withLock { $0.first }).get()
        #expect(page.isEmpty && page.position == last)
    }

    @Test("A thousand filtered readers share one decoding of an event, also as JSON")
    func manyReaders() throws {
        let cluster = try TestCluster { Counting() }
        let (leader, answers) = (try cluster.leader(), Answers([]))
        for _ in 1...1000 { try cluster.poll(leader, after: .start, into: answers) { _ in true } }
        try cluster.advance(by: .seconds(1))
        let before = Counting.EmittedEvent.decodeCount.withLock { $0 }
        try cluster.write(Post())
        try cluster.advance(by: .seconds(1))
        let feed = try cluster.node(leader).eventFeed()
        let texts = try answers.withLock { $0 }.flatMap { try feed.json(of: $0.get()).events }
        #expect(texts == Array(repeating: "{}", count: 1000))
        #expect(Counting.EmittedEvent.decodeCount.withLock { $0 } == before + 1)
    }

    @Test("The seals notice members that emit different events")
    func seals() throws {
        var mood = 0
        let cluster = try TestCluster {
            mood += 1
            return Moody(mood: mood)
        }
        let error = #expect(throws: RaftError.self) {
            try cluster.write(Post())
            try cluster.advance(by: .seconds(2))
        }
        #expect(error?.message.contains("does not give the leader's answer") == true)
    }

    @Test("A release that cannot read the earlier events is refused")
    func shapes() {
        let old = ReleaseOutline(application: Board.self, initial: nil, version: 1, build: "old")
        let new = ReleaseOutline(application: SmallBoard.self, initial: nil, version: 2, build: "new")
        #expect(new.objections(to: old.encoded)?.contains { $0.text.hasPrefix("in the event, ") } == true)
    }

    @Test("Events from before a rise of the cluster version are kept, also in another build's snapshot")
    func earlierVersion() throws {
        var replica = LoneReplica(SmallBoard(), version: .lowest)
        let first = try replica.apply(Post(count: 2))[0]
        try replica.restore(replica.snapshot(), isOfThisProgram: false)
        replica.machine.context.clusterVersion = .newest
        try replica.apply(Post())
        let events = replica.machine.context.events
        #expect([.start, first].map(events.place) == [.kept, .kept])
        #expect(try events.records(after: first, limit: 1000).records().count == 2)
    }

    @Test("A cluster whose version is held serves its events")
    func heldVersion() throws {
        let cluster = try TestCluster(configure: { $0.environment.supportedVersion = .lowest }, machine: { Board() })
        for _ in 1...15 { try cluster.write(Post()) }
        try cluster.restart(cluster.leader())
        #expect(try cluster.events().events.map(\.number) == Array(1...15))
    }

    @Test("Saved events that are cut short or out of order are an error")
    func damage() throws {
        var replica = LoneReplica(SmallBoard())
        try replica.apply(Post(count: 2))
        var bytes = Array(replica.machine.context.events.encoded.joined())
        #expect(try EventLog(decoding: bytes[...], limit: 100).end == replica.machine.context.events.end)
        for count in [0, 16, 20, bytes.count - 1] {
            #expect(throws: RaftError.self) { try EventLog(decoding: bytes[..<count], limit: 100) }
        }
        bytes[16] += 1
        #expect(throws: RaftError.self) { try EventLog(decoding: bytes[...], limit: 100) }
    }

    @Test("A position is coded as its text, and no other text is one")
    func text() throws {
        let position = EventPosition(number: 42, mark: 0xAB)
        #expect(try CodedValue.json(position) == #""42-00000000000000ab""#)
        #expect(try CodedValue.value(EventPosition.self, fromJSON: CodedValue.json(position)) == position)
        for text in ["", "42", "42-00000000000000a", "+42-00000000000000ab", "42--00000000000000ab", "x-y"] {
            #expect(EventPosition(text) == nil)
        }
    }
}
