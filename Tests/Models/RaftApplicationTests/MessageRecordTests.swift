import DequeModule
import Raft
import Testing

@testable import RaftApplication

@Suite("Messages between actors in the sender's log")
struct MessageRecordTests {
    private static let route = MessageRoute(source: 0, destination: 1)

    private static func stamp(_ index: Int) -> MessageStore.Stamp {
        MessageStore.Stamp(
            id: LogID(term: 1, index: LogIndex(UInt64(index))), time: LeaderTime(nanoseconds: Int64(index)),
            logsMessages: true)
    }

    private static func message(_ name: String, from sender: String, to receiver: String, byteCount: Int = 1)
        -> AddressedMessage
    {
        AddressedMessage(
            purpose: .message, sender: ActorAddress(kind: "k", id: sender),
            receiver: ActorAddress(kind: "k", id: receiver),
            name: name, body: ArraySlice(repeating: 0, count: byteCount))
    }

    private static func restored(_ store: MessageStore) throws -> MessageStore {
        try MessageStore(DeliveryProgress(decoding: store.progress.encoded[...]), messages: store.encodedMessages[...])
    }

    private static func logAll(in store: inout MessageStore, at index: Int) throws {
        var index = index
        while let record = store.unlogged.records(limit: 2 << 20).first {
            try store.apply(record, in: stamp(index))
            index += 1
        }
    }

    private static func logged(in store: MessageStore) throws -> [AddressedMessage] {
        try store.outboxes.flatMap(\.messages).map { try AddressedMessage(decoding: $0.bytes[...]) }
    }

    /// Applies a log in which nil stands for an entry where a correct and a faulty actor send messages.
    private struct Replica {
        var store = MessageStore()
        var appliedCount = 0

        mutating func catchUp(with log: [[UInt8]?], _ random: inout RandomSource) throws {
            for entry in log[appliedCount...] {
                appliedCount += 1
                if let entry, case .record(let record) = try DeliveryEntry(command: entry[...]) {
                    try store.apply(record, in: stamp(appliedCount))
                    continue
                }
                for step in 0..<2 {
                    for receiver in ["a", "b", "c"].shuffled(using: &random) {
                        let correct = message("\(2 * appliedCount + step)", from: "correct", to: receiver)
                        let faulty = message("x", from: "faulty", to: "\(random.next() % 9)")
                        for own in Bool.random(using: &random) ? [faulty, correct] : [correct] {
                            store.send(own, on: route, in: stamp(appliedCount), version: 0)
                        }
                    }
                }
            }
        }
    }

    @Test(
        "An actor that sends other messages in each run disturbs no other actor, whoever leads",
        arguments: 1...10 as ClosedRange<UInt64>)
    func faultyNeighbour(seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        var replicas = [Replica](repeating: Replica(), count: 3)
        var log: [[UInt8]?] = []
        for _ in 0..<80 {
            let one = Int.random(in: 0..<3, using: &random)
            switch Int.random(in: 0..<10, using: &random) {
            case 0...1: log.append(nil)
            case 2: replicas[one] = Replica()
            case 3:
                replicas[one] = Replica(
                    store: try Self.restored(replicas[0].store), appliedCount: replicas[0].appliedCount)
            default:
                // A leader may be behind, and any of its records may be lost.
                if random.next() % 4 > 0 { try replicas[one].catchUp(with: log, &random) }
                for record in replicas[one].store.unlogged.records(limit: 450) where random.next() % 3 > 0 {
                    let command = DeliveryEntry.record(record).command
                    #expect(command.count <= 450)
                    log.append(command)
                }
            }
        }
        try replicas[0].catchUp(with: log, &random)
        for record in replicas[0].store.unlogged.records(limit: 450) {
            log.append(DeliveryEntry.record(record).command)
        }
        let expected = log.indices.filter { log[$0] == nil }.flatMap { ["\(2 * $0 + 2)", "\(2 * $0 + 3)"] }
        for at in replicas.indices {
            try replicas[at].catchUp(with: log, &random)
            let logged = try Self.logged(in: replicas[at].store)
            for receiver in ["a", "b", "c"] {
                #expect(logged.filter { $0.receiver.id == receiver }.map(\.name) == expected)
            }
            #expect(try logged.map(\.encoded) == Self.logged(in: replicas[0].store).map(\.encoded))
            #expect(replicas[at].store.progress == replicas[0].store.progress)
        }
        #expect(Set(replicas.flatMap(\.store.mismatches).map(\.sender.id)) == ["faulty"])
    }

    @Test("A full outbox returns the same messages in whichever order they were sent, and these delay no other actor")
    func loopAtTheLimit() throws {
        let stores = try [Array(0..<70), Array((0..<70).reversed())].map { receivers in
            var store = MessageStore()
            for id in receivers {
                store.send(
                    Self.message("m", from: "a", to: "\(id)", byteCount: 1 << 20), on: Self.route, in: Self.stamp(1),
                    version: 0)
            }
            try Self.logAll(in: &store, at: 2)
            return store
        }
        #expect(stores[0].parked.all.map(\.pair) == stores[1].parked.all.map(\.pair))
        #expect(stores[0].parked.queuedCount == 6 && stores[0].returnedCount == 6)
        #expect(stores[0].outboxes.map(\.messages.count) == [64])
    }

    @Test("Returned messages do not count against the limit of their route")
    func returnedTakeNoRoom() throws {
        var store = MessageStore()
        let large = Self.message("large", from: "b", to: "a", byteCount: 1 << 20)
        for _ in 0..<72 { store.sendBack(large, because: "no", on: Self.route, in: Self.stamp(1)) }
        store.send(Self.message("small", from: "a", to: "b"), on: Self.route, in: Self.stamp(2), version: 0)
        try Self.logAll(in: &store, at: 3)
        #expect(store.waitingCount == 73 && store.parked.count == 0)
    }

    @Test("The digest covers who sends to whom, and not the bytes of a message")
    func digest() {
        func digest(to receiver: String, byteCount: Int) -> UInt64 {
            var store = MessageStore()
            let message = Self.message("m", from: "a", to: receiver, byteCount: byteCount)
            var earlier = Self.stamp(1)
            earlier.logsMessages = false
            for stamp in [earlier, Self.stamp(2)] { store.send(message, on: Self.route, in: stamp, version: 0) }
            store.park(message, as: .queued, in: Self.stamp(3))
            return store.digest
        }
        #expect(digest(to: "b", byteCount: 1) == digest(to: "b", byteCount: 2))
        #expect(digest(to: "b", byteCount: 1) != digest(to: "c", byteCount: 1))
    }

    @Test("A message keeps its position if a recovery loses only its record")
    func recovery() throws {
        var first = MessageStore()
        first.send(Self.message("m", from: "a", to: "b"), on: Self.route, in: Self.stamp(1), version: 0)
        var recovered = try Self.restored(first)
        try Self.logAll(in: &first, at: 2)
        try Self.logAll(in: &recovered, at: 1 << 40)
        #expect(first.progress == recovered.progress)
    }

    @Test("An actor's backlog has the messages of others only once they are logged")
    func backlog() throws {
        var store = MessageStore()
        let own = Self.message("m", from: "a", to: "b")
        for message in [own, Self.message("m", from: "c", to: "b")] {
            store.send(message, on: Self.route.withinSource, in: Self.stamp(1), version: 0)
        }
        #expect(RouteBacklogs(store, groupCount: 1).count(from: own.sender, to: own.receiver) == 1)
        try Self.logAll(in: &store, at: 2)
        #expect(RouteBacklogs(store, groupCount: 1).count(from: own.sender, to: own.receiver) == 2)
    }

    @Test("Between hosts, a delivery has the bytes of release 0.5.0, and its history beside them")
    func history() {
        func entry(_ message: AddressedMessage) -> [UInt8] {
            let delivery = Delivery(
                route: Self.route, origin: 1, round: 0, previous: MessagePosition(), entry: .zero, isOldest: true,
                message: message.encoded[...])
            return DeliveryEntry.delivery(delivery).command
        }
        let message = Self.message("m", from: "a", to: "b")
        let whole = entry(message.returned(because: "no", sentAt: 7))
        #expect(SplitDelivery(whole).entry == entry(message.returned(because: "no")))
        #expect(SplitDelivery(whole).whole == whole)
    }

    @Test("Damaged records and saved messages are refused or used, and never trap")
    func damage() throws {
        var store = MessageStore()
        let message = Self.message("m", from: "a", to: "b")
        store.sendBack(message, because: "no", on: Self.route, in: Self.stamp(1))
        store.park(message.returned(because: "no", sentAt: 1), as: .undelivered, in: Self.stamp(2))
        func variants(of bytes: [UInt8]) -> [ArraySlice<UInt8>] {
            bytes.indices.flatMap { at in
                var changed = bytes[...]
                changed[at] ^= 0xFF
                return [bytes[..<at], changed]
            }
        }
        let stores = variants(of: store.encodedMessages).compactMap { try? MessageStore(store.progress, messages: $0) }
        for var own in stores {
            try own.carryOut(
                ParkingOrder(action: .retry, selection: .all), in: Self.stamp(3), version: 0, groupCount: 2)
            for record in own.unlogged.records(limit: 410) { try? own.apply(record, in: Self.stamp(4)) }
        }
        let command = DeliveryEntry.record(store.unlogged.records(limit: 1000)[0]).command
        let entries = variants(of: command).compactMap { try? DeliveryEntry(command: $0) }
        for case .record(let record) in entries {
            var own = store
            try? own.apply(record, in: Self.stamp(3))
        }
        #expect(!stores.isEmpty && !entries.isEmpty)
    }
}
