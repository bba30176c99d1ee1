internal import DequeModule
internal import Raft

/// One end of a link between two replicas of a group: the end that sends requests, or the one that replies.
final class Link: PeerLink, ReplyPath, @unchecked Sendable {
    // @unchecked: belongs to the host's loop, to which the methods for nodes move first.

    /// A message above this size travels in the bulk lane.
    static let largeBytes = 32 << 10
    /// So do all further requests of a link that sends this much in a heartbeat interval.
    private static let busyBytes = 64 << 10
    /// The reply to a forwarded write travels there above this size, because thousands may be sent at once.
    private static let largeOutputBytes = 1 << 10
    private static let maximumEarlyCount = 64

    let id: UInt64
    let host: NodeID
    let transport: ReplicaTransport
    let isSnapshot: Bool
    private let loop: any Loop
    /// Nil while the link waits for a connection, and once it has ended.
    var connection: HostConnection?
    /// Of the end that sends requests; nil once the link has ended.
    var observer: (any PeerLinkObserver)?
    /// Of the end that replies: what the other end has said.
    let hello: Hello?
    var isOpen = false { didSet { replica = transport.replica } }
    /// That of the transport, which is not in the processor's cache when a message arrives.
    private(set) var replica: ReplicaLoop?
    var isEnded = false
    /// Of a snapshot's link: when it began, or last made progress.
    var advancedAt = Instant.zero
    private var receivedBytes: UInt64 = 0
    private var unansweredSince: Instant?
    /// True if the last heartbeat announced that the group is idle.
    var rests = false
    @exclusivity(unchecked) var backlog: Deque<HostMessage> = []
    private var early: [PeerRequest] = []
    private var sent = (beat: 0, byteCount: 0)
    private var isBusy: Bool
    /// Whether a reply has used the bulk lane. The link's end must not overtake it.
    private var hasBulkReplies = false

    init(
        _ id: UInt64, with host: NodeID, _ transport: ReplicaTransport, observer: (any PeerLinkObserver)? = nil,
        hello: Hello? = nil,
        isSnapshot: Bool = false
    ) {
        self.id = id
        self.host = host
        self.transport = transport
        self.observer = observer
        self.hello = hello
        self.isSnapshot = isSnapshot
        isBusy = isSnapshot
        loop = transport.loop
    }

    private var isOnLoop: Bool { loop.isIsolatingCurrentContext() == true }

    func send(_ request: PeerRequest) {
        guard isOnLoop else { return loop.post(Block { [self] in send(request) }) }
        guard !isEnded else { return }
        guard isOpen else { return early.count < Self.maximumEarlyCount ? early.append(request) : () }
        rests = request.rests
        if isSnapshot { unansweredSince = unansweredSince ?? loop.now }
        emit(.request(link: id, request))
    }

    func send(_ reply: PeerReply) {
        guard isOnLoop else { return loop.post(Block { [self] in send(reply) }) }
        emit(.reply(link: id, reply))
    }

    func close() {
        guard isOnLoop else { return loop.post(Block { [self] in close() }) }
        observer = nil
        end(LinkEnd("the link was closed"), tellsOtherEnd: true)
    }

    /// Sends a message once everything that the replica remembers of its peers is durable.
    func emit(_ message: HostMessage) {
        guard let connection else { return }
        guard transport.holdCount == 0 else { return transport.held.append((self, message)) }
        switch message {
        // These requests must stay ordered with appends.
        case .request(_, .append), .request(_, .snapshot), .request(_, .forward), .request(_, .timeoutNow):
            let (beat, size) = (transport.connections.beatCount, message.byteCount)
            if sent.beat != beat {
                // Nothing can be overtaken after a whole interval without such a message.
                if beat > sent.beat + 1, backlog.isEmpty { isBusy = isSnapshot }
                sent = (beat, 0)
            }
            sent.byteCount += size
            if size > Self.largeBytes || sent.byteCount > Self.busyBytes { isBusy = true }
            if isBusy { connection.send(inTurn: message, of: self) } else { connection.send(message) }
        case .reply(_, .forward) where message.byteCount > Self.largeOutputBytes || connection.isBacklogged:
            hasBulkReplies = true
            connection.send(message, isBulk: true)
        default: connection.send(message)
        }
    }

    /// A receiver whose disk hangs still confirms pieces, but only when they are repeated. That is no progress.
    func note(_ reply: SnapshotReply) {
        let delay = unansweredSince.take().map { loop.now - $0 } ?? .zero
        guard case .received(let count) = reply.outcome, count > receivedBytes else { return }
        receivedBytes = count
        transport.deliveries[host, default: SnapshotDelivery()].note(count)
        if delay < transport.connections.timing.electionTimeout.lowerBound { advancedAt = loop.now }
    }

    func opened(to hello: Hello) {
        isOpen = true
        observer?.linkOpened(to: hello)
        for request in early { send(request) }
        early = []
    }

    func end(_ end: LinkEnd, tellsOtherEnd: Bool) {
        guard !isEnded else { return }
        isEnded = true
        if let connection = connection.take() {
            connection.links[id] = nil
            if tellsOtherEnd { connection.send(.close(link: id, end), isBulk: hasBulkReplies) }
        }
        (backlog, early) = ([], [])
        transport.forget(self)
        if rests, hello != nil { transport.receiver?.connectionBroke(from: host) }
        observer.take()?.linkClosed(LinkFailure(end.reason, isRemoval: end.kind == .removed))
    }
}

extension PeerRequest {
    var rests: Bool { if case .heartbeat(let heartbeat) = self { heartbeat.rests } else { false } }
}
