import TestSupport
import Testing

@testable import Raft

@Suite("Members that are not at the address in the log")
struct FallbackTransportTests {
    /// A transport that can connect only to the open addresses.
    private final class Stage: Transport {
        final class Link: PeerLink {
            let address: String
            let observer: any PeerLinkObserver
            let state = Locked<(sent: [PeerRequest], isClosed: Bool)>(([], false))
            init(_ address: String, _ observer: any PeerLinkObserver) {
                self.address = address
                self.observer = observer
            }
            var sentCount: Int { state.withLock { $0.sent.count } }
            var isClosed: Bool { state.withLock { $0.isClosed } }
            func send(_ request: PeerRequest) { state.withLock { $0.sent.append(request) } }
            func close() { state.withLock { $0.isClosed = true } }
        }
        let links = Locked<[Link]>([])
        let refused = Locked<[String]>([])
        func start(_ receiver: any PeerReceiver) throws {}
        func connect(to peer: NodeID, at address: String, observer: any PeerLinkObserver) -> any PeerLink {
            let link = Link(address, observer)
            links.withLock { $0.append(link) }
            return link
        }
        func probe(_ peer: NodeID, at address: String, refused: @escaping @Sendable () -> Void) {
            if self.refused.withLock({ $0.contains(address) }) { refused() }
        }
        func stop() {}
        /// Every address that was dialled, in order.
        var dialled: [String] { links.withLock { $0.map(\.address) } }
        subscript(position: Int) -> Link { links.withLock { $0[position] } }
    }

    private final class Observer: PeerLinkObserver {
        let events = Locked<[String]>([])
        func linkOpened(_ incarnation: Incarnation) { events.withLock { $0.append("opened \(incarnation.rawValue)") } }
        func linkReceived(_ reply: PeerReply) { events.withLock { $0.append("reply") } }
        func linkClosed(_ reason: LinkFailure) { events.withLock { $0.append("closed: \(reason)") } }
        var all: [String] { events.withLock { $0 } }
    }

    private let stage = Stage()
    private let loop = ManualLoop()
    private let observer = Observer()
    private let notes = Locked<[String]>([])
    private let mailbox: MessageQueue<Message>

    init() { mailbox = MessageQueue(loop: loop) }

    private func transport(_ addresses: [NodeID: String] = [:]) -> FallbackTransport {
        var settings = Configuration(id: 1)
        settings.addresses = addresses
        return FallbackTransport(stage, loop: loop, mailbox: mailbox, settings: settings) { [notes] note in
            notes.withLock { $0.append(note.text) }
        }
    }

    private let heartbeat = PeerRequest.heartbeat(
        HeartbeatRequest(term: 1, leader: 1, stream: StreamID(1), round: 0, commit: 0, leaderCommit: 0))

    @Test("A member whose address never changed is dialled there on the transport's own link")
    func plain() {
        let transport = transport()
        let link = transport.connect(to: 2, at: "a:1", observer: observer)
        #expect(link === stage[0] && stage[0].observer === observer)
    }

    @Test("A member that does not answer at its new address is dialled at its old one")
    func wrongAddress() {
        let transport = transport()
        _ = transport.connect(to: 2, at: "a:1", observer: Observer())
        let link = transport.connect(to: 2, at: "wrong:1", observer: observer)
        #expect(stage.dialled == ["a:1", "wrong:1"])
        stage[1].observer.linkClosed(LinkFailure("refused"))
        #expect(stage.dialled == ["a:1", "wrong:1", "a:1"])
        link.send(heartbeat)
        #expect(stage[2].sentCount == 0, "the link is not open yet")
        stage[2].observer.linkOpened(Incarnation(rawValue: 7))
        link.send(heartbeat)
        #expect(stage[2].sentCount == 1 && observer.all == ["opened 7"])
        #expect(notes.withLock { $0 }.map { $0.contains("does not answer at wrong:1; using a:1 instead") } == [true])
        stage[2].observer.linkClosed(LinkFailure("gone"))
        #expect(observer.all == ["opened 7", "closed: gone"])
        // Once the member answers at the new address, the old one is forgotten.
        _ = transport.connect(to: 2, at: "wrong:1", observer: observer)
        stage[3].observer.linkOpened(Incarnation(rawValue: 7))
        #expect(transport.connect(to: 2, at: "wrong:1", observer: observer) === stage[4])
    }

    @Test("After a short wait for a silent address the next one is dialled, and a late answer is ignored")
    func silentAddress() {
        let transport = transport()
        _ = transport.connect(to: 2, at: "a:1", observer: Observer())
        let link = transport.connect(to: 2, at: "silent:1", observer: observer)
        loop.advance(.ms(99))
        #expect(stage.dialled.count == 2)
        loop.advance(.ms(1))
        #expect(stage.dialled == ["a:1", "silent:1", "a:1"])
        stage[2].observer.linkOpened(Incarnation(rawValue: 7))
        #expect(stage[1].isClosed && !stage[2].isClosed)
        stage[1].observer.linkOpened(Incarnation(rawValue: 8))
        stage[1].observer.linkClosed(LinkFailure("late"))
        #expect(observer.all == ["opened 7"])
        link.close()
        #expect(stage[2].isClosed)
    }

    @Test("If no address answers, the error names each address with its reason")
    func nowhere() {
        let transport = transport()
        transport.remember([Desk<LeaderRules>.configuration([1, 2])])
        _ = transport.connect(to: 2, at: "b:1", observer: observer)
        stage[0].observer.linkClosed(LinkFailure("b:1: refused"))
        stage[1].observer.linkClosed(LinkFailure("no such host"))
        #expect(observer.all == ["closed: b:1: refused; node-2: no such host"])
    }

    @Test("A member found at the operator's address is reported to the node until the log contains that address")
    func given() {
        let transport = transport([2: "new:1"])
        _ = transport.connect(to: 2, at: "old:1", observer: observer)
        stage[0].observer.linkClosed(LinkFailure("refused"))
        stage[1].observer.linkOpened(Incarnation(rawValue: 7))
        var told: [Message] = []
        mailbox.takeAll(into: &told)
        guard told.count == 1, case .peer(.foundElsewhere(2, at: "new:1")) = told[0] else {
            Issue.record("told \(told)")
            return
        }
        _ = transport.connect(to: 2, at: "new:1", observer: observer)
        stage[2].observer.linkOpened(Incarnation(rawValue: 7))
        #expect(transport.connect(to: 2, at: "new:1", observer: observer) === stage[3])
    }

    @Test("A leader counts as gone only if nothing listens at any of its addresses")
    func probes() {
        let transport = transport([2: "new:1"])
        let count = Locked(0)
        stage.refused.withLock { $0 = ["old:1"] }
        transport.probe(2, at: "old:1") { count.withLock { $0 += 1 } }
        #expect(count.withLock { $0 } == 0)
        stage.refused.withLock { $0 = ["old:1", "new:1"] }
        transport.probe(2, at: "old:1") { count.withLock { $0 += 1 } }
        #expect(count.withLock { $0 } == 1)
    }
}
