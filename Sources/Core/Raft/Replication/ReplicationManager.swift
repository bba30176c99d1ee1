// The replication manager: runs the replication streams for the Supervisor.
// Owns the streams of the current leadership, one for each peer, and the time at which each is restarted.
// Receives from the leader's steps which peers need a stream, and what to send on it.
// Never gives up a peer that is still needed: a stream that fails is replaced by a new one, after a growing pause.
// Started by the Supervisor; ends with the node.

actor ReplicationManager {
    nonisolated let unownedExecutor: UnownedSerialExecutor
    private let loop: any Loop
    private let mailbox: MessageQueue<Message>
    private let transport: any Transport
    private let reader: LogReader
    private let settings: Configuration
    private let address: @Sendable (NodeID) -> String?
    private var random: RandomSource
    /// Stream ids count up from a random number, so that ids of an earlier process are not repeated.
    private var nextID: UInt64

    private struct Slot {
        var stream: ReplicationStream?
        /// The address to which the stream was opened.
        var address: String?
        var backoff: Backoff
        /// When the current stream reached the peer.
        var openedAt: Instant?
        /// Identifies this slot. A restart that was scheduled for an earlier slot of the same peer is ignored.
        var slotID: UInt64
    }
    // Exclusivity is not checked at run time, as in LogWriter.
    @exclusivity(unchecked) private var slots: [(peer: NodeID, slot: Slot)] = []
    private var lastSlotID: UInt64 = 0

    init(
        loop: any Loop, mailbox: MessageQueue<Message>, transport: any Transport, reader: LogReader,
        settings: Configuration, random: RandomSource, address: @escaping @Sendable (NodeID) -> String?
    ) {
        self.loop = loop
        self.mailbox = mailbox
        self.transport = transport
        self.reader = reader
        self.settings = settings
        self.random = random
        self.address = address
        nextID = self.random.next() >> 1
        unownedExecutor = loop.asUnownedSerialExecutor()
    }

    /// Opens a stream to each of `peers` that has none, and ends all others. Reconnects to a peer whose address has
    /// changed.
    func setStreams(to peers: [NodeID]) {
        for (peer, slot) in slots where !peers.contains(peer) { slot.stream?.onLoop { $0.end() } }
        slots.removeAll { !peers.contains($0.peer) }
        for at in slots.indices where slots[at].slot.stream != nil {
            guard let new = address(slots[at].peer), let old = slots[at].slot.address, new != old else { continue }
            let peer = slots[at].peer
            if let stream = slots[at].slot.stream.take() {
                stream.onLoop { $0.end() }
                mailbox.post(.streamEnded(peer, stream.id, reason: "node \(peer) moved from \(old) to \(new)"))
            }
            start(peer)
        }
        for peer in peers where !slots.contains(where: { $0.peer == peer }) {
            lastSlotID += 1
            let backoff = Backoff(minimum: settings.minimumBackoff, maximum: settings.maximumBackoff)
            slots.append((peer, Slot(backoff: backoff, slotID: lastSlotID)))
            start(peer)
        }
    }

    func append(_ order: OutgoingAppend, to peer: NodeID, on id: StreamID) {
        guard let stream = stream(peer, id) else { return }
        if settings.shouldInject(.brokenStream) {
            stream.onLoop { $0.end() }
            return failed(peer, id, "ended by the simulation")
        }
        stream.onLoop(order) { $0.append($1) }
    }

    func send(_ request: PeerRequest, to peer: NodeID, on id: StreamID) {
        stream(peer, id)?.onLoop(request) { $0.send($1) }
    }

    private func stream(_ peer: NodeID, _ id: StreamID) -> ReplicationStream? {
        // By position, because a slot is costly to copy.
        guard let at = slots.indices.first(where: { slots[$0].peer == peer }), let stream = slots[at].slot.stream
        else { return nil }
        return stream.id == id ? stream : nil
    }

    private func start(_ peer: NodeID) {
        guard let at = slots.firstIndex(where: { $0.peer == peer }) else { return }
        guard let address = address(peer) else { return restartLater(at) }
        nextID += 1
        let id = StreamID(rawValue: nextID)
        let stream = ReplicationStream(
            id: id, peer: peer, loop: loop, mailbox: mailbox, reader: reader,
            maximumBytes: settings.maximumAppendBytes, share: settings.environment.share,
            onOpen: { [self] incarnation, hello in onLoop { $0.opened(peer, id, incarnation, hello) } },
            onFailure: { [self] reason in onLoop { $0.failed(peer, id, reason) } })
        slots[at].slot.stream = stream
        slots[at].slot.address = address
        stream.onLoop { [transport] in $0.begin(transport, address: address) }
    }

    private func opened(_ peer: NodeID, _ id: StreamID, _ incarnation: Incarnation, _ hello: Hello?) {
        guard let at = slots.firstIndex(where: { $0.peer == peer && $0.slot.stream?.id == id }) else { return }
        slots[at].slot.openedAt = loop.now
        mailbox.post(
            .streamStarted(
                peer, id, incarnation: incarnation, versions: hello?.versions, isWitness: hello?.isWitness == true))
    }

    private func failed(_ peer: NodeID, _ id: StreamID, _ reason: String) {
        guard let at = slots.firstIndex(where: { $0.peer == peer && $0.slot.stream?.id == id }) else { return }
        slots[at].slot.stream = nil
        // A peer that accepts connections and closes them at once is retried with growing pauses, like one that is
        // unreachable.
        if let openedAt = slots[at].slot.openedAt.take(), loop.now - openedAt >= settings.maximumBackoff {
            slots[at].slot.backoff.reset()
        }
        mailbox.post(.streamEnded(peer, id, reason: reason))
        restartLater(at)
    }

    private func restartLater(_ at: Int) {
        let pause = slots[at].slot.backoff.pause(&random)
        let (peer, slotID) = (slots[at].peer, slots[at].slot.slotID)
        loop.after(pause, Block { [self] in onLoop { $0.restart(peer, slotID) } })
    }

    private func restart(_ peer: NodeID, _ slotID: UInt64) {
        guard let slot = slots.first(where: { $0.peer == peer })?.slot, slot.slotID == slotID, slot.stream == nil
        else { return }
        start(peer)
    }
}
