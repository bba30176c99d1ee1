import DequeModule
import Raft
import Testing

@testable import RaftApplication

@Suite("Routes of messages between actors")
struct DeliveryTests {
    private static let route = MessageRoute(source: 0, destination: 1)
    /// As far as a recovery makes indexes jump, at least.
    private static let jump: UInt64 = 1 << 40

    /// A group that sends, with the rules of its leader.
    private struct Sender {
        var store = MessageStore()
        var rules = SenderRules(maximumCommandBytes: 1 << 20)
        var applied: UInt64 = 0
        var now = Instant.zero

        mutating func send(
            _ name: String, at index: UInt64, term: Term = 1, byteCount: Int = 0, on route: MessageRoute = route,
            from id: String = "a"
        ) {
            let message = AddressedMessage(
                purpose: .message, sender: ActorAddress(kind: "k", id: id), receiver: ActorAddress(kind: "k", id: "b"),
                name: name, body: ArraySlice(repeating: 0, count: byteCount))
            let stamp = MessageStore.Stamp(
                id: LogID(term: term, index: LogIndex(index)), time: LeaderTime(nanoseconds: 0), logsMessages: false)
            store.send(message, on: route, in: stamp, version: 0)
            applied = index
        }

        /// Returns the deliveries that it has sent.
        @discardableResult
        mutating func run(seconds: Int, to receiver: inout Receiver) throws -> [Delivery] {
            var all: [Delivery] = []
            for _ in 0..<seconds * 4 {
                now += .milliseconds(250)
                let step = rules.step(store, applied: LogIndex(applied), now: now)
                for batch in step.batches {
                    all += batch.deliveries
                    rules.ended(batch.route, .success(try receiver.take(batch.deliveries)), now: now)
                }
                for case .confirmations(let confirmations) in step.confirmations {
                    for confirmation in confirmations { store.confirm(confirmation) }
                    rules.confirmed()
                }
            }
            return all
        }
    }

    private struct Receiver {
        var store = MessageStore()
        var names: [String] = []
        var gap: Inbox.Gap? { store.inboxes.first?.gap }

        @discardableResult
        mutating func take(_ deliveries: [Delivery]) throws -> Acknowledgement {
            var last = Acknowledgement()
            for case .delivery(let own) in try deliveries.map({
                try DeliveryEntry(command: DeliveryEntry.delivery($0).command[...])
            }) {
                let (isNext, acknowledgement) = store.accept(own, at: LeaderTime(nanoseconds: 0))
                if isNext { names.append(try AddressedMessage(decoding: own.message).name) }
                last = acknowledgement
            }
            return last
        }
    }

    @Test("Held replies outlast a snapshot, and are tried again with the one that has trapped last")
    func held() throws {
        var (store, receiver) = (MessageStore(), Receiver())
        for name in ["trapped", "b", "c"] {
            let message = AddressedMessage(
                purpose: .reply, sender: ActorAddress(kind: "k", id: "a"), receiver: ActorAddress(kind: "k", id: "b"),
                name: name, body: [])
            store.hold(message.encoded[...], in: 1)
        }
        var sender = Sender(store: try MessageStore(store.progress, messages: store.encodedMessages[...]), applied: 2)
        try sender.store.retryHeld(
            in: MessageStore.Stamp(id: LogID(term: 1, index: 2), time: LeaderTime(nanoseconds: 0), logsMessages: false))
        try sender.run(seconds: 1, to: &receiver)
        #expect(receiver.names == ["b", "c", "trapped"] && sender.store.held.isEmpty && sender.store.waitingCount == 0)
    }

    @Test(
        "A full route returns new messages, delays no other, and takes more when it has drained",
        arguments: [0, 1 << 20])
    func backlog(byteCount: Int) throws {
        var sender = Sender()
        let count = byteCount == 0 ? MessageStore.maximumBacklog.count : MessageStore.maximumBacklog.bytes / byteCount
        for _ in 0..<count { sender.send("m", at: 1, byteCount: byteCount) }
        #expect(sender.store.returnedCount == 0)
        sender.send("surplus", at: 2)
        sender.send("elsewhere", at: 2, on: MessageRoute(source: 0, destination: 2))
        #expect(sender.store.outboxes.map(\.messages.count) == [1, count, 1])
        let back = try AddressedMessage(decoding: sender.store.outboxes[0].messages[0].bytes[...])
        #expect(back.purpose == .returned && back.name == "surplus" && back.receiver.id == "a")
        sender.store.confirm(.init(route: Self.route, last: sender.store.outboxes[1].position(at: 0)))
        sender.send("next", at: 3)
        #expect(sender.store.outboxes.map(\.messages.count) == [1, count, 1] && sender.store.returnedCount == 1)
    }

    @Test("A route that a flood has filled is reported, and takes a limited number of messages from other actors")
    func flood() throws {
        var sender = Sender()
        let limit = MessageStore.maximumBacklog.count
        for _ in 0...limit { sender.send("flood", at: 1) }
        _ = sender.rules.step(sender.store, applied: 1, now: .zero)
        #expect(sender.rules.problem(now: .zero)?.hasPrefix("\(limit) messages") == true)
        for _ in 0..<21 { sender.send("other", at: 2, from: "ab") }
        #expect(sender.store.returnedCount == 2 && sender.store.outboxes[Self.route]?.messages.count == limit + 20)
        for id in 0..<100 { sender.send("many", at: 3, byteCount: 1 << 20, from: "\(id)") }
        let byteCount = try #require(sender.store.outboxes[Self.route]).byteCount
        #expect(
            byteCount > MessageStore.maximumBacklog.bytes
                && byteCount < MessageStore.maximumBacklog.bytes / 10 * 11 + (2 << 20))
    }

    @Test("An actor whose held replies have reached the limit can ask for no more, and the others can")
    func fullHold() {
        var store = MessageStore()
        let (held, other) = (ActorAddress(kind: "k", id: "a"), ActorAddress(kind: "k", id: "b"))
        let body = ArraySlice<UInt8>(repeating: 0, count: 1 << 20)
        let reply = AddressedMessage(purpose: .reply, sender: other, receiver: held, name: "r", body: body).encoded
        func isReturned(from sender: ActorAddress) -> Bool {
            let message = AddressedMessage(
                purpose: .message, sender: sender, receiver: other, name: "m", body: [], note: [114])
            let (count, stamp) = (
                store.returnedCount,
                MessageStore.Stamp(id: LogID(term: 1, index: 1), time: .unstamped, logsMessages: false)
            )
            store.send(message, on: Self.route, in: stamp, version: 0)
            return store.returnedCount > count
        }
        for _ in 0..<MessageStore.maximumBacklog.bytes / body.count { store.hold(reply[...], in: 0) }
        #expect(store.backlog(of: held) == 64)
        #expect([held, other].map(isReturned) == [true, false])
        store.dropHeld()
        #expect(!isReturned(from: held))
    }

    @Test("A message that no entry can hold goes back at once, and takes no room from those behind it")
    func hugeMessage() throws {
        var (sender, receiver) = (Sender(), Receiver())
        sender.send("huge", at: 1, byteCount: MessageStore.maximumBacklog.bytes)
        sender.send("small", at: 2)
        #expect(sender.store.returnedCount == 1 && sender.store.outboxes.allSatisfy { $0.byteCount < 1000 })
        let sent = try sender.run(seconds: 1, to: &receiver).filter { $0.route == Self.route }
        #expect(try sent.map { try AddressedMessage(decoding: $0.message).name } == ["small"])
    }

    @Test("Batches begin small, and follow the number of messages that the receiver takes")
    func batchSizes() throws {
        var (sender, receiver) = (Sender(), Receiver())
        for index in 1...2000 as ClosedRange<UInt64> { sender.send("m", at: index) }
        func size(taking count: Int) throws -> Int {
            let batch = try #require(sender.rules.step(sender.store, applied: 2000, now: .zero).batches.first)
            let acknowledgement = try receiver.take(Array(batch.deliveries.prefix(count)))
            sender.rules.ended(batch.route, .success(acknowledgement), now: .zero)
            return batch.deliveries.count
        }
        #expect(try (1...7).map { _ in try size(taking: .max) } == [8, 16, 32, 64, 128, 256, 256])
        #expect(try [6, 6, 1, 1].map(size) == [256, 12, 12, 8])
        #expect(receiver.names.count == 774)
    }

    @Test("A leader takes fewer messages of a batch if they are slow, but always one")
    func pace() {
        let now = Locked(Instant.zero)
        let pace = BatchLimit { now.withLock { $0 } }
        let limits = [Duration.microseconds(50), .microseconds(4500), .seconds(2), .microseconds(50)].map { time in
            for _ in 0..<500 { pace.measure { now.withLock { $0 += time } } }
            return min(pace.limit, SenderRules.maximumBatch.count)
        }
        #expect(limits == [256, 6, 1, 256])
    }

    @Test("Confirmations of many routes are split into entries that fit")
    func manyConfirmations() throws {
        var (sender, receiver) = (Sender(rules: SenderRules(maximumCommandBytes: 1024)), Receiver())
        for group in UInt8.min...UInt8.max { sender.send("m", at: 1, on: MessageRoute(source: 0, destination: group)) }
        for batch in sender.rules.step(sender.store, applied: 1, now: .zero).batches {
            sender.rules.ended(batch.route, .success(try receiver.take(batch.deliveries)), now: .zero)
        }
        let entries = sender.rules.step(sender.store, applied: 1, now: .zero).confirmations
        #expect(entries.allSatisfy { $0.command.count <= 1024 })
        for case .confirmations(let all) in entries { for confirmation in all { sender.store.confirm(confirmation) } }
        #expect(sender.store.waitingCount == 0)
    }

    @Test("A group that is created again takes over its route, and a late batch of the old one changes nothing")
    func createdAgain() throws {
        var (old, new, receiver) = (Sender(), Sender(), Receiver())
        old.send("old", at: 50)
        let late = try old.run(seconds: 1, to: &receiver)
        new.send("first", at: 3)
        new.send("second", at: 4)
        try new.run(seconds: 20, to: &receiver)
        #expect(new.rules.problem(now: new.now)?.contains("another generation") == true)
        let repeated = try new.run(seconds: 20, to: &receiver)
        try receiver.take(late + repeated)
        #expect(receiver.names == ["old", "first", "second"] && new.store.waitingCount == 0)
        #expect(receiver.gap?.unsentCount == 1 && receiver.gap?.lostCount == 0)
    }

    @Test("A receiver that is created again reports what it has lost, and gets the rest")
    func receiverCreatedAgain() throws {
        var (sender, old, new) = (Sender(), Receiver(), Receiver())
        for name in ["a", "b"] { sender.send(name, at: 1) }
        try sender.run(seconds: 1, to: &old)
        sender.send("c", at: 2)
        try sender.run(seconds: 1, to: &new)
        #expect(new.names == ["c"] && new.gap?.lostCount == 2)
    }

    @Test("After a second recovery with lower indexes, new messages arrive and inherited ones are not repeated")
    func secondRecovery() throws {
        var (first, receiver) = (Sender(), Receiver())
        first.send("inherited", at: 5)
        var second = first
        first.send("first", at: 3 * Self.jump)
        let late = try first.run(seconds: 1, to: &receiver)
        second.send("second", at: 2 * Self.jump)
        try second.run(seconds: 40, to: &receiver)
        try receiver.take(late)
        #expect(receiver.names == ["inherited", "first", "second"] && receiver.gap?.unsentCount == 1)
    }

    @Test("Neither a deposed leader nor the remnant of a recovered group takes a route", arguments: [6, jump])
    func remnant(index: UInt64) throws {
        var (successor, receiver) = (Sender(), Receiver())
        successor.send("shared", at: 5)
        var stale = successor
        for step: UInt64 in 0..<4 {
            successor.send("\(step)", at: index + step)
            try successor.run(seconds: 1, to: &receiver)
            try stale.run(seconds: 20, to: &receiver)
        }
        #expect(receiver.names == ["shared", "0", "1", "2", "3"] && receiver.gap == Inbox.Gap())
    }

    @Test("A gap is reported if a recovery keeps an uncommitted entry in the place of one whose message has arrived")
    func uncommitted() throws {
        var (majority, receiver) = (Sender(), Receiver())
        majority.send("shared", at: 5)
        var survivor = majority
        majority.send("committed", at: 7, term: 2)
        try majority.run(seconds: 1, to: &receiver)
        survivor.send("uncommitted", at: 7, term: 1)
        survivor.send("later", at: Self.jump, term: 2)
        try survivor.run(seconds: 1, to: &receiver)
        #expect(receiver.names == ["shared", "committed", "later"] && receiver.gap != Inbox.Gap())
    }

    @Test("Damaged entries, acknowledgements, progress and saved messages are refused or used, and never trap")
    func damage() throws {
        var (sender, receiver, random) = (Sender(), Receiver(), RandomSource(seed: 1))
        sender.send("a", at: 1)
        var delivery = try #require(sender.run(seconds: 1, to: &receiver).first)
        for name in ["b", "c"] { sender.send(name, at: 2, byteCount: 3) }
        _ = sender.store.accept(delivery, at: LeaderTime(nanoseconds: 0))
        delivery.refusal = "no"
        let (store, progress, messages) = (sender.store, sender.store.progress, sender.store.encodedMessages)
        var acknowledgement: [UInt8] = []
        acknowledgement.put(receiver.store.inboxes[0].acknowledgement)
        #expect(
            try MessageStore(DeliveryProgress(decoding: progress.encoded[...]), messages: messages[...]).digestOfBytes
                == store.digestOfBytes)

        func use(_ store: MessageStore) throws {
            var (sender, receiver) = (Sender(store: store), Receiver(store: store))
            sender.send("d", at: 3)
            _ = (store.digestOfBytes, store.backlog(of: ActorAddress(kind: "k", id: "a")))
            _ = DeliveryProgress.gaps(in: [store.progress, progress], after: [progress])
            try sender.run(seconds: 1, to: &receiver)
        }
        func apply(_ bytes: ArraySlice<UInt8>) throws {
            var (store, entry) = (store, try DeliveryEntry(command: bytes))
            if case .confirmations(let all) = entry { for confirmation in all { store.confirm(confirmation) } }
            if case .delivery(var own) = entry {
                own.fit(into: 410)
                _ = store.accept(own.skipped, at: LeaderTime(nanoseconds: 0))
                entry = .delivery(own)
            }
            _ = entry.text
        }
        func hear(_ bytes: ArraySlice<UInt8>) throws {
            var (rules, rest) = (sender.rules, ByteReader(bytes, of: "acknowledgement"))
            rules.ended(Self.route, .success(try rest.takeAcknowledgement()), now: .zero)
            _ = rules.step(store, applied: 2, now: .seconds(60))
        }
        let confirmation = DeliveryEntry.Confirmation(route: Self.route, last: progress.outboxes[0].last)
        let readers: [([UInt8], (ArraySlice<UInt8>) throws -> Void)] = [
            (DeliveryEntry.delivery(delivery).command, apply),
            (DeliveryEntry.confirmations([confirmation]).command, apply),
            (acknowledgement, hear),
            (progress.encoded, { try use(MessageStore(DeliveryProgress(decoding: $0), messages: messages[...])) }),
            (messages, { try use(MessageStore(progress, messages: $0)) }),
        ]
        for (bytes, read) in readers {
            var variants = bytes.indices.map { bytes[..<$0] }
            for start in bytes.indices {
                var (flipped, filled) = (bytes[...], bytes[...])
                flipped[start] ^= UInt8.random(in: 1...255, using: &random)
                for at in bytes.indices.dropFirst(start).prefix(8) { filled[at] = 0xFF }
                variants += [flipped, filled]
            }
            let usedCount = variants.count { (try? read($0)) != nil }
            #expect(0 < usedCount && usedCount < variants.count)
        }
    }

    @Test("A snapshot whose section is cut short, or claims any length, is refused")
    func damagedSections() throws {
        var sender = Sender()
        sender.send("a", at: 1)
        var bytes = DeliverySections.header
        try DeliverySections.put(sender.store.progress.encoded) { bytes += $0 }
        #expect(try DeliveryProgress(in: Saved(bytes)) == sender.store.progress)
        var variants = bytes.indices.dropFirst(8).map { Array(bytes[..<$0]) }
        variants.append(DeliverySections.header + [UInt8](repeating: 0xFF, count: 8) + bytes[16...])
        for variant in variants { #expect(throws: RaftError.self) { try DeliveryProgress(in: Saved(variant)) } }
    }

    private final class Saved: SnapshotReader {
        let bytes: [UInt8]
        let manifest: SnapshotManifest

        init(_ bytes: [UInt8]) throws {
            self.bytes = bytes
            manifest = SnapshotManifest(
                id: SnapshotID(builder: Incarnation(rawValue: 1), number: 1), last: .zero,
                configuration: try ClusterConfiguration(voters: [.init(id: 1, address: "a:1")]), configurationID: .zero,
                bootstrap: 1, byteCount: UInt64(bytes.count), checksum: SnapshotChecksum.of(bytes[...], continuing: 0),
                sessionBytes: 0)
        }

        func read(at offset: UInt64, maximumBytes: Int) -> [UInt8] {
            Array(bytes.dropFirst(Int(offset)).prefix(maximumBytes))
        }
    }
}
