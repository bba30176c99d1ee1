// Sends vote requests for a candidate, and questions to the leader for a follower. Replies go directly to the node's
// mailbox.
//
// It holds one link to each voter. It never repeats a request: the role asks again if it hears nothing. The Supervisor
// starts it, and it ends with the node.

actor VoteRequester {
    nonisolated let unownedExecutor: UnownedSerialExecutor
    private let loop: any Loop
    private let mailbox: MessageQueue<Message>
    private let transport: any Transport
    private let address: @Sendable (NodeID) -> String?
    /// Whether the vote of this incarnation counts in the current configuration.
    private let isVoter: @Sendable (NodeID, Incarnation) -> Bool
    private var links: [(peer: NodeID, link: VoteLink)] = []

    init(
        loop: any Loop, mailbox: MessageQueue<Message>, transport: any Transport,
        address: @escaping @Sendable (NodeID) -> String?,
        isVoter: @escaping @Sendable (NodeID, Incarnation) -> Bool = { _, _ in true }
    ) {
        self.loop = loop
        self.mailbox = mailbox
        self.transport = transport
        self.address = address
        self.isVoter = isVoter
        unownedExecutor = loop.asUnownedSerialExecutor()
    }

    func ask(_ voters: [NodeID], _ request: VoteRequest) {
        for (peer, link) in links where !voters.contains(peer) { link.close() }
        links.removeAll { !voters.contains($0.peer) }
        for voter in voters {
            guard let address = address(voter) else { continue }
            link(to: voter, at: address).ask(.vote(request))
        }
    }

    /// Sends a request to one member, and keeps the links to the others.
    func ask(_ member: NodeID, _ request: PeerRequest) {
        guard let address = address(member) else { return }
        link(to: member, at: address).ask(request)
    }

    /// Checks once whether the leader's address refuses connections. Any other result proves nothing and is ignored.
    func checkAddress(_ suspicion: Suspicion) {
        guard let address = address(suspicion.leader) else { return }
        transport.probe(suspicion.leader, at: address) { [mailbox] in mailbox.post(.peer(.found(suspicion))) }
    }

    /// Opens new links, because a member reports a removal only in its answer to a hello.
    func greet(_ members: [NodeID]) {
        for (peer, link) in links where members.contains(peer) { link.close() }
        for member in members {
            if let address = address(member) { _ = link(to: member, at: address) }
        }
    }

    func prepareConnections(to voters: [NodeID]) {
        for voter in voters {
            if let address = address(voter) { transport.prepareConnection(to: voter, at: address) }
        }
    }

    private func link(to peer: NodeID, at address: String) -> VoteLink {
        if let at = links.firstIndex(where: { $0.peer == peer }) {
            let known = links[at].link
            // A link can outlive a membership change, so its incarnation is checked again.
            let isCounted = known.incarnation.map { isVoter(peer, $0) } ?? true
            if !known.isClosed, known.address == address, isCounted { return known }
            known.close()
            links.remove(at: at)
        }
        let link = VoteLink(peer: peer, address: address, mailbox: mailbox) { [isVoter] in isVoter(peer, $0) }
        links.append((peer, link))
        link.begin(transport)
        return link
    }

    func closeAll() {
        for (_, link) in links { link.close() }
        links = []
    }
}
