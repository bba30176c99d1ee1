/// Connects nodes in one process directly: for tests, for trying things out, and for measuring the core without a
/// network.
///
/// Every message is delivered by a function call into the other node's mailbox. Links can be cut and restored.
public final class LocalNetwork: Sendable {
    private struct State: Sendable {
        var nodes: [NodeID: any PeerReceiver] = [:]
        var links: [LocalLink] = []
        var cut: Set<Pair> = []
    }
    private struct Pair: Hashable, Sendable {
        var from: NodeID
        var to: NodeID
    }
    private let state = Locked(State())

    public init() {}

    /// Returns the transport of one node. Its callbacks run on `loop`, which should be the node's loop.
    public func transport(for node: NodeID, on loop: any Loop) -> any Transport {
        LocalTransport(network: self, node: node, loop: loop)
    }

    /// Cuts or restores the link from one node to another, in that direction only.
    public func setCut(_ isCut: Bool, from: NodeID, to: NodeID) {
        let broken = state.withLock { state -> [LocalLink] in
            if isCut {
                state.cut.insert(Pair(from: from, to: to))
            } else {
                state.cut.remove(Pair(from: from, to: to))
            }
            guard isCut else { return [] }
            return state.links.filter { ($0.from, $0.to) == (from, to) || ($0.from, $0.to) == (to, from) }
        }
        for link in broken { link.sever("the link between \(from) and \(to) was cut") }
    }

    fileprivate func add(_ receiver: any PeerReceiver, as node: NodeID) {
        state.withLock { $0.nodes[node] = receiver }
    }

    fileprivate func remove(_ node: NodeID) {
        let broken = state.withLock { state -> [LocalLink] in
            state.nodes[node] = nil
            return state.links.filter { $0.from == node || $0.to == node }
        }
        for link in broken {
            // The node is in a call into its transport, and so must get no callback.
            if link.from == node { link.close() } else { link.sever("node \(node) has stopped") }
        }
    }

    fileprivate func add(_ link: LocalLink) { state.withLock { $0.links.append(link) } }
    fileprivate func forget(_ link: LocalLink) { state.withLock { $0.links.removeAll { $0 === link } } }

    fileprivate func receiver(_ node: NodeID, from: NodeID) -> (any PeerReceiver)? {
        state.withLock { state in
            state.cut.contains(Pair(from: from, to: node)) ? nil : state.nodes[node]
        }
    }
}

private final class LocalTransport: Transport {
    private let network: LocalNetwork
    private let node: NodeID
    private let loop: any Loop
    private let own = Locked<(any PeerReceiver)?>(nil)

    init(network: LocalNetwork, node: NodeID, loop: any Loop) {
        self.network = network
        self.node = node
        self.loop = loop
    }

    func start(_ receiver: any PeerReceiver) throws {
        own.withLock { $0 = receiver }
        network.add(receiver, as: node)
    }

    func connect(to peer: NodeID, at address: String, observer: any PeerLinkObserver) -> any PeerLink {
        let own = own.withLock { $0 }
        let link = LocalLink(network: network, from: node, to: peer, hello: own?.hello, loop: loop, observer: observer)
        network.add(link)
        loop.post(
            Block { [network, node] in
                guard let own, let receiver = network.receiver(peer, from: node),
                    network.receiver(node, from: peer) != nil
                else { return link.sever("node \(peer) cannot be reached") }
                let hello = own.hello
                switch (receiver.admit(hello), own.admit(receiver.hello)) {
                case (.accepted, .accepted): link.opened(with: hello, to: receiver.hello)
                case (.removed(let reason), _): link.sever(reason, isRemoval: true)
                case (.refused(let reason), _), (_, .refused(let reason)), (_, .removed(let reason)):
                    link.sever(reason)
                }
            })
        return link
    }

    func stop() {
        network.remove(node)
        own.withLock { $0 = nil }
    }
}

private final class LocalLink: PeerLink, ReplyPath {
    private struct State: Sendable {
        /// Nil once the link has closed.
        var observer: (any PeerLinkObserver)?
        /// What the peer admits with each request. Nil once it has refused one.
        var hello: Hello?
        /// The replies that wait until the observer knows that the link is open. Nil from then on.
        var earlyReplies: [PeerReply]? = []
    }
    let from: NodeID
    let to: NodeID
    private let network: LocalNetwork
    private let loop: any Loop
    private let state: Locked<State>

    init(
        network: LocalNetwork, from: NodeID, to: NodeID, hello: Hello?, loop: any Loop, observer: any PeerLinkObserver
    ) {
        self.network = network
        self.from = from
        self.to = to
        self.loop = loop
        state = Locked(State(observer: observer, hello: hello))
    }

    func opened(with hello: Hello, to peer: Hello) {
        var peer = peer
        peer.takesForwardedBatches = true
        let observer = state.withLock { state in
            if state.hello != nil { state.hello = hello }
            return state.observer
        }
        observer?.linkOpened(to: peer)
        for reply in state.withLock({ $0.earlyReplies.take() }) ?? [] { send(reply) }
    }

    func sever(_ reason: String, isRemoval: Bool = false) {
        let lastObserver = state.withLock { $0.observer.take() }
        network.forget(self)
        lastObserver?.linkClosed(LinkFailure(reason, isRemoval: isRemoval))
    }

    func send(_ request: PeerRequest) {
        guard let hello = state.withLock({ $0.observer == nil ? nil : $0.hello }),
            let receiver = network.receiver(to, from: from)
        else { return }
        guard receiver.admit(hello) == .accepted else {
            // A removed member learns of its removal when it connects again.
            return refuse("the members have changed since the link was opened")
        }
        guard request.sender == hello.node else {
            return refuse("node \(hello.node) sent a request in the name of node \(request.sender)")
        }
        receiver.receive(request, reply: self)
    }

    /// Delivers no more requests, and tells the observer after the current call has returned.
    private func refuse(_ reason: String) {
        state.withLock { $0.hello = nil }
        loop.post(Block { [self] in sever(reason) })
    }

    func close() {
        state.withLock { $0.observer = nil }
        network.forget(self)
    }

    var isReusable: Bool { true }

    /// Sends the reply to a request that arrived on this link.
    func send(_ reply: PeerReply) {
        guard network.receiver(from, from: to) != nil else { return }
        let observer = state.withLock { state -> (any PeerLinkObserver)? in
            guard state.earlyReplies != nil else { return state.observer }
            state.earlyReplies?.append(reply)
            return nil
        }
        observer?.linkReceived(reply)
    }
}
