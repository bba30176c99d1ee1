// The forwarder: sends the writes of a node that does not lead to the leader.
// Owns one link to the leader, and the link to the previous leader until all writes on it are answered or it is silent.
// Receives commands and their leader from the node's steps. Results go from the link straight to the callers.
// Never sends a command twice, and never forwards one that came from another member.
// Started by the Supervisor; ends with the node.

actor Forwarder {
    nonisolated let unownedExecutor: UnownedSerialExecutor
    private let loop: any Loop
    private let transport: any Transport
    private let settings: Configuration
    private var link: ForwardLink?
    private var earlier: ForwardLink?
    private var leader: NodeID?

    /// How long a former leader may be silent before the writes that it has get an unknown outcome. One that has handed over
    /// answers as soon as it has applied them; one that hangs has been silent for an election timeout already.
    static let patience = Duration.seconds(1)

    init(loop: any Loop, transport: any Transport, settings: Configuration) {
        self.loop = loop
        self.transport = transport
        self.settings = settings
        unownedExecutor = loop.asUnownedSerialExecutor()
    }

    func forward(_ proposal: Proposal, to leader: LeaderHint) {
        guard let call = proposal.forward, let address = leader.address else {
            return proposal.call.fail(
                RaftError(
                    .notLeader, "node \(leader.id) leads, but this node does not know its address", leader: leader))
        }
        guard !proposal.call.isSettled else { return }
        if let refusal = refusal(of: proposal) { return proposal.call.fail(refusal) }
        settings.reached(.writeForwarded)
        link(to: leader, at: address).forward(proposal, call)
    }

    private func refusal(of proposal: Proposal) -> RaftError? {
        var load = ForwardLink.Load()
        for link in [link, earlier].compactMap({ $0 }) { load.add(link.load) }
        if isAbove(load, proposal) {
            // Do not count callers that have stopped waiting. A batch counts while one of its callers waits.
            load = ForwardLink.Load()
            for link in [link, earlier].compactMap({ $0 }) { load.add(link.dropSettled()) }
        }
        guard isAbove(load, proposal) else { return nil }
        settings.reached(.overloaded)
        return RaftError(
            .overloaded,
            "\(load.count) writes with \(load.bytes) bytes are waiting for the leader's reply; the limits are \(settings.maximumForwardedCalls) (maximumForwardedCalls) and \(settings.maximumForwardedBytes) (maximumForwardedBytes). Try again soon, or send the command to the leader directly"
        )
    }

    private func isAbove(_ load: ForwardLink.Load, _ proposal: Proposal) -> Bool {
        load.count + proposal.entryCount > settings.maximumForwardedCalls
            || (load.count > 0 && load.bytes + proposal.payloadBytes > settings.maximumForwardedBytes)
    }

    private func link(to leader: LeaderHint, at address: String) -> ForwardLink {
        if let link, !link.isClosed, link.leader == leader { return link }
        retireLink()
        let link = ForwardLink(settings, leader: leader, loop: loop)
        self.link = link
        link.begin(transport, at: address)
        return link
    }

    /// Notes who leads now.
    func follow(_ leader: NodeID) {
        guard leader != self.leader else { return }
        self.leader = leader
        if let link, link.leader.id != leader, link.load.count > 0 { retireLink() }
    }

    private func retireLink() {
        guard let retired = link.take() else { return }
        earlier?.close("another node leads")
        earlier = retired
        retired.retire()
        closeOnceSilent(retired)
    }

    private func closeOnceSilent(_ link: ForwardLink) {
        guard let since = link.silentSince else { return }
        let silence = loop.now - since
        guard silence < Self.patience else {
            return link.close("it has been silent for \(silence), and another node leads")
        }
        loop.after(Self.patience - silence, Block { [self] in onLoop { $0.closeOnceSilent(link) } })
    }

    func closeAll() {
        for link in [link, earlier].compactMap({ $0 }) { link.close("node \(settings.id) has stopped") }
        link = nil
        earlier = nil
    }
}
