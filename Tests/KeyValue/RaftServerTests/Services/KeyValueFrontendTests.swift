import Raft
import RaftClient
import RaftKeyValue
import RaftKeyValueModel
import RaftStorage
import RaftTransport
import TestSupport
import Testing

@testable import RaftServer

@Suite("The key-value front end without sockets", .live, .timeLimit(.minutes(20)))
struct KeyValueFrontendTests {
    /// Records the messages of a stream in order.
    private final class Told: Sendable {
        private let state = Locked<(messages: [[UInt8]], end: RPCStatus??)>(([], nil))
        func add(_ message: [UInt8]) { state.withLock { $0.messages.append(message) } }
        func end(_ status: RPCStatus?) { state.withLock { $0.end = .some(status) } }
        var bytes: UInt64 { state.withLock { UInt64($0.messages.reduce(0) { $0 + $1.count }) } }
        var count: Int { state.withLock { $0.messages.count } }
        var endCode: RPCStatus.Code? { state.withLock { $0.end??.code } }
        var changes: [KeyChange] {
            state.withLock { $0.messages }.flatMap { message in
                let response = try? WatchResponse(decoding: message)
                return (try? KeyChange.all(decoding: (response?.changes ?? [])[...])) ?? []
            }
        }
    }

    private static let limits = KeyValueFrontend.Limits(
        ProcessSettings(.server, Configuration(id: 1)))

    /// The only member of a cluster, not started yet.
    private func lone(
        _ directory: TemporaryDirectory, _ loops: NodeLoops, _ relay: StateEventRelay
    ) throws -> (RaftNode<KeyValueMachine>, PublishedState) {
        let machine = try KeyValueMachine(directory: directory.file("state"))
        machine.observer = { relay.notify($0) }
        let published = machine.published
        let node = try RaftNode(
            configuration: Configuration(id: 1), machine: machine, store: MemoryLogStore(),
            transport: LocalNetwork().transport(for: 1, on: loops.loop), loops: loops,
            bootstrap: try ClusterConfiguration(voters: [.init(id: 1, address: "local:1")]), snapshots: nil,
            peers: MemoryPeerMemory())
        return (node, published)
    }

    @Test("A watch misses nothing when another watch starts from a revision that this node has not applied yet")
    func watchAhead() async throws {
        let directory = try TemporaryDirectory()
        let loops = NodeLoops.threads()
        let relay = StateEventRelay()
        let (node, published) = try lone(directory, loops, relay)
        var limits = Self.limits
        limits.watchWindowBytes = 1
        let front = KeyValueFrontend(node: node, published, limits) { loops.loop.now }
        relay.set(front)
        try await node.start()
        _ = try await node.untilLeader(within: .seconds(60))
        guard case .done(let revision, _) = try await node.propose(.put(key: [1], value: [1])) else {
            throw Unexpected("the put was not done")
        }

        let service = DirectService(
            front.table, principal: try Principal(cluster: "c", role: .client, name: "a"))
        func watch(_ position: ChangePosition) async throws -> (DirectStream, Told) {
            let told = Told()
            let stream = service.open(ClientMethods.watch) {
                told.add($0)
            } end: {
                told.end($0)
            }
            stream.deliver(WatchRequest(KeyRange(), after: position).encoded())
            while told.count == 0 { try await Task.sleep(for: .milliseconds(1)) }
            return (stream, told)
        }
        // The first watch accepts nothing more until it says so. The second one comes from a node that is ahead.
        let (stream, told) = try await watch(ChangePosition(revision: revision))
        let ahead = try await watch(ChangePosition(revision: revision + 5, ordinal: 0))
        guard case .done(let next, _) = try await node.propose(.put(key: [2], value: [2])) else {
            throw Unexpected("the put was not done")
        }
        #expect(told.changes.isEmpty)
        stream.deliver(WatchProgress(takenBytes: told.bytes).encoded())
        while told.count < 2 { try await Task.sleep(for: .milliseconds(1)) }
        #expect(told.changes.map(\.revision) == [next])
        #expect(ahead.1.changes.isEmpty)
        front.stop()
        await node.stop()
    }

    @Test(
        "Watches keep working while only the service table is referenced, and get changes in the order they were opened"
    )
    func tableOnly() async throws {
        let directory = try TemporaryDirectory()
        let loops = NodeLoops.threads()
        let relay = StateEventRelay()
        let (node, published) = try lone(directory, loops, relay)
        func table() -> ServiceTable {
            let front = KeyValueFrontend(node: node, published, Self.limits) { loops.loop.now }
            relay.set(front)
            return front.table
        }
        let service = DirectService(table(), principal: try Principal(cluster: "c", role: .client, name: "a"))
        try await node.start()
        _ = try await node.untilLeader(within: .seconds(60))
        let order = Locked<[Int]>([])
        var streams: [DirectStream] = []
        // Enough watches end that the ended ones are forgotten.
        for number in 0..<60 {
            let told = Told()
            let stream = service.open(ClientMethods.watch) { message in
                told.add(message)
                if !told.changes.isEmpty { order.withLock { $0.append(number) } }
            } end: {
                told.end($0)
            }
            stream.deliver(WatchRequest(KeyRange(), after: nil).encoded())
            while told.count == 0 { try await Task.sleep(for: .milliseconds(1)) }
            if number % 10 != 0 { stream.leave(RPCStatus(.cancelled, "enough")) } else { streams.append(stream) }
        }
        _ = try await node.propose(.put(key: [1], value: [1]))
        for _ in 0..<5000 where order.withLock({ $0.count }) < streams.count {
            try await Task.sleep(for: .milliseconds(1))
        }
        #expect(order.withLock { $0 } == [0, 10, 20, 30, 40, 50])
        for stream in streams { stream.leave(RPCStatus(.cancelled, "enough")) }
        await node.stop()
    }

    @Test(
        "A learner ends its watches once it is removed or cut off, so that clients continue elsewhere",
        arguments: [true, false])
    func withoutCluster(isRemoved: Bool) async throws {
        let directory = try TemporaryDirectory()
        let network = LocalNetwork()
        let loops = [NodeLoops.threads(), NodeLoops.threads()]
        var published: [PublishedState] = []
        let nodes = try [NodeID(1), 2].enumerated().map { at, id in
            let machine = try KeyValueMachine(directory: directory.file("state-\(id)"))
            published.append(machine.published)
            return try RaftNode(
                configuration: Configuration(id: id), machine: machine, store: MemoryLogStore(),
                transport: network.transport(for: id, on: loops[at].loop), loops: loops[at],
                bootstrap: at == 0 ? try ClusterConfiguration(voters: [.init(id: 1, address: "local:1")]) : nil,
                snapshots: nil, peers: MemoryPeerMemory())
        }
        let front = KeyValueFrontend(node: nodes[1], published[1], Self.limits) { loops[1].loop.now }
        for node in nodes { try await node.start() }
        // The first two entries are the members and the beginning of the term.
        _ = try await nodes[0].until(within: .seconds(60)) { $0.commitIndex >= 2 }
        try await nodes[0].membership.add(2, at: "local:2", blocking: true, timeout: .seconds(60))
        try await eventually("node 2 serves") { nodes[1].unavailableReason == nil }

        let told = Told()
        let stream = DirectService(front.table, principal: try Principal(cluster: "c", role: .client, name: "a"))
            .open(ClientMethods.watch) {
                told.add($0)
            } end: {
                told.end($0)
            }
        stream.deliver(WatchRequest(KeyRange(), after: nil).encoded())
        while told.count == 0 { try await Task.sleep(for: .milliseconds(1)) }
        for _ in 0..<5 {
            front.check()
            // The watches count ticks, not time. The read of a tick ends before this one.
            try await nodes[1].read { _ in }
        }
        #expect(told.endCode == nil)
        if isRemoved {
            try await nodes[0].membership.remove(2, timeout: .seconds(60))
        } else {
            await nodes[0].stop()
        }
        while told.endCode == nil {
            front.check()
            try await Task.sleep(for: .milliseconds(100))
        }
        #expect(told.endCode == .unavailable)

        let late = Told()
        DirectService(front.table, principal: try Principal(cluster: "c", role: .client, name: "a"))
            .open(ClientMethods.watch) {
                late.add($0)
            } end: {
                late.end($0)
            }
            .deliver(WatchRequest(KeyRange(), after: ChangePosition(before: 1)).encoded())
        #expect(late.endCode == .unavailable, "a new watch is refused at once")
        front.stop()
        for node in nodes { await node.stop() }
    }

    @Test("A table's methods can be called without a connection, and an unknown method is refused")
    func direct() throws {
        var table = ServiceTable()
        table.register(ClientMethods.put) { call in
            call.respond(call.request)
            // Only the first answer counts.
            call.fail(RPCStatus(.internal, "again"))
        }
        let service = DirectService(table, principal: try Principal(cluster: "c", role: .client, name: "a"))
        let answers = Locked<[Result<[UInt8], RPCStatus>]>([])
        service.call(ClientMethods.put, [7], timeout: .seconds(1)) { answer in answers.withLock { $0.append(answer) } }
        service.call(ClientMethods.get, [7], timeout: nil) { answer in answers.withLock { $0.append(answer) } }
        #expect(answers.withLock { $0.first } == .success([7]))
        #expect(answers.withLock { $0.count } == 2)
        let ends = Locked<[RPCStatus?]>([])
        _ = service.open(ClientMethods.watch) { _ in
        } end: { status in
            ends.withLock { $0.append(status) }
        }
        #expect(ends.withLock { $0.first??.code } == .unimplemented)
    }
}
