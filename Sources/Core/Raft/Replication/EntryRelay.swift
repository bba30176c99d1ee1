// Passes entries on to the members of this node's zone, for a distant leader.
// Owns one link to each member that has recently got entries. Receives the messages from the steps of a follower, and
// sends them in order. They answer the leader, not this node.
// Never stores or repeats anything: what is lost here, the leader sends itself.
// Started by the Supervisor; ends with the node.

actor EntryRelay {
    nonisolated let unownedExecutor: UnownedSerialExecutor
    private let transport: any Transport
    private let address: @Sendable (NodeID) -> String?
    private var links: [(peer: NodeID, link: RelayLink)] = []

    init(loop: any Loop, transport: any Transport, address: @escaping @Sendable (NodeID) -> String?) {
        self.transport = transport
        self.address = address
        unownedExecutor = loop.asUnownedSerialExecutor()
    }

    func pass(_ request: AppendRequest, to peer: NodeID) {
        guard let address = address(peer) else { return }
        if let at = links.firstIndex(where: { $0.peer == peer }) {
            if !links[at].link.isClosed, links[at].link.address == address { return links[at].link.send(request) }
            links.remove(at: at).link.close()
        }
        let link = RelayLink(address)
        links.append((peer, link))
        link.begin(transport, peer)
        link.send(request)
    }

    func closeAll() {
        for (_, link) in links { link.close() }
        links = []
    }
}

private final class RelayLink: PeerLinkObserver {
    private struct State {
        var link: (any PeerLink)?
        var isOpen = false
        var isClosed = false
        /// Messages that arrived before the link was open, in order.
        var early: [AppendRequest] = []
        /// Whether a thread is sending the early messages. Later ones wait behind them.
        var isCatchingUp = false
    }
    private static let maximumEarlyCount = 16
    let address: String
    private let state = Locked(State())

    init(_ address: String) { self.address = address }

    var isClosed: Bool { state.withLock { $0.isClosed } }

    func begin(_ transport: any Transport, _ peer: NodeID) {
        let link = transport.connect(to: peer, at: address, observer: self)
        let isClosed = state.withLock { state in
            state.link = link
            return state.isClosed
        }
        if isClosed { link.close() } else { sendEarly() }
    }

    func send(_ request: AppendRequest) {
        let link = state.withLock { state -> (any PeerLink)? in
            if state.isOpen, state.early.isEmpty, !state.isCatchingUp { return state.link }
            if state.early.count < Self.maximumEarlyCount { state.early.append(request) }
            return nil
        }
        link?.send(.append(request))
    }

    private func sendEarly() {
        let link = state.withLock { state -> (any PeerLink)? in
            guard state.isOpen, !state.isCatchingUp else { return nil }
            state.isCatchingUp = state.link != nil
            return state.link
        }
        guard let link else { return }
        while true {
            let requests = state.withLock { state in
                defer { state.early = [] }
                state.isCatchingUp = !state.early.isEmpty
                return state.early
            }
            if requests.isEmpty { return }
            for request in requests { link.send(.append(request)) }
        }
    }

    func close() {
        let link = state.withLock { state in
            state.isClosed = true
            state.early = []
            return state.link.take()
        }
        link?.close()
    }

    func linkOpened(_: Incarnation) {
        state.withLock { $0.isOpen = true }
        sendEarly()
    }
    func linkReceived(_: PeerReply) {}
    func linkClosed(_: LinkFailure) {
        state.withLock { state in
            state.isClosed = true
            state.link = nil
            state.early = []
        }
    }
}
