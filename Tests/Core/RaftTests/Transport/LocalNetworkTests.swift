import TestSupport
import Testing

@testable import Raft

@Suite("A local network admits the sender of each request")
struct LocalNetworkTests {
    private final class Node: PeerReceiver {
        let hello: Hello
        let admission = Locked(Admission.accepted)
        let requestCount = Locked(0)

        init(_ id: NodeID) {
            hello = Hello(
                cluster: "test", node: id, incarnation: Incarnation(rawValue: 1), bootstrap: nil, configuration: .zero)
        }

        func admit(_ hello: Hello) -> Admission { admission.withLock { $0 } }
        func receive(_ request: PeerRequest, reply: any ReplyPath) {
            requestCount.withLock { $0 += 1 }
            reply.send(.readIndex(ReadIndexReply(term: 1, id: 1, index: nil)))
        }
    }

    private final class Observer: PeerLinkObserver {
        let failures = Locked<[LinkFailure]>([])
        let events = Locked<[String]>([])
        func linkOpened(_ incarnation: Incarnation) { events.withLock { $0.append("opened") } }
        func linkReceived(_ reply: PeerReply) { events.withLock { $0.append("reply") } }
        func linkClosed(_ reason: LinkFailure) { failures.withLock { $0.append(reason) } }
    }

    private let loop = ManualLoop()
    private let callee = Node(2)
    private let observer = Observer()
    private let transport: any Transport
    private let heartbeat = PeerRequest.heartbeat(
        HeartbeatRequest(term: 1, leader: 1, stream: StreamID(1), round: 0, commit: 0, leaderCommit: 0))

    private var failures: [LinkFailure] { observer.failures.withLock { $0 } }
    private var requestCount: Int { callee.requestCount.withLock { $0 } }

    init() throws {
        let network = LocalNetwork()
        transport = network.transport(for: 1, on: loop)
        try transport.start(Node(1))
        try network.transport(for: 2, on: loop).start(callee)
    }

    private func connect() -> any PeerLink {
        let link = transport.connect(to: 2, at: "local:2", observer: observer)
        loop.run()
        return link
    }

    @Test(
        "A request from a node that is no longer accepted is dropped, and its link closes",
        arguments: [Admission.refused("a stranger"), .removed("a former member")])
    func refusal(_ admission: Admission) {
        let link = connect()
        link.send(heartbeat)
        #expect(requestCount == 1)

        callee.admission.withLock { $0 = admission }
        link.send(heartbeat)
        #expect(requestCount == 1)
        #expect(failures.isEmpty, "a transport makes no callback during a call into it")

        callee.admission.withLock { $0 = .accepted }
        link.send(heartbeat)
        #expect(requestCount == 1, "no request overtakes the one that was dropped")
        loop.run()
        #expect(failures.map(\.isRemoval) == [false], "only the answer to a new hello reports a removal")

        connect().send(heartbeat)
        #expect(requestCount == 2)
    }

    @Test("The reply to an early request waits until the link has opened")
    func earlyReply() {
        transport.connect(to: 2, at: "local:2", observer: observer).send(heartbeat)
        loop.run()
        #expect(observer.events.withLock { $0 } == ["opened", "reply"])
    }

    @Test("The observer hears nothing of a refusal after it has closed the link")
    func closedMeanwhile() {
        let link = connect()
        callee.admission.withLock { $0 = .refused("a stranger") }
        link.send(heartbeat)
        link.close()
        loop.run()
        #expect(requestCount == 0 && failures.isEmpty)
    }
}
