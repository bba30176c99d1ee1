internal import Raft

/// A link of a transport that is being checked, with the events that its observer got.
struct RecordingLink {
    struct Events: Sendable {
        /// Nil until the link has opened.
        var incarnation: Incarnation?
        /// Nil also if the transport reports only the incarnation.
        var hello: Hello?
        var replies: [PeerReply] = []
        /// Nil until the link has closed.
        var failure: LinkFailure?
    }

    private let link: any PeerLink
    private let observer: Observer

    init(from node: RecordingNode, to peer: NodeID, at address: String, forSnapshot: Bool) {
        let observer = Observer(node)
        self.observer = observer
        link = node.call {
            forSnapshot
                ? node.transport.connectForSnapshot(to: peer, at: address, observer: observer)
                : node.transport.connect(to: peer, at: address, observer: observer)
        }
    }

    var events: Events { observer.events.withLock { $0 } }

    func send(_ request: PeerRequest) { observer.node.call { link.send(request) } }

    func close() { observer.node.call { link.close() } }

    /// Reports each event that is out of order to the node.
    private final class Observer: PeerLinkObserver {
        let node: RecordingNode
        let events = Locked(Events())

        init(_ node: RecordingNode) { self.node = node }

        func linkOpened(_ incarnation: Incarnation) { opened(incarnation, nil) }

        func linkOpened(to peer: Hello) { opened(peer.incarnation, peer) }

        private func opened(_ incarnation: Incarnation, _ hello: Hello?) {
            record("linkOpened") { events in
                if events.incarnation != nil { node.noteMistake("`linkOpened` was called twice") }
                events.incarnation = incarnation
                events.hello = hello
            }
        }

        func linkReceived(_ reply: PeerReply) {
            record("linkReceived") { events in
                if events.incarnation == nil { node.noteMistake("`linkReceived` was called before `linkOpened`") }
                events.replies.append(reply)
            }
        }

        func linkClosed(_ reason: LinkFailure) { record("linkClosed") { $0.failure = reason } }

        private func record(_ name: String, _ change: (inout Events) -> Void) {
            node.noteCallback(name)
            events.withLock { events in
                if events.failure != nil { node.noteMistake("`\(name)` was called after `linkClosed`") }
                change(&events)
            }
        }
    }
}
