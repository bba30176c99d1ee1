internal import DequeModule

// A replication stream, from a leader to one incarnation of a peer.
// Owns the link to the peer and the order of appends on it. Reads entries from disk that are no longer in memory.
// Receives appends and heartbeats from the leader's steps. The peer's replies go straight to the node's mailbox.
// Never decides what to send, never sends anything twice, and never delays a heartbeat behind a read.
// Started by the Supervisor, and replaced under a new id after a failure. Ends with its link or its leader.

actor ReplicationStream: PatientLinkObserver {
    nonisolated let unownedExecutor: UnownedSerialExecutor
    nonisolated let id: StreamID
    nonisolated let peer: NodeID
    private nonisolated let loop: any Loop
    private nonisolated let mailbox: MessageQueue<Message>
    private nonisolated let onOpen: @Sendable (Incarnation, Hello?) -> Void
    private nonisolated let onFailure: @Sendable (String) -> Void
    private nonisolated let share: HostShare?
    private let reader: LogReader
    private let maximumBytes: Int

    private var link: (any PeerLink)?
    // Exclusivity is not checked at run time, as in LogWriter.
    @exclusivity(unchecked) private var queue: Deque<OutgoingAppend> = []
    private var isReading = false
    private var isEnded = false

    /// - Parameter onOpen: Called on the loop when the peer has been reached, with its hello, if the transport reports that.
    /// - Parameter onFailure: Called on the loop, once, if the stream cannot continue.
    init(
        id: StreamID, peer: NodeID, loop: any Loop, mailbox: MessageQueue<Message>, reader: LogReader,
        maximumBytes: Int, share: HostShare? = nil,
        onOpen: @escaping @Sendable (Incarnation, Hello?) -> Void,
        onFailure: @escaping @Sendable (String) -> Void
    ) {
        self.id = id
        self.peer = peer
        self.loop = loop
        self.mailbox = mailbox
        self.share = share
        self.reader = reader
        self.maximumBytes = maximumBytes
        self.onOpen = onOpen
        self.onFailure = onFailure
        unownedExecutor = loop.asUnownedSerialExecutor()
    }

    func begin(_ transport: any Transport, address: String) {
        link = transport.connect(to: peer, at: address, observer: self)
    }

    func append(_ order: OutgoingAppend) {
        guard !isEnded else { return }
        if !isReading, queue.isEmpty, order.readThrough == nil { return send(.append(order.request)) }
        queue.append(order)
        drain()
    }

    /// Sends a message that does not wait for reads: a heartbeat, or the end of a leadership.
    func send(_ request: PeerRequest) {
        if !isEnded { link?.send(request) }
    }

    private func drain() {
        while !isReading, !isEnded, let order = queue.popFirst() {
            guard let through = order.readThrough else {
                link?.send(.append(order.request))
                continue
            }
            isReading = true
            let first = order.request.previous.index.next
            reader.read(from: first, through: through, maximumBytes: maximumBytes) { [self] result in
                loop.post(Block { self.onLoop { $0.read(result, for: order) } })
            }
        }
    }

    private func read(_ result: Result<EntryBatch, RaftError>, for order: OutgoingAppend) {
        isReading = false
        guard !isEnded else { return }
        switch result {
        case .success(let read):
            let batch = order.isForWitness ? read.withoutCommands : read
            var request = order.request
            request.entries = [batch]
            link?.send(.append(request))
            mailbox.post(
                .appendRead(
                    ReadAppend(
                        peer: peer, stream: id, sequence: request.sequence, last: batch.lastIndex,
                        bytes: batch.byteCount)))
            drain()
        case .failure(let error):
            // An append without its entries would have a different meaning (R51).
            end()
            onFailure("the entries from \(order.request.previous.index.next) on could not be read: \(error)")
        }
    }

    /// Ends the stream from this side. `onFailure` is not called.
    func end() {
        guard !isEnded else { return }
        isEnded = true
        queue.removeAll()
        link?.close()
        link = nil
    }

    private func failed(_ reason: String) {
        guard !isEnded else { return }
        end()
        onFailure(reason)
    }

    // MARK: The link, from any thread

    nonisolated func linkOpened(_ incarnation: Incarnation) { opened(incarnation, nil) }
    nonisolated func linkOpened(to peer: Hello) { opened(peer.incarnation, peer) }
    private nonisolated func opened(_ incarnation: Incarnation, _ hello: Hello?) {
        loop.post(Block { [self] in onLoop { if !$0.isEnded { $0.onOpen(incarnation, hello) } } })
    }
    nonisolated func linkReceived(_ reply: PeerReply) {
        let wakes = share?.unawaited.contains(reply) != true
        mailbox.post(.reply(reply, from: peer), wakes: wakes)
    }
    nonisolated func linkClosed(_ reason: LinkFailure) {
        if reason.isRemoval { mailbox.post(.removed(by: peer)) }
        loop.post(Block { [self] in onLoop { $0.failed(reason.reason) } })
    }
}
