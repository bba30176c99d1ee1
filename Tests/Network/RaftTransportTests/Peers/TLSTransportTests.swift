import NIOCore
import NIOPosix
import Raft
import RaftTransport
import TestSupport
import Testing

/// A node as a transport sees it. It answers votes and records what it receives.
private final class TestNode: PeerReceiver {
    let id: NodeID
    let cluster: String
    let refuses = Locked<String?>(nil)
    let removes = Locked(false)
    let admitted = Locked<[Hello]>([])
    /// The nodes whose connections ended without a close message.
    let broken: AsyncStream<NodeID>
    private let breaks: AsyncStream<NodeID>.Continuation
    let requests: AsyncStream<PeerRequest>
    private let feed: AsyncStream<PeerRequest>.Continuation
    let loop: NIOLoop
    let wasOnLoop = Locked(true)
    let bulk: any EventLoop
    let wasSnapshotOnBulk = Locked(true)

    init(_ id: NodeID, cluster: String = "test", loop: NIOLoop, bulk: any EventLoop) {
        self.id = id
        self.cluster = cluster
        self.loop = loop
        self.bulk = bulk
        (requests, feed) = AsyncStream.makeStream(of: PeerRequest.self)
        (broken, breaks) = AsyncStream.makeStream(of: NodeID.self)
    }

    func connectionBroke(from peer: NodeID) { breaks.yield(peer) }
    func endBreaks() { breaks.finish() }
    func endRequests() { feed.finish() }

    var hello: Hello {
        Hello(
            cluster: cluster, node: id, incarnation: Incarnation(rawValue: id.rawValue + 100), bootstrap: 7,
            configuration: LogID(term: 1, index: 1))
    }

    func admit(_ hello: Hello) -> Admission {
        admitted.withLock { $0.append(hello) }
        if removes.withLock({ $0 }) { return .removed("node \(hello.node) was removed") }
        return refuses.withLock { $0 }.map { .refused($0) } ?? .accepted
    }

    func receive(_ request: PeerRequest, reply: any ReplyPath) {
        let (place, wasThere) =
            if case .snapshot = request { (bulk, wasSnapshotOnBulk) } else { (loop.eventLoop, wasOnLoop) }
        if !place.inEventLoop { wasThere.withLock { $0 = false } }
        feed.yield(request)
        switch request {
        case .vote(let vote):
            reply.send(.vote(VoteReply(phase: vote.phase, round: vote.round, term: vote.term, isGranted: true)))
        case .append(let append):
            reply.send(
                .append(
                    AppendReply(
                        term: append.term, stream: append.stream, sequence: 9,
                        outcome: .accepted(through: append.last.index))))
        case .heartbeat(let heartbeat):
            reply.send(
                .heartbeat(
                    HeartbeatReply(
                        term: heartbeat.term, stream: heartbeat.stream, round: heartbeat.round, isRejected: false)))
        case .snapshot(let piece):
            reply.send(
                .snapshot(
                    SnapshotReply(
                        term: piece.term, stream: piece.stream, snapshot: piece.manifest.id,
                        outcome: .received(through: piece.offset + UInt64(piece.bytes.count)))))
        case .forward(let forward):
            reply.send(.forward(ForwardReply(id: forward.id, result: .success(forward.payload))))
        case .timeoutNow, .readIndex: break
        }
    }
}

private final class LinkRecorder: PeerLinkObserver {
    enum Event: Equatable, Sendable {
        case opened
        case reply(PeerReply)
        case closed(String)
    }
    let lifetime = Locked<Incarnation?>(nil)
    let isRemoval = Locked(false)
    let events: AsyncStream<Event>
    private let feed: AsyncStream<Event>.Continuation
    private let place: (any EventLoop)?
    let wasThere = Locked(true)
    init(expectedOn place: (any EventLoop)? = nil) {
        self.place = place
        (events, feed) = AsyncStream.makeStream(of: Event.self)
    }
    func linkOpened(_ incarnation: Incarnation) {
        if let place, !place.inEventLoop { wasThere.withLock { $0 = false } }
        lifetime.withLock { $0 = incarnation }
        feed.yield(.opened)
    }
    func linkReceived(_ reply: PeerReply) {
        if let place, !place.inEventLoop { wasThere.withLock { $0 = false } }
        feed.yield(.reply(reply))
    }
    func linkClosed(_ reason: LinkFailure) {
        isRemoval.withLock { $0 = reason.isRemoval }
        feed.yield(.closed(reason.reason))
        feed.finish()
    }

    /// The reason, if the first event is that the link was closed.
    func refusal() async -> String? {
        for await event in events {
            if case .closed(let reason) = event { return reason }
            return nil
        }
        return nil
    }
}

/// A node with its server and transport on its own loop. Connections are accepted on another one.
private struct Member {
    let node: TestNode
    let server: RPCServer
    let transport: TLSTransport
    var address: String { "127.0.0.1:\(server.port)" }

    init(
        _ id: NodeID, _ authority: TestAuthority, name: String? = nil, cluster: String = "test", starts: Bool = true
    ) throws {
        let loops = Array(MultiThreadedEventLoopGroup.singleton.makeIterator())
        let loop = NIOLoop(loops[Int(id.rawValue) % loops.count])
        let tls = try authority.context(.peer, name ?? "\(id)", cluster: cluster)
        let bulk = loops[(Int(id.rawValue) + 1) % loops.count]
        node = TestNode(id, cluster: cluster, loop: loop, bulk: bulk)
        server = try RPCServer(listen: "127.0.0.1:0", tls: tls, group: MultiThreadedEventLoopGroup.singleton)
        transport = TLSTransport(server: server, tls: tls, loop: loop, bulk: bulk)
        if starts { try transport.start(node) }
    }

    func stop() async {
        transport.stop()
        await server.stop()
    }
}

/// Forwards bytes between two sockets until it is cut, which ends only the connection, at both ends.
private final class Relay: Sendable {
    private final class Pass: ChannelInboundHandler, Sendable {
        typealias InboundIn = ByteBuffer
        private let other: any Channel
        init(to other: any Channel) { self.other = other }
        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            other.writeAndFlush(unwrapInboundIn(data), promise: nil)
        }
        func channelInactive(context: ChannelHandlerContext) { other.close(promise: nil) }
    }
    private let channels = Locked<[any Channel]>([])
    private let listener = Locked<(any Channel)?>(nil)
    var address: String { "127.0.0.1:\(listener.withLock { $0?.localAddress?.port ?? 0 })" }
    var connectionCount: Int { channels.withLock { $0.count / 2 } }

    init(to port: Int) async throws {
        let group = MultiThreadedEventLoopGroup.singleton
        let channel = try await ServerBootstrap(group: group).childChannelInitializer { [channels] near in
            ClientBootstrap(group: near.eventLoop).channelInitializer { $0.pipeline.addHandler(Pass(to: near)) }
                .connect(host: "127.0.0.1", port: port).flatMap { far in
                    channels.withLock { $0 += [near, far] }
                    return near.pipeline.addHandler(Pass(to: far))
                }
        }.bind(host: "127.0.0.1", port: 0).get()
        listener.withLock { $0 = channel }
    }

    func cut() async {
        try? await listener.withLock { $0 }?.close()
        for channel in channels.withLock({ $0 }) { channel.close(promise: nil) }
    }
}

@Suite("The TLS transport", .live, .timeLimit(.minutes(20)))
struct TLSTransportTests {
    private let authority: TestAuthority
    init() throws { authority = try TestAuthority() }

    private func vote(_ candidate: NodeID, round: UInt64 = 1) -> PeerRequest {
        .vote(VoteRequest(phase: .vote, term: 3, candidate: candidate, lastLog: .zero, round: round))
    }

    private func granted(_ round: UInt64) -> LinkRecorder.Event {
        .reply(.vote(VoteReply(phase: .vote, round: round, term: 3, isGranted: true)))
    }

    @Test("A prepared connection is opened without a link, and a later link uses it")
    func prepared() async throws {
        let one = try Member(1, authority)
        let two = try Member(2, authority)
        let relay = try await Relay(to: two.server.port)
        one.transport.prepareConnection(to: 2, at: relay.address)
        while one.node.admitted.withLock({ $0.isEmpty }) { try await Task.sleep(for: .milliseconds(5)) }
        let recorder = LinkRecorder()
        let link = one.transport.connect(to: 2, at: relay.address, observer: recorder)
        link.send(vote(1))
        #expect(await recorder.events.contains(granted(1)))
        #expect(relay.connectionCount == 1)
        link.close()
        await relay.cut()
        await one.stop()
        await two.stop()
    }

    @Test("Entries with a long way to go arrive unchanged, whether they can be compressed or not")
    func longWay() async throws {
        let one = try Member(1, authority)
        let two = try Member(2, authority)
        let link = one.transport.connect(to: 2, at: two.address, observer: LinkRecorder())
        var received = two.node.requests.makeAsyncIterator()
        var generator = SplitMix(state: 5)
        let random = (0..<50_000).map { _ in UInt8.random(in: 0 ... .max, using: &generator) }
        for payload in [[UInt8](repeating: 7, count: 100_000), random, [1], [UInt8](repeating: 8, count: 1 << 20)] {
            var builder = EntryBatch.Builder(first: 1, term: 3)
            builder.append(.command, payload)
            var request = AppendRequest(
                term: 3, leader: 1, stream: StreamID(rawValue: 4), sequence: 1, previous: .zero, leaderCommit: 0,
                entries: [builder.finish()!])
            request.isLongWay = true
            link.send(.append(request))
            #expect(await received.next() == .append(request))
        }
        link.close()
        await one.stop()
        await two.stop()
    }

    @Test("Snapshots use a separate loop at both ends and arrive in the order sent")
    func snapshots() async throws {
        let one = try Member(1, authority)
        let two = try Member(2, authority)
        let manifest = SnapshotManifest(
            id: SnapshotID(builder: Incarnation(rawValue: 5), number: 7), last: LogID(term: 3, index: 9),
            configuration: try ClusterConfiguration(voters: [.init(id: 1, address: "a:1")]),
            configurationID: LogID(term: 0, index: 1), bootstrap: 9, byteCount: 8 << 20, checksum: 1)
        let recorder = LinkRecorder(expectedOn: one.node.bulk)
        let link = one.transport.connectForSnapshot(to: 2, at: two.address, observer: recorder)
        let bytes = [UInt8](repeating: 3, count: 256 << 10)
        var events = recorder.events.makeAsyncIterator()
        // Some are sent before the link has opened, and some after.
        for number in 0..<16 as Range<UInt64> {
            if number == 8 { #expect(await events.next() == .opened) }
            link.send(
                .snapshot(
                    SnapshotRequest(
                        term: 3, leader: 1, stream: StreamID(rawValue: 4), manifest: manifest, offset: number << 18,
                        checksum: 2,
                        bytes: bytes)))
        }
        for number in 1...16 as ClosedRange<UInt64> {
            #expect(
                await events.next()
                    == .reply(
                        .snapshot(
                            SnapshotReply(
                                term: 3, stream: StreamID(rawValue: 4), snapshot: manifest.id,
                                outcome: .received(through: number << 18)))))
        }
        #expect(two.node.wasSnapshotOnBulk.withLock { $0 } && recorder.wasThere.withLock { $0 })
        link.close()
        await one.stop()
        await two.stop()
    }

    @Test("A link opens once both sides accept each other's hello message, and carries requests and replies")
    func exchange() async throws {
        let one = try Member(1, authority)
        let two = try Member(2, authority)
        let recorder = LinkRecorder()
        let link = one.transport.connect(to: 2, at: two.address, observer: recorder)
        var events = recorder.events.makeAsyncIterator()
        #expect(await events.next() == .opened)
        #expect(recorder.lifetime.withLock { $0 } == two.node.hello.incarnation)
        #expect(one.node.admitted.withLock { $0 } == [two.node.hello])
        #expect(two.node.admitted.withLock { $0 } == [one.node.hello])
        for round in 1...50 as ClosedRange<UInt64> {
            link.send(vote(1, round: round))
            #expect(await events.next() == granted(round))
        }
        // The node's own loop, whichever loop accepted the connection.
        #expect(two.node.wasOnLoop.withLock { $0 })
        link.close()
        await one.stop()
        await two.stop()
    }

    @Test("A link stays open while the peer's other address is tried")
    func twoAddresses() async throws {
        let (one, two) = (try Member(1, authority), try Member(2, authority))
        let recorder = LinkRecorder()
        let link = one.transport.connect(to: 2, at: two.address, observer: recorder)
        let name = two.address.replacing("127.0.0.1", with: "localhost")
        let other = one.transport.connect(to: 2, at: name, observer: LinkRecorder())
        var events = recorder.events.makeAsyncIterator()
        #expect(await events.next() == .opened)
        for round in 1...20 as ClosedRange<UInt64> {
            link.send(vote(1, round: round))
            #expect(await events.next() == granted(round))
        }
        other.close()
        link.close()
        await one.stop()
        await two.stop()
    }

    @Test("No forwarded write is lost, however many are sent before the link has opened")
    func earlyForwards() async throws {
        let one = try Member(1, authority)
        let two = try Member(2, authority)
        let recorder = LinkRecorder()
        let link = one.transport.connect(to: 2, at: two.address, observer: recorder)
        for id in 1...300 as ClosedRange<UInt64> {
            link.send(.forward(ForwardRequest(sender: 1, id: id, kind: .command, payload: [UInt8(id % 251)])))
        }
        var events = recorder.events.makeAsyncIterator()
        #expect(await events.next() == .opened)
        for id in 1...300 as ClosedRange<UInt64> {
            #expect(await events.next() == .reply(.forward(ForwardReply(id: id, result: .success([UInt8(id % 251)])))))
        }
        link.close()
        await one.stop()
        await two.stop()
    }

    @Test("Large appends arrive complete, with heartbeats between them")
    func appends() async throws {
        let one = try Member(1, authority)
        let two = try Member(2, authority)
        let recorder = LinkRecorder()
        let link = one.transport.connect(to: 2, at: two.address, observer: recorder)
        var appends: [PeerRequest] = []
        var previous = LogID.zero
        for number in 1...5 as ClosedRange<UInt64> {
            var builder = EntryBatch.Builder(first: previous.index.next, term: 3)
            builder.append(.command, [UInt8](repeating: UInt8(number), count: 1 << 20))
            let batch = builder.finish()!
            let append = AppendRequest(
                term: 3, leader: 1, stream: StreamID(rawValue: 5), sequence: 9, previous: previous, leaderCommit: 0,
                entries: [batch])
            previous = batch.last
            appends.append(.append(append))
        }
        let heartbeat = PeerRequest.heartbeat(
            HeartbeatRequest(
                term: 3, leader: 1, stream: StreamID(rawValue: 5), round: 1, commit: 0, leaderCommit: 0))
        // Messages sent before the link has opened are kept until then.
        for append in appends { link.send(append) }
        link.send(heartbeat)
        var got: [PeerRequest] = []
        for await request in two.node.requests {
            got.append(request)
            if got.count == 6 { break }
        }
        #expect(got.filter { $0 != heartbeat } == appends)
        #expect(got.contains(heartbeat))
        link.close()
        await one.stop()
        await two.stop()
    }

    @Test("Several links to one peer share a connection, and each gets its own replies")
    func sharing() async throws {
        let one = try Member(1, authority)
        let two = try Member(2, authority)
        let recorders = (0..<3).map { _ in LinkRecorder() }
        let links = recorders.map { one.transport.connect(to: 2, at: two.address, observer: $0) }
        for recorder in recorders {
            var events = recorder.events.makeAsyncIterator()
            #expect(await events.next() == .opened)
        }
        // One check before any request. After that each request is checked again.
        #expect(two.node.admitted.withLock { $0.count } == 1)
        for (number, recorder) in recorders.enumerated() {
            var events = recorder.events.makeAsyncIterator()
            links[number].send(vote(1, round: UInt64(number)))
            #expect(await events.next() == granted(UInt64(number)))
        }
        // Closing one link does not affect the others.
        links[0].close()
        links[0].send(vote(1, round: 99))
        links[1].send(vote(1, round: 77))
        for await request in two.node.requests where request == vote(1, round: 77) { break }
        await one.stop()
        await two.stop()
    }

    @Test("If the peer refuses this node, the link reports the reason")
    func refusedThere() async throws {
        let one = try Member(1, authority)
        let two = try Member(2, authority)
        two.node.refuses.withLock { $0 = "node 1 was removed by configuration 9@4" }
        let recorder = LinkRecorder()
        _ = one.transport.connect(to: 2, at: two.address, observer: recorder)
        #expect(await recorder.refusal()?.contains("node 1 was removed by configuration 9@4") == true)
        await one.stop()
        await two.stop()
    }

    @Test("Only the removed node itself is told that it was removed")
    func removed() async throws {
        let one = try Member(1, authority)
        let two = try Member(2, authority)
        two.node.removes.withLock { $0 = true }
        let recorder = LinkRecorder()
        _ = one.transport.connect(to: 2, at: two.address, observer: recorder)
        #expect(await recorder.refusal()?.contains("node 1 was removed") == true)
        #expect(recorder.isRemoval.withLock { $0 })
        let other = LinkRecorder()
        _ = two.transport.connect(to: 1, at: one.address, observer: other)
        #expect(await other.refusal()?.contains("node 1 was removed") == true)
        #expect(!other.isRemoval.withLock { $0 }, "the other node was removed")
        await one.stop()
        await two.stop()
    }

    @Test("Each new link on an open connection checks again whether the peer is admitted")
    func admittedAnew() async throws {
        let one = try Member(1, authority)
        let two = try Member(2, authority)
        let first = LinkRecorder()
        _ = one.transport.connect(to: 2, at: two.address, observer: first)
        var events = first.events.makeAsyncIterator()
        #expect(await events.next() == .opened)
        one.node.refuses.withLock { $0 = "another incarnation of node 2 is the member" }
        let second = LinkRecorder()
        _ = one.transport.connect(to: 2, at: two.address, observer: second)
        #expect(await second.refusal()?.contains("another incarnation of node 2 is the member") == true)
        guard case .closed? = await events.next() else {
            Issue.record("the old link stayed open")
            return
        }
        await one.stop()
        await two.stop()
    }

    @Test("If this node refuses the peer, the link reports the reason")
    func refusedHere() async throws {
        let one = try Member(1, authority)
        let two = try Member(2, authority)
        one.node.refuses.withLock { $0 = "another bootstrap" }
        let recorder = LinkRecorder()
        _ = one.transport.connect(to: 2, at: two.address, observer: recorder)
        #expect(await recorder.refusal()?.contains("another bootstrap") == true)
        await one.stop()
        await two.stop()
    }

    @Test("No link opens to a node whose certificate names another node")
    func wrongPeer() async throws {
        let one = try Member(1, authority)
        let two = try Member(2, authority)
        let recorder = LinkRecorder()
        _ = one.transport.connect(to: 3, at: two.address, observer: recorder)
        let reason = await recorder.refusal()
        #expect(reason?.contains("peer certificate names raft://test/peer/2, but node 3 was dialled") == true)
        #expect(two.node.admitted.withLock { $0.isEmpty })
        await one.stop()
        await two.stop()
    }

    @Test("A peer that sends a request in another node's name is disconnected, and the request is dropped")
    func spoofing() async throws {
        let one = try Member(1, authority)
        let two = try Member(2, authority)
        let recorder = LinkRecorder()
        let link = one.transport.connect(to: 2, at: two.address, observer: recorder)
        link.send(vote(3))
        var events = recorder.events.makeAsyncIterator()
        #expect(await events.next() == .opened)
        guard case .closed(let reason)? = await events.next() else {
            Issue.record("the link stayed open")
            return
        }
        #expect(reason.contains("node 1 sent a request in the name of node 3"))
        // A valid request on a new link is the first to arrive.
        let again = LinkRecorder()
        let second = one.transport.connect(to: 2, at: two.address, observer: again)
        second.send(vote(1, round: 5))
        for await request in two.node.requests {
            #expect(request == vote(1, round: 5))
            break
        }
        await one.stop()
        await two.stop()
    }

    @Test("A node does not start with another node's certificate")
    func ownCertificate() throws {
        let wrong = try Member(1, authority, name: "2", starts: false)
        let error = #expect(throws: RaftError.self) { try wrong.transport.start(wrong.node) }
        #expect(error?.message.contains("raft://test/peer/1") == true)
    }

    @Test("Links close when the peer stops, and a new connection is made when it returns")
    func broken() async throws {
        let one = try Member(1, authority)
        let two = try Member(2, authority)
        let recorder = LinkRecorder()
        let link = one.transport.connect(to: 2, at: two.address, observer: recorder)
        var events = recorder.events.makeAsyncIterator()
        #expect(await events.next() == .opened)
        await two.stop()
        guard case .closed? = await events.next() else {
            Issue.record("the link stayed open")
            return
        }
        #expect(await events.next() == nil)
        link.send(vote(1))
        let three = try Member(2, authority)
        let again = LinkRecorder()
        let second = one.transport.connect(to: 2, at: three.address, observer: again)
        var more = again.events.makeAsyncIterator()
        #expect(await more.next() == .opened)
        second.send(vote(1, round: 8))
        #expect(await more.next() == granted(8))
        await one.stop()
        await three.stop()
    }

    @Test("The link of a member that was removed is closed, and the member learns the reason when it reconnects")
    func removedMeanwhile() async throws {
        let one = try Member(1, authority)
        let two = try Member(2, authority)
        let recorder = LinkRecorder()
        let link = one.transport.connect(to: 2, at: two.address, observer: recorder)
        var events = recorder.events.makeAsyncIterator()
        #expect(await events.next() == .opened)
        link.send(vote(1))
        #expect(await events.next() == granted(1))
        two.node.removes.withLock { $0 = true }
        link.send(vote(1, round: 8))
        guard case .closed(let reason)? = await events.next() else {
            Issue.record("the link stayed open")
            return
        }
        #expect(reason.contains("the members have changed since its hello"), "\(reason)")
        #expect(!recorder.isRemoval.withLock { $0 }, "its hello message is outdated")
        let again = LinkRecorder()
        _ = one.transport.connect(to: 2, at: two.address, observer: again)
        #expect(await again.refusal()?.contains("node 1 was removed") == true)
        #expect(again.isRemoval.withLock { $0 })
        await one.stop()
        await two.stop()
        two.node.endRequests()
        var served = 0
        for await _ in two.node.requests { served += 1 }
        #expect(served == 1)
    }

    @Test("A connection that ends without a close message is reported, and no other")
    func withoutGoodbye() async throws {
        let two = try Member(2, authority)
        let relay = try await Relay(to: two.server.port)
        let (leaving, dying) = (try Member(3, authority), try Member(1, authority))
        // One connection carries two links, and its end is reported once.
        for (member, address) in [(leaving, two.address), (dying, relay.address), (dying, relay.address)] {
            let recorder = LinkRecorder()
            let link = member.transport.connect(to: 2, at: address, observer: recorder)
            var events = recorder.events.makeAsyncIterator()
            #expect(await events.next() == .opened)
            // The other end learns of a link with its first bytes.
            link.send(vote(member.node.id))
            #expect(await events.next() == granted(1))
        }
        await leaving.stop()
        await relay.cut()
        var broken = two.node.broken.makeAsyncIterator()
        #expect(await broken.next() == 1)
        await dying.stop()
        await two.stop()
        two.node.endBreaks()
        #expect(await broken.next() == nil)
    }

    @Test("A probe detects that nothing listens at an address, given as a number or a name")
    func probes() async throws {
        let one = try Member(1, authority)
        let (told, tell) = AsyncStream.makeStream(of: String.self)
        let gone = try Member(2, authority)
        let port = gone.server.port
        await gone.stop()
        for address in [one.address, "no address", "192.0.2.1.nowhere.invalid:1"] {
            one.transport.probe(2, at: address) { tell.yield(address) }
        }
        var answers = told.makeAsyncIterator()
        for address in ["127.0.0.1:\(port)", "localhost:\(port)"] {
            one.transport.probe(2, at: address) { tell.yield(address) }
            #expect(await answers.next() == address)
        }
        // Before the stop: the probe of this member repeats its attempt, which would then be refused.
        tell.finish()
        await one.stop()
        #expect(await answers.next() == nil)
    }

    @Test("An invalid address is reported and does not affect other peers")
    func nobody() async throws {
        let one = try Member(1, authority)
        let recorder = LinkRecorder()
        _ = one.transport.connect(to: 2, at: "no port here", observer: recorder)
        #expect(await recorder.refusal()?.contains("write host:port") == true)
        await one.stop()
    }
}
