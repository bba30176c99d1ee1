/// Sends a candidate's requests to one other voter. It opens a link for the first request and keeps it for later ones.
final class VoteLink: PeerLinkObserver, Sendable {
    private struct State: Sendable {
        var link: (any PeerLink)?
        var isOpen = false
        /// The incarnation of the voter at the other end, if the transport reports it.
        var incarnation: Incarnation?
        var isClosed = false
        /// The latest request, kept until the link opens. Earlier ones are obsolete.
        var waiting: PeerRequest?
    }
    private let peer: NodeID
    let address: String
    private let mailbox: MessageQueue<Message>
    /// Whether the vote of an incarnation counts. Another incarnation may be admitted only because it knows a newer
    /// configuration.
    private let isVoter: @Sendable (Incarnation) -> Bool
    private let state = Locked(State())

    init(
        peer: NodeID, address: String, mailbox: MessageQueue<Message>,
        isVoter: @escaping @Sendable (Incarnation) -> Bool = { _ in true }
    ) {
        self.peer = peer
        self.address = address
        self.mailbox = mailbox
        self.isVoter = isVoter
    }

    /// Whether the link has closed or could not be opened. Further requests need a new one.
    var isClosed: Bool { state.withLock { $0.isClosed } }
    /// The incarnation of the voter; nil until the link opens.
    var incarnation: Incarnation? { state.withLock { $0.incarnation } }

    func begin(_ transport: any Transport) {
        let link = transport.connect(to: peer, at: address, observer: self)
        let (isClosed, request) = state.withLock { state in
            state.link = link
            return (state.isClosed, state.isOpen ? state.waiting.take() : nil)
        }
        if isClosed { link.close() } else if let request { send(request, on: link) }
    }

    func ask(_ request: PeerRequest) {
        let link = state.withLock { state -> (any PeerLink)? in
            if state.isOpen { return state.link }
            state.waiting = request
            return nil
        }
        if let link { send(request, on: link) }
    }

    /// Drops a request for a vote that would not count. That is decided for each request, because a link that was
    /// opened to a learner stays open when the learner gets its vote.
    private func send(_ request: PeerRequest, on link: any PeerLink) {
        if case .vote = request, let incarnation, !isVoter(incarnation) { return }
        link.send(request)
    }

    func close() {
        let link = state.withLock { state -> (any PeerLink)? in
            state.isClosed = true
            return state.link.take()
        }
        link?.close()
    }

    func linkOpened(_ incarnation: Incarnation) {
        let (link, request) = state.withLock { state in
            state.isOpen = true
            if incarnation.rawValue != 0 { state.incarnation = incarnation }
            return (state.link, state.link == nil ? nil : state.waiting.take())
        }
        if let link, let request { send(request, on: link) }
    }

    func linkReceived(_ reply: PeerReply) { mailbox.post(.peer(.reply(reply, from: peer))) }

    func linkClosed(_ reason: LinkFailure) {
        if reason.isRemoval {
            mailbox.post(.peer(.removed(by: peer)))
        } else {
            mailbox.post(.peer(.unreachable(peer, at: address, reason: reason.reason(at: address))))
        }
        state.withLock { state in
            state.isClosed = true
            state.link = nil
        }
    }
}
