/// The ``Supervisor``'s child that supervises the replication streams: it starts one for each peer of a leader, and
/// restarts each one that fails.
///
/// The leader's steps say which peers need a stream, and what to send on it. A stream takes that as a
/// ``ReplicationStream/Command``, and reports each ``ReplicationStream/Event`` here. A failure affects only its own peer:
/// the ``RestartPolicy`` chooses a pause, and then a new stream with a new id replaces the failed one.
actor StreamSupervisor {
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

    /// A peer that needs a stream.
    private struct Slot {
        let peer: NodeID
        /// A restart that was scheduled for an earlier slot of the same peer is ignored.
        let id: UInt64
        var policy: RestartPolicy
        /// Nil during the pause before a restart.
        var stream: ReplicationStream?
    }
    // Exclusivity is not checked at run time, as in LogWriter.
    @exclusivity(unchecked) private var slots: [Slot] = []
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

    // MARK: Events of the streams

    /// Tells the leader what has happened to a stream, and restarts the stream if it has failed.
    func receive(_ event: ReplicationStream.Event, from stream: ReplicationStream) {
        guard let at = slots.firstIndex(where: { $0.stream === stream }) else { return }
        switch event {
        case .opened(let incarnation, let hello):
            slots[at].policy.streamOpened(now: loop.now)
            tellLeader(
                .streamStarted(
                    stream.peer, stream.id, incarnation: incarnation, versions: hello?.versions,
                    isWitness: hello?.isWitness))
        case .sentFromDisk(let append):
            tellLeader(.appendRead(append))
        case .failed(let reason):
            slots[at].stream = nil
            tellLeader(.streamEnded(stream.peer, stream.id, reason: reason))
            scheduleRestart(at)
        }
    }

    private func tellLeader(_ event: Message.LocalEvent) { mailbox.post(.local(event)) }

    private func scheduleRestart(_ at: Int) {
        let pause = slots[at].policy.streamFailed(now: loop.now, &random)
        let slotID = slots[at].id
        loop.after(pause, Block { [self] in onLoop { $0.restart(slotID) } })
    }

    private func restart(_ slotID: UInt64) {
        guard let at = slots.firstIndex(where: { $0.id == slotID }), slots[at].stream == nil else { return }
        startStream(at)
    }

    private func startStream(_ at: Int) {
        let peer = slots[at].peer
        guard let address = address(peer) else { return scheduleRestart(at) }
        nextID += 1
        let stream = ReplicationStream(
            id: StreamID(rawValue: nextID), peer: peer, address: address, supervisor: self, loop: loop,
            mailbox: mailbox, reader: reader, maximumBytes: settings.maximumAppendBytes,
            share: settings.environment.share)
        slots[at].stream = stream
        stream.send(.open(transport))
    }

    // MARK: Orders of the leader

    /// Opens a stream to each of `peers` that has none, and closes all others. Reconnects to a peer whose address has
    /// changed.
    func setStreams(to peers: [NodeID]) {
        for slot in slots where !peers.contains(slot.peer) { slot.stream?.send(.close) }
        slots.removeAll { !peers.contains($0.peer) }
        for at in slots.indices { followAddress(at) }
        for peer in peers where !slots.contains(where: { $0.peer == peer }) {
            lastSlotID += 1
            slots.append(Slot(peer: peer, id: lastSlotID, policy: RestartPolicy(settings)))
            startStream(slots.count - 1)
        }
    }

    private func followAddress(_ at: Int) {
        guard let stream = slots[at].stream, let new = address(stream.peer), new != stream.address else { return }
        slots[at].stream = nil
        stream.send(.close)
        let reason = "node \(stream.peer) moved from \(stream.address) to \(new)"
        tellLeader(.streamEnded(stream.peer, stream.id, reason: reason))
        startStream(at)
    }

    func append(_ order: OutgoingAppend, to peer: NodeID, on id: StreamID) {
        guard let stream = stream(peer, id) else { return }
        if settings.shouldInject(.brokenStream) {
            stream.send(.close)
            return receive(.failed(reason: "ended by the simulation"), from: stream)
        }
        stream.send(.append(order))
    }

    func send(_ request: PeerRequest, to peer: NodeID, on id: StreamID) {
        stream(peer, id)?.send(.request(request))
    }

    /// Nil if that stream has been replaced: what the leader meant for it must not go out on a later one.
    private func stream(_ peer: NodeID, _ id: StreamID) -> ReplicationStream? {
        // By position, because a slot is costly to copy.
        guard let at = slots.indices.first(where: { slots[$0].peer == peer }), let stream = slots[at].stream
        else { return nil }
        return stream.id == id ? stream : nil
    }
}
