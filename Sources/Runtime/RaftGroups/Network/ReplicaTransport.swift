internal import Raft

/// How far the snapshots for one host have got. A receiver without room takes the same first bytes again and again.
struct SnapshotDelivery {
    private static let maximumSetbackCount = 2

    /// Grows with each piece that counts as progress.
    private(set) var progress: UInt64 = 0
    private var (latest, furthest, setbackCount) = (UInt64.zero, UInt64.zero, 0)

    mutating func note(_ byteCount: UInt64) {
        if byteCount <= latest { setbackCount += 1 }
        if byteCount > furthest || setbackCount <= Self.maximumSetbackCount { progress += 1 }
        (latest, furthest) = (byteCount, max(furthest, byteCount))
    }
}

/// The transport of one replica: its links on the host's connections.
final class ReplicaTransport: Transport, @unchecked Sendable {
    // @unchecked: belongs to the host's loop, which is its node's.
    let connections: HostConnections
    let loop: any Loop
    /// Nil before the node has started, and after it has stopped.
    private(set) var receiver: (any PeerReceiver)?
    private(set) var isStopped = false
    /// Nil before the node is made, and after it has stopped.
    var replica: ReplicaLoop?
    private var links: [Link] = []
    /// How many records about peers are not yet durable, and the messages that wait for them.
    private(set) var holdCount = 0
    var held: [(link: Link, message: HostMessage)] = []
    /// The snapshots that this replica has sent to each host since that became a learner.
    var deliveries: [NodeID: SnapshotDelivery] = [:]
    /// Whether a piece has arrived since the host last reset this.
    var hasReceivedSnapshot = false

    init(_ connections: HostConnections) {
        self.connections = connections
        loop = connections.loop
    }

    var linkCount: Int { links.count }
    func add(_ link: Link) { links.append(link) }

    func forget(_ link: Link) {
        links.removeAll { $0 === link }
        connections.forget(link)
    }

    /// Holds back all messages until the result is called.
    func hold() -> @Sendable () -> Void {
        holdCount += 1
        return { [self] in
            holdCount -= 1
            guard holdCount == 0 else { return }
            let waiting = held
            held = []
            for (link, message) in waiting { link.emit(message) }
        }
    }

    /// Ends all links, and takes no more.
    func close(_ end: LinkEnd) {
        isStopped = true
        for link in links { link.end(end, tellsOtherEnd: true) }
        (receiver, replica, held) = (nil, nil, [])
    }

    // MARK: Transport

    func start(_ receiver: any PeerReceiver) {
        guard !isStopped else { return }
        self.receiver = receiver
        // Not during this call.
        loop.post(
            Block { [self] in for link in links where link.hello != nil && !link.isOpen { connections.admit(link) } })
    }

    func connect(to peer: NodeID, at address: String, observer: any PeerLinkObserver) -> any PeerLink {
        connections.connect(self, to: peer, at: address, observer, isSnapshot: false)
    }

    func connectForSnapshot(to peer: NodeID, at address: String, observer: any PeerLinkObserver) -> any PeerLink {
        connections.connect(self, to: peer, at: address, observer, isSnapshot: true)
    }

    func probe(_ peer: NodeID, at address: String, refused: @escaping @Sendable () -> Void) {
        connections.probe(peer, refused: refused)
    }

    func stop() {
        for link in links { link.observer = nil }
        close(LinkEnd("the replica on host \(connections.me) has stopped"))
    }
}
