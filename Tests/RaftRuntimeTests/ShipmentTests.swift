import Foundation
import RaftRuntime
import TestSupport
import Testing

@testable import RaftApplication
@testable import RaftEmbedding

private struct Inbox: ReplicatedActor {
    static let kind = "inbox"
    static let messages: [any ActorMessage<Self>.Type] = [Note.self]
    var count = 0
}

private struct Note: ActorMessage {
    static let name = "note"
    static let slowCount = Locked(0)
    var isSlow: Bool

    init(isSlow: Bool) { self.isSlow = isSlow }

    init(from decoder: any Decoder) throws {
        isSlow = try decoder.container(keyedBy: CodingKeys.self).decode(Bool.self, forKey: .isSlow)
        guard isSlow else { return }
        Self.slowCount.withLock { $0 += 1 }
        Thread.sleep(forTimeInterval: 0.55)
    }

    func apply(to inbox: inout Inbox) { inbox.count += 1 }
}

private enum Inboxes: ActorService {
    static let actors: [any ReplicatedActor.Type] = [Inbox.self]
    static let groupCount = 1
    static func allows(_ call: ActorCall) -> Bool { false }
}

@Suite("Parcels on their way to a leader", .loopbackRange, .timeLimit(.minutes(20)))
struct ShipmentTests {
    private func job(_ sizes: [Int]) -> ShipmentQueue.Job {
        ShipmentQueue.Job(parcel: Parcel(entries: sizes.map { Array(repeating: 7, count: $0) })) { _ in }
    }

    private func sizes(_ jobs: [ShipmentQueue.Job]?) -> [[Int]]? { jobs?.map { $0.parcel.entries.map(\.count) } }

    @Test("A lone parcel leaves at once, and those that have waited leave together, in order")
    func together() {
        var queue = ShipmentQueue()
        #expect((1...5).map { sizes(queue.add(job([$0]))) } == [[[1]], [[2]], nil, nil, nil])
        #expect((1...3).map { _ in sizes(queue.ended()) } == [[[3], [4], [5]], nil, nil])
        #expect((6...8).map { sizes(queue.add(job([$0]))) } == [[[6]], [[7]], nil])
    }

    @Test("A shipment stays within its limits, but takes any single parcel")
    func limits() {
        var queue = ShipmentQueue()
        let (entryCount, bytes) = ShipmentQueue.maximumShipment
        let many = Array(repeating: 1, count: entryCount)
        for parcel in [[1], [1], [bytes + 1], [bytes - 1], [1], [1], many] { _ = queue.add(job(parcel)) }
        #expect((1...5).map { _ in sizes(queue.ended()) } == [[[bytes + 1]], [[bytes - 1], [1]], [[1]], [many], nil])
    }

    @Test("A leader checks a slow message only once, so that handing over meanwhile cannot block its route for good")
    func slowDecoder() async throws {
        let lab = try RuntimeLab(nodes: 1...1)
        let address = "127.24.\(Int.random(in: 0...255)).\(Int.random(in: 1...254)):24011"
        let entries = [true, false].enumerated().map { number, isSlow in
            let (actor, entry) = (ActorAddress(kind: Inbox.kind, id: "a"), LogID(term: 1, index: 5))
            let letter = Letter(
                purpose: .message, sender: actor, receiver: actor, name: Note.name,
                body: Note(isSlow: isSlow).stableBytes[...])
            let delivery = Delivery(
                route: MailRoute(source: 1, destination: 0), origin: 1, round: 0,
                previous: number == 0 ? MailPosition() : MailPosition(entry: entry, number: 1), entry: entry,
                isOldest: number == 0, letter: letter.encoded[...])
            return MailEntry.delivery(delivery).command
        }
        try await withRaftNode(
            id: 1, directory: lab.data(1), application: ActorGroup<Inboxes>(), listen: address, tls: lab.files(1),
            members: [1: address], logger: lab.logger
        ) { node in
            try await eventually("a leader", limit: .seconds(200)) { (try? await node.raft.barrier()) != nil }
            let (desk, loop) = (try #require(node.mailReceiver), ThreadLoop(name: "decoding"))
            defer { loop.stop() }
            func arrivedCount(after entries: [[UInt8]]) async throws -> UInt64 {
                let receipt = try await withCheckedThrowingContinuation { task in
                    loop.post(Block { desk.receive(entries, on: loop) { task.resume(with: $0) } })
                }
                var bytes = ByteReader(receipt[...], of: "receipt")
                return try bytes.takeReceipt().last.number
            }
            #expect(try await arrivedCount(after: entries) == 1)
            let count = Note.slowCount.withLock { $0 }
            #expect(try await arrivedCount(after: entries) == 1)
            #expect(Note.slowCount.withLock { $0 } == count)
            #expect(try await arrivedCount(after: [entries[1]]) == 2)
        }
    }
}
