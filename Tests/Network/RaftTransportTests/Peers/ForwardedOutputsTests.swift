import NIOCore
import NIOPosix
import Raft
import TestSupport
import Testing

@testable import RaftTransport

/// Keeps the forwarded writes for the test to answer, and grants every vote.
private final class Node: PeerReceiver {
    let hello: Hello
    let writes = Locked<[(id: UInt64, path: any ReplyPath)]>([])

    init(_ id: NodeID) {
        hello = Hello(
            cluster: "test", node: id, incarnation: Incarnation(rawValue: 1), bootstrap: nil, configuration: .zero)
    }

    func admit(_ hello: Hello) -> Admission { .accepted }

    func receive(_ request: PeerRequest, reply: any ReplyPath) {
        switch request {
        case .forward(let write): writes.withLock { $0.append((write.id, reply)) }
        case .vote(let vote):
            reply.send(.vote(VoteReply(phase: vote.phase, round: vote.round, term: vote.term, isGranted: true)))
        default: break
        }
    }
}

/// Records what a member hears. On a bare stream, it returns credit only when it is told to.
private final class Follower: PeerLinkObserver, RPCStreamHandler, HostWire.Listener {
    enum Event: Equatable {
        case output(UInt64)
        case failure(UInt64, RaftError.Code, RaftError.Outcome)
        case vote
        case end(String)
    }

    private let recorded = Locked<[Event]>([])
    /// The credit that is held back; nil once it is returned.
    private let withheld = Locked<Int?>(0)

    /// Returns the events once there are `count`, or the link has ended.
    func events(_ count: Int) async throws -> [Event] {
        try await eventually("\(count) events have arrived", limit: .seconds(300)) {
            recorded.withLock { events in
                if case .end? = events.last { true } else { events.count >= count }
            }
        }
        return recorded.withLock { $0 }
    }

    func resume(_ stream: RPCStream) { stream.consumed(withheld.withLock { $0.take() } ?? 0) }

    private func record(_ event: Event) { recorded.withLock { $0.append(event) } }

    func linkOpened(_ incarnation: Incarnation) {}
    func linkClosed(_ reason: LinkFailure) { record(.end(reason.reason)) }
    func linkReceived(_ reply: PeerReply) {
        guard case .forward(let reply) = reply else { return record(.vote) }
        switch reply.result {
        case .success: record(.output(reply.id))
        case .failure(let error): record(.failure(reply.id, error.code, error.outcome))
        }
    }

    func streamFinished(_ stream: RPCStream) {}
    func streamEnded(_ status: RPCStatus?, on stream: RPCStream) { record(.end(status?.message ?? "")) }
    func streamReceived(_ message: [UInt8], on stream: RPCStream) {
        let isWithheld = withheld.withLock { total in
            total? += message.count
            return total != nil
        }
        if !isWithheld { stream.consumed(message.count) }
        if let reply = try? PeerCodec.decodeReply(message) { linkReceived(reply) }
    }

    func opened(_ session: HostWire.Session) {}
    func received(_ bytes: [UInt8], isBulk: Bool) { record(isBulk ? .output(UInt64(bytes[0])) : .vote) }
    func ended(_ reason: String, isBroken: Bool) { record(.end(reason)) }
}

@Suite("The outputs of forwarded writes", .live, .timeLimit(.minutes(20)))
struct ForwardedOutputsTests {
    /// Outputs of a megabyte each: twice as many as a stream buffers otherwise.
    private static let ids: ClosedRange<UInt64> = 1...32
    private static let outputs = ids.map(Follower.Event.output)
    private static let vote = PeerRequest.vote(
        VoteRequest(phase: .vote, term: 3, candidate: 2, lastLog: .zero, round: 1))
    private static let retire = Method(id: 999, name: "Retire", purpose: .peer, roles: [.peer])

    private let authority: TestAuthority
    private let loop = NIOLoop(MultiThreadedEventLoopGroup.singleton.next())
    private let leader = Node(1)
    private let follower = Follower()

    init() throws { authority = try TestAuthority() }

    private func server(_ tls: TLSContext, stallTimeout: Duration = .seconds(300)) throws -> RPCServer {
        var limits = TransportLimits()
        limits.stallTimeout = stallTimeout
        return try RPCServer(listen: "127.0.0.1:0", tls: tls, group: loop.eventLoop, limits: limits)
    }

    private static func write(_ id: UInt64, ends: [Int]? = nil) -> PeerRequest {
        var write = ForwardRequest(
            sender: 2, id: id, kind: .command, onlyInTerm: nil, timeout: nil, caller: nil, payload: [1, 2])
        write.ends = ends
        return .forward(write)
    }

    /// Answers all writes in one pass of the loop, as a leader does when it applies a batch.
    private func answerBurst() async throws {
        try await eventually("the writes have arrived") { leader.writes.withLock { $0.count } == Self.ids.count }
        try await loop.eventLoop.submit { [leader] in
            let output = [UInt8](repeating: 7, count: 1_000_000)
            for (id, path) in leader.writes.withLock({ $0 }) {
                path.send(.forward(ForwardReply(id: id, result: .success(output))))
            }
        }.get()
    }

    /// Opens a link whose member takes the first output of a burst, and no more until it resumes.
    private func backloggedLink(to server: RPCServer) async throws -> (RPCConnection, RPCStream) {
        var table = PeerService.table(leader, .peer, callers: CallerCheck([server.tls]) { _, _ in }) { _ in nil }
        // This is a server's stop without its deadline, which a busy machine could miss.
        table.add(
            Self.retire,
            .connected { call, connection in
                connection.outbox.post(.retire("the server is stopping"))
                call.respond([])
            })
        server.serve(.peer, table, on: loop.eventLoop)
        server.start()
        var limits = TransportLimits()
        limits.streamCredit = 500_000
        let connection = try await RPCConnection.connect(
            to: "127.0.0.1:\(server.port)", tls: authority.context(.peer, "2"), purpose: .peer,
            on: MultiThreadedEventLoopGroup.singleton, timeout: .seconds(20), limits: limits)
        _ = try await connection.call(PeerService.hello(.peer), PeerCodec.encode(Node(2).hello), timeout: .seconds(20))
        let stream = connection.open(PeerService.link(.peer), follower)
        for id in Self.ids { stream.send(PeerCodec.encode(Self.write(id))) }
        try await answerBurst()
        try #require(await follower.events(1).first == .output(1))
        return (connection, stream)
    }

    @Test("A burst of large outputs arrives in order, and the link stays open")
    func burst() async throws {
        let servers = try ["1", "2"].map { try server(authority.context(.peer, $0)) }
        let transports = servers.map { TLSTransport(server: $0, tls: $0.tls, loop: loop) }
        try transports[0].start(leader)
        try transports[1].start(Node(2))
        let link = transports[1].connect(to: 1, at: "127.0.0.1:\(servers[0].port)", observer: follower)
        for id in Self.ids { link.send(Self.write(id)) }
        try await answerBurst()
        #expect(try await follower.events(Self.ids.count) == Self.outputs)
        link.send(Self.vote)
        #expect(try await follower.events(Self.ids.count + 1).last == .vote)
        for transport in transports { transport.stop() }
        for server in servers { await server.stop() }
    }

    @Test("While outputs wait, other replies overtake them, and further writes are refused behind them")
    func backlog() async throws {
        let server = try server(authority.context(.peer, "1"))
        let (connection, stream) = try await backloggedLink(to: server)
        stream.send(PeerCodec.encode(Self.write(33, ends: [1, 2])))
        stream.send(PeerCodec.encode(Self.vote))
        #expect(try await follower.events(2) == [.output(1), .vote])
        #expect(leader.writes.withLock { $0.count } == Self.ids.count)

        follower.resume(stream)
        let refusals = [33, 34].map { Follower.Event.failure($0, .overloaded, .nothingHappened) }
        #expect(try await follower.events(35).filter { $0 != .vote } == Self.outputs + refusals)

        stream.send(PeerCodec.encode(Self.write(35)))
        try await eventually("writes are taken again") { leader.writes.withLock { $0.last?.id } == 35 }
        await connection.close()
        await server.stop()
    }

    @Test("A member that answers pings but takes no outputs is cut off")
    func stall() async throws {
        let server = try server(authority.context(.peer, "1"), stallTimeout: .seconds(2))
        let (connection, _) = try await backloggedLink(to: server)
        try await eventually("the connection is closed", limit: .seconds(300)) { !connection.isOpen }
        await server.stop()
    }

    @Test("A backlog takes a limited number of replies, however small they are")
    func endlessRefusals() throws {
        let stream = RPCStream(
            Outbox { _ in true }, PeerMethods.link, principal: try Principal(cluster: "test", node: 2))
        while !stream.isBacklogged { try #require(stream.sendReply([UInt8](repeating: 0, count: 4 << 20))) }
        #expect((0..<RPCStream.maximumBacklogCount).allSatisfy { _ in stream.sendReply([]) })
        #expect(!stream.sendReply([]))
        stream.left(4 << 20)
        #expect(stream.sendReply([0]) && stream.isBacklogged && stream.sendReply([0]))
    }

    @Test("A leader that stops sends the waiting outputs first, and takes no further writes")
    func stop() async throws {
        let server = try server(authority.context(.peer, "1"))
        let (connection, stream) = try await backloggedLink(to: server)
        _ = try await connection.call(Self.retire, [], timeout: .seconds(20))
        stream.send(PeerCodec.encode(Self.write(33)))
        follower.resume(stream)
        #expect(try await follower.events(33) == Self.outputs + [.end("the server is stopping")])
        #expect(leader.writes.withLock { $0.count } == Self.ids.count)
        await server.stop()
    }

    @Test("A burst of large replies between hosts arrives in order, and the light lane overtakes it")
    func hosts() async throws {
        let servers = try ["1", "2"].map { try server(authority.context(.peer, $0)) }
        let wires = servers.map {
            HostWire(
                server: $0, peerServer: nil, routes: PeerRoutes($0.tls), admitted: nil, loop: loop,
                limits: TransportLimits())
        }
        wires[0].start { _, session in
            for id in Self.ids { session.send([UInt8](repeating: UInt8(id), count: 1_000_000), isBulk: true) }
            session.send([0], isBulk: false)
            return Follower()
        }
        wires[1].dial(1, at: "127.0.0.1:\(servers[0].port)", follower)
        #expect(try await follower.events(33) == [.vote] + Self.outputs)
        for server in servers { await server.stop() }
    }
}
