import Foundation
import RaftRouting
import TestSupport
import Testing

@testable import Raft
@testable import RaftActors
@testable import RaftApplication

private struct Inbox: ReplicatedActor {
    static let kind = "inbox"
    static let messages: [any ActorMessage<Self>.Type] = [Note.self]
    static let queries: [any ActorQuery<Self>.Type] = [Returned.self]
    var count = 0
    var returnedCount = 0

    mutating func undelivered(_ message: UndeliveredMessage, in context: inout Context) { returnedCount += 1 }
}

private struct Returned: ActorQuery {
    static let name = "returned"
    func answer(from inbox: Inbox) -> Int { inbox.returnedCount }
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
    static func allows(_ call: ActorCall) -> Bool { true }
}

@Suite("Batches on their way to a leader", .loopbackRange, .timeLimit(.minutes(20)))
struct MessageBatchTests {
    private func job(_ sizes: [Int]) -> BatchQueue.Job {
        BatchQueue.Job(batch: sizes.map { EncodedDelivery(entry: Array(repeating: 7, count: $0)) }) { _ in }
    }

    private func sizes(_ jobs: [BatchQueue.Job]?) -> [[Int]]? { jobs?.map { $0.batch.map(\.entry.count) } }

    @Test("A lone batch leaves at once, and those that have waited leave together, in order")
    func together() {
        var queue = BatchQueue()
        #expect((1...5).map { sizes(queue.add(job([$0]))) } == [[[1]], [[2]], nil, nil, nil])
        #expect((1...3).map { _ in sizes(queue.ended()) } == [[[3], [4], [5]], nil, nil])
        #expect((6...8).map { sizes(queue.add(job([$0]))) } == [[[6]], [[7]], nil])
    }

    @Test("A request stays within its limits, but takes any single batch")
    func limits() {
        var queue = BatchQueue()
        let bytes = BatchQueue.maximumRequest.bytes
        let many = Array(repeating: 1, count: BatchQueue.maximumRequest.count)
        for batch in [[1], [1], [bytes + 1], [bytes - 1], [1], [1], many] { _ = queue.add(job(batch)) }
        #expect((1...5).map { _ in sizes(queue.ended()) } == [[[bytes + 1]], [[bytes - 1], [1]], [[1]], [many], nil])
    }

    private typealias Node = ApplicationEngine<ActorGroup<Inboxes>>

    private static let patience = Duration.seconds(200)

    private func leader(_ body: @escaping @Sendable (Node, ActorReference<Inboxes, Inbox>) async throws -> Void)
        async throws
    {
        let lab = try RuntimeLab(nodes: 1...1)
        let address = "127.24.\(Int.random(in: 0...255)).\(Int.random(in: 1...254)):24011"
        try lab.authority.issue(Principal(cluster: "test", role: .client, name: "ann"))
            .write(certificate: lab.files(9).certificate, key: lab.files(9).key)
        var options = NodeOptions<ActorGroup<Inboxes>>()
        options.clients.allowActors()
        try await withRaftNode(
            id: 1, directory: lab.data(1), machine: ActorGroup<Inboxes>(), listen: address, tls: lab.files(1),
            members: [1: address], options: options, logger: lab.logger
        ) { node in
            try await eventually("a leader", limit: Self.patience) { (try? await node.barrier()) != nil }
            try await eventually("the version of actors", limit: Self.patience) {
                node.status.clusterVersion == .newest
            }
            var settings = RaftClientOptions()
            settings.timeout = Self.patience
            try await withClusterClient(
                ActorGroup<Inboxes>.self, endpoints: [address], tls: lab.files(9), options: settings
            ) { try await body(node.applicationEngine, $0.actor(Inbox.self, "a")) }
        }
    }

    private func message(_ purpose: AddressedMessage.Purpose, _ body: [UInt8]) -> AddressedMessage {
        let actor = ActorAddress(kind: Inbox.kind, id: "a")
        return AddressedMessage(purpose: purpose, sender: actor, receiver: actor, name: Note.name, body: body[...])
    }

    private func entries(_ messages: [AddressedMessage], after count: UInt64 = 0) -> [[UInt8]] {
        zip(count..., messages).map { number, message in
            let entry = LogID(term: 1, index: 5)
            let delivery = Delivery(
                route: MessageRoute(source: 1, destination: 0), origin: 1, round: 0,
                previous: number == 0 ? MessagePosition() : MessagePosition(entry: entry, number: number), entry: entry,
                isOldest: number == 0, message: message.encoded[...])
            return DeliveryEntry.delivery(delivery).command
        }
    }

    /// Returns how many messages of the route have arrived afterwards.
    private func deliver(_ messages: [AddressedMessage], after count: UInt64 = 0, to node: Node) async throws -> UInt64
    {
        let entries = entries(messages, after: count).map { EncodedDelivery(entry: $0) }
        let (receiver, loop) = (try #require(node.batchReceiver), ThreadLoop(name: "decoding"))
        defer { loop.stop() }
        let acknowledgement = try await withCheckedThrowingContinuation { task in
            loop.post(Block { receiver.receive(entries, on: loop) { task.resume(with: $0) } })
        }
        var bytes = ByteReader(acknowledgement[...], of: "acknowledgement")
        return try bytes.takeAcknowledgement().last.number
    }

    @Test("A host that does not lead takes a batch to the leader, if its sender asks for that")
    func passingOn() async throws {
        let (lab, ip) = (try RuntimeLab(nodes: 1...3), "127.24.\(Int.random(in: 0...255)).\(Int.random(in: 1...254))")
        let addresses = Dictionary(uniqueKeysWithValues: (1...3).map { (NodeID($0), "\(ip):2401\($0)") })
        let hosts = Locked<[NodeID: ActorHost<Inboxes>]>([:])
        let batch = MessageBatch(entries: entries([message(.message, Note(isSlow: false).stableBytes)]))
        try await withThrowingDiscardingTaskGroup { tasks in
            defer { tasks.cancelAll() }
            for (id, address) in addresses {
                tasks.addTask {
                    try await withActorHost(
                        Inboxes.self, id: id, directory: lab.data(id), listen: address, tls: lab.files(id),
                        hosts: addresses, bootstrap: true, logger: lab.logger
                    ) { host in
                        hosts.withLock { $0[id] = host }
                        try? await Task.sleep(for: .seconds(3600))
                    }
                }
            }
            try await eventually("a acknowledgement through a follower", limit: Self.patience) {
                let followers = hosts.withLock { $0.values }.filter {
                    (try? $0.raft.group("actors-0-of-1"))?.status.role == .follower
                }
                guard followers.count == 2 else { return false }
                let router = followers[0].raft.client(of: "actors-0-of-1").router
                func call(forwards: Bool) async -> BatchResponse? {
                    let request = DeliverRequest(batches: [batch], forwards: forwards).encoded()
                    return try? await router.ask(
                        followers[1].id.endpoint, HostMethods.deliver, request, .seconds(20),
                        decode: BatchResponse.init(decoding:))
                }
                guard await call(forwards: false) == nil,
                    case .success(let acknowledgement)? = await call(forwards: true)?.results.first
                else { return false }
                var bytes = ByteReader(acknowledgement[...], of: "acknowledgement")
                return try bytes.takeAcknowledgement().last.number == 1
            }
        }
    }

    @Test("A leader checks a slow message only once, so that handing over meanwhile cannot block its route for good")
    func slowDecoder() async throws {
        let messages = [true, false].map { message(.message, Note(isSlow: $0).stableBytes) }
        try await leader { node, _ in
            let arrivedCount = try await deliver(messages, to: node)
            #expect(arrivedCount == 1)
            let count = Note.slowCount.withLock { $0 }
            #expect(try await deliver(messages, to: node) == 1)
            #expect(Note.slowCount.withLock { $0 } == count)
            #expect(try await deliver([messages[1]], after: 1, to: node) == 2)
        }
    }

    private func view(of node: Node) async throws -> AgendaView<ActorGroup<Inboxes>> {
        try await withCheckedThrowingContinuation { task in
            node.viewAgenda(timeout: Self.patience) { task.resume(with: $0) }
        }
    }

    private func drop(_ name: String, at node: Node) async throws {
        let view = try await view(of: node)
        let error = await withCheckedContinuation { task in
            view.carryOut(.dropMessages(name)) { task.resume(returning: $0) }
        }
        #expect(error == nil)
    }

    @Test(
        "After three traps in a decoder its messages wait, and arrive when the hold ends, unless an operator drops them"
    )
    func heldMessages() async throws {
        try await leader { node, inbox in
            try await inbox.send(Note(isSlow: false))
            let traps = try #require(node.raft.traps)
            for byte: UInt8 in 1...3 { _ = traps.record(message(.returned, [byte]).decodingSubject, at: nil) }
            for count: UInt64 in 0..<2 { _ = try await deliver([message(.returned, [4])], after: count, to: node) }
            try await eventually("the gauge", limit: Self.patience) { node.gauges["parked_messages"] == 2 }
            let work = try await view(of: node).waitingWork(limit: 1)
            try #require(work.count == 2 && work.items.map(\.reason) == ["held"])
            try await drop(work.items[0].id, at: node)

            _ = traps.ledger.release(nil)
            try await eventually("no message waits", limit: Self.patience) { node.gauges["parked_messages"] == 0 }
            #expect(try await inbox.query(Returned()) == 1)
        }
    }

    private func error(
        ofForwarding command: ActorGroup<Inboxes>.Command, to node: ApplicationEngine<ActorGroup<Inboxes>>
    )
        -> RaftError?
    {
        var payload: [UInt8] = []
        HostedCommand(.command(command, .unstamped, caller: nil), requiredVersion: 0).encode(into: &payload)
        let request = ForwardRequest(
            sender: 2, id: 1, kind: .command, onlyInTerm: nil, timeout: nil, caller: nil, payload: payload)
        let writes = ForwardedWrites<HostedApplication<ActorGroup<Inboxes>>>(
            node.raft.settings, traps: nil, gate: node.raft.gate)
        do {
            try writes.check(request, at: 0, from: .voter)
            return nil
        } catch {
            return error
        }
    }

    @Test("An actor with too many parked messages refuses its clients until there is room")
    func fullList() async throws {
        try await leader { node, inbox in
            // The actor does not exist, so nobody handles them.
            let large = message(.returned, Array(repeating: 0, count: 1 << 20))
            for count: UInt64 in 0..<16 { _ = try await deliver([large], after: count, to: node) }
            let command = try ActorGroup<Inboxes>.Command(Note(isSlow: false), to: "a")
            try await eventually("the limit", limit: Self.patience) { node.admissionRefusal(of: command) != nil }
            let refusal = await #expect(throws: RaftClientError.self) { try await inbox.send(Note(isSlow: false)) }
            #expect(refusal?.reason == .held)
            #expect(error(ofForwarding: command, to: node)?.isHeld == true)
            try await node.makeProgramNode().send(Note(isSlow: false), to: "b")

            try await drop("undelivered", at: node)
            try await eventually("room", limit: Self.patience) { node.admissionRefusal(of: command) == nil }
            try await inbox.send(Note(isSlow: false))
        }
    }

    @Test("The repetition of a key during a hold is not told that its message had no effect")
    func heldKey() async throws {
        try await leader { node, inbox in
            try await inbox.send(Note(isSlow: false), key: "paid")
            _ = node.raft.traps?.record(message(.message, []).subject, at: nil)
            let keyed = await #expect(throws: RaftClientError.self) {
                try await inbox.send(Note(isSlow: false), key: "paid")
            }
            let plain = await #expect(throws: RaftClientError.self) { try await inbox.send(Note(isSlow: false)) }
            #expect(keyed?.code == .outcomeUnknown && plain?.code == .refused)
        }
    }
}
