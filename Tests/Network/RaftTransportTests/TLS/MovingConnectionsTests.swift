import NIOCore
import NIOPosix
import Raft
import RaftPlatform
import TestSupport
import Testing

@testable import RaftTransport

@Suite("Connections that move before their certificates expire", .live, .timeLimit(.minutes(20)))
struct MovingConnectionsTests {
    /// Connections try to move all the time, and do so once a certificate lasts longer.
    private static let limits = {
        var limits = AttackLab.patient
        limits.moves = MoveSchedule(share: 1...1, horizon: .seconds(1 << 30), maximumGrace: .seconds(3600))
        return limits
    }()
    private let authority: TestAuthority
    private let loop = NIOLoop(MultiThreadedEventLoopGroup.singleton.next())
    init() throws { authority = try TestAuthority() }

    private func renew(_ tls: TLSContext, days: Int, reloads: Bool = true) throws {
        let path = authority.path("\(tls.principal.name)-\(days)")
        try authority.ca.issue(tls.principal, validity: .seconds(days * 86_400))
            .write(certificate: path + ".pem", key: path + ".key")
        try #require(rename(path + ".key", tls.files.key) == 0 && rename(path + ".pem", tls.files.certificate) == 0)
        if reloads { _ = try tls.reload() }
    }

    private func server(_ tls: TLSContext) throws -> RPCServer {
        try RPCServer(
            listen: "127.0.0.1:0", tls: tls, group: MultiThreadedEventLoopGroup.singleton, limits: Self.limits)
    }

    @Test("A renewal is noticed while at least a quarter of its head start is left", arguments: [0, 0.5, 1])
    func schedule(jitter: Double) {
        var times = [Duration.seconds(3600)]
        while let left = times.last, left > .seconds(1) {
            times.append(left - MoveSchedule().pause(withTimeLeft: left, jitter: jitter))
        }
        #expect(times.count < 12 && zip(times, times.dropFirst()).allSatisfy { $1 > $0 * 0.24 && $1 < $0 * 0.41 })
        let year = Duration.seconds(365 * 86_400)
        #expect(year - MoveSchedule().pause(withTimeLeft: year, jitter: jitter) < .seconds(2 * 3600))
    }

    @Test("A client reads its new files and moves, twice: its streams end, and open calls finish where they began")
    func client() async throws {
        let lab = try TestServer(authority, limits: Self.limits)
        let tls = try authority.context(.client, "alice")
        try renew(tls, days: 1)
        var limits = Self.limits
        limits.moves.maximumGrace = .zero
        let connection = try await lab.connect(tls: tls, limits: limits)
        connection.moveBeforeExpiry(reloads: true)
        for days in 2...3 {
            let former = connection.socket
            let stream = connection.open(Methods.echoStream, StreamRecorder())
            async let answer = connection.call(Methods.never, [], timeout: .seconds(1000))
            let open = await lab.arrivals.next()
            try renew(tls, days: days, reloads: false)
            try await eventually("the former socket takes no calls", limit: .seconds(1000)) { !former.outbox.isOpen }
            #expect(connection.socket.validUntil == tls.certificate.notAfter)
            #expect(try await connection.call(Methods.echo, [1], timeout: .seconds(1000)) == [1])
            #expect(stream.isEnded)
            open.respond([2])
            #expect(try await answer == [2])
            await former.channel.waitUntilClosed()
        }
        await connection.close()
        #expect(!connection.isOpen)
        await lab.server.stop()
    }

    /// Keeps the forwarded writes for the test to answer, and records what its own link hears.
    private final class Node: PeerReceiver, PeerLinkObserver {
        let hello: Hello
        let writes = Locked<[(id: UInt64, path: any ReplyPath)]>([])
        let heard = Locked<[String]>([])

        init(_ id: NodeID) {
            hello = Hello(
                cluster: "test", node: id, incarnation: Incarnation(rawValue: 5), bootstrap: 7,
                configuration: LogID(term: 1, index: 1))
        }

        func admit(_ hello: Hello) -> Admission { .accepted }
        func receive(_ request: PeerRequest, reply: any ReplyPath) {
            if case .forward(let write) = request { writes.withLock { $0.append((write.id, reply)) } }
        }
        func linkOpened(_ incarnation: Incarnation) { heard.withLock { $0.append("opened") } }
        func linkReceived(_ reply: PeerReply) { heard.withLock { $0.append("reply") } }
        func linkClosed(_ reason: LinkFailure) { heard.withLock { $0.append("closed") } }
    }

    @Test("A link moves when the other member renews, and each forwarded write arrives once and is answered")
    func member() async throws {
        let (follower, leader) = (Node(1), Node(2))
        let contexts = try ["1", "2"].map { try authority.context(.peer, $0) }
        try renew(contexts[1], days: 1)
        let servers = try contexts.map(server)
        let transports = zip(servers, contexts).map {
            TLSTransport(server: $0, tls: $1, loop: loop, limits: Self.limits)
        }
        for (transport, node) in zip(transports, [follower, leader]) { try transport.start(node) }
        let link = transports[0].connect(to: 2, at: "127.0.0.1:\(servers[1].port)", observer: follower)
        var count = 0
        for paths in 1...2 {
            if paths == 2 { try renew(contexts[1], days: 2) }
            try await eventually("writes arrive on a new stream", limit: .seconds(1000)) {
                count += 1
                link.send(
                    .forward(
                        ForwardRequest(
                            sender: 1, id: UInt64(count), kind: .command, onlyInTerm: nil, timeout: nil, caller: nil,
                            payload: [])))
                return leader.writes.withLock { Set($0.map { ObjectIdentifier($0.path as AnyObject) }).count } == paths
            }
        }
        try await eventually("all writes arrive", limit: .seconds(1000)) {
            leader.writes.withLock { $0.count } >= count
        }
        let writes = leader.writes.withLock { $0 }
        #expect(writes.map(\.id).sorted() == Array(1...UInt64(count)))
        for write in writes { write.path.send(.forward(ForwardReply(id: write.id, result: .success([])))) }
        try await eventually("all replies arrive", limit: .seconds(1000)) {
            follower.heard.withLock { $0.count } > count
        }
        #expect(follower.heard.withLock { $0 } == ["opened"] + repeatElement("reply", count: count))
        for transport in transports { transport.stop() }
        for server in servers { await server.stop() }
    }

    /// Keeps numbered messages in flight in both lanes, and checks their order.
    private final class Host: HostWire.Listener, @unchecked Sendable {
        // @unchecked: `line` and the numbers belong to the loop.
        var line: HostWire.Session?
        private var sent: [UInt8] = [0, 0]
        private var expected: [UInt8] = [0, 0]
        /// For each lane, the streams on which messages have arrived.
        let streams = Locked<[[RPCStream]]>([[], []])
        let faults = Locked<[String]>([])

        func opened(_ line: HostWire.Session) {
            self.line = line
            for turn in 0..<16 { send(turn % 2) }
        }

        private func send(_ lane: Int) {
            line?.send([UInt8](repeating: sent[lane], count: lane == 1 ? 100_000 : 1), isBulk: lane == 1)
            sent[lane] &+= 1
        }

        func received(_ bytes: [UInt8], isBulk: Bool) {
            let lane = isBulk ? 1 : 0
            if bytes[0] != expected[lane] { faults.withLock { $0.append("\(bytes[0]) is out of order") } }
            expected[lane] = bytes[0] &+ 1
            if let stream = (isBulk ? line?.bulk : line?.light)?.stream {
                streams.withLock { if $0[lane].last !== stream { $0[lane].append(stream) } }
            }
            // Pauses keep the test cheap, however long a move takes.
            if sent[lane] % 32 != 0 || line?.isMoving == true { return send(lane) }
            MultiThreadedEventLoopGroup.currentEventLoop?.scheduleTask(in: .milliseconds(200)) { self.send(lane) }
        }

        func ended(_ reason: String, isBroken: Bool) { faults.withLock { $0.append(reason) } }
    }

    @Test("The messages of two hosts stay in order through three moves")
    func hosts() async throws {
        let (caller, called) = (Host(), Host())
        let contexts = try ["1", "2"].map { try authority.context(.peer, $0) }
        let servers = try contexts.map(server)
        let wires = zip(servers, contexts).map {
            HostWire(
                server: $0, peerServer: nil, routes: PeerRoutes($1), admitted: nil, loop: loop, limits: Self.limits)
        }
        wires[1].start { _, line in
            called.line = line
            return called
        }
        for days in 1...4 {
            try renew(contexts[0], days: days)
            if days == 1 { wires[0].dial(2, at: "127.0.0.1:\(servers[1].port)", caller) }
            try await eventually("both lanes have moved", limit: .seconds(1000)) {
                try #require([caller, called].flatMap { $0.faults.withLock { $0 } } == [])
                return [caller, called].allSatisfy { $0.streams.withLock { $0.map(\.count) } == [days, days] }
            }
        }
        for server in servers { await server.stop() }
    }
}
