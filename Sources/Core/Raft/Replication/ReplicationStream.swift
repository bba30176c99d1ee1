internal import DequeModule

/// The actor that carries a leader's messages to one incarnation of a peer.
///
/// It owns the link to the peer and the order of the appends on it, and reads those entries from disk that are no longer
/// in memory. It never decides what to send, never sends anything twice, and never delays a heartbeat behind a read.
///
/// It takes a ``Command`` from the ``StreamSupervisor``, and reports each ``Event`` to it. It does not recover from a
/// failure: it ends, and the supervisor starts a new stream. The peer's replies go straight to the node's mailbox.
actor ReplicationStream: PatientLinkObserver {
    enum Command: Sendable {
        /// Connects to the peer.
        case open(any Transport)
        /// Sends entries, after those of all earlier appends.
        case append(OutgoingAppend)
        /// Sends a request that does not wait for reads from disk: a heartbeat, or the end of a leadership.
        case request(PeerRequest)
        /// Ends the stream. It reports nothing afterwards.
        case close
    }

    enum Event: Sendable {
        /// The peer has been reached. The hello is nil if the transport does not report one.
        case opened(Incarnation, Hello?)
        /// The entries of an append were read from disk and sent.
        case sentFromDisk(ReadAppend)
        /// The stream cannot continue, and has ended. This is its last event.
        case failed(reason: String)
    }

    nonisolated let unownedExecutor: UnownedSerialExecutor
    nonisolated let id: StreamID
    nonisolated let peer: NodeID
    nonisolated let address: String
    private nonisolated let supervisor: StreamSupervisor
    private nonisolated let loop: any Loop
    private nonisolated let mailbox: MessageQueue<Message>
    private nonisolated let share: HostShare?
    private let reader: LogReader
    private let maximumBytes: Int

    private var link: (any PeerLink)?
    // Exclusivity is not checked at run time, as in LogWriter.
    @exclusivity(unchecked) private var queue: Deque<OutgoingAppend> = []
    private var isReading = false
    private var isEnded = false

    init(
        id: StreamID, peer: NodeID, address: String, supervisor: StreamSupervisor, loop: any Loop,
        mailbox: MessageQueue<Message>, reader: LogReader, maximumBytes: Int, share: HostShare?
    ) {
        self.id = id
        self.peer = peer
        self.address = address
        self.supervisor = supervisor
        self.loop = loop
        self.mailbox = mailbox
        self.share = share
        self.reader = reader
        self.maximumBytes = maximumBytes
        unownedExecutor = loop.asUnownedSerialExecutor()
    }

    /// Gives the stream a command. The caller must be on the node's loop.
    @inline(__always)
    nonisolated func send(_ command: Command) { onLoop(command) { $0.receive($1) } }

    // Inlined, so that a write does not pay for packing its command and unpacking it again.
    @inline(__always)
    private func receive(_ command: Command) {
        guard !isEnded else { return }
        switch command {
        case .open(let transport): link = transport.connect(to: peer, at: address, observer: self)
        case .append(let order): append(order)
        case .request(let request): link?.send(request)
        case .close: end()
        }
    }

    private nonisolated func report(_ event: Event) { supervisor.onLoop { $0.receive(event, from: self) } }

    private func append(_ order: OutgoingAppend) {
        if !isReading, queue.isEmpty, order.readThrough == nil {
            link?.send(.append(order.request))
            return
        }
        queue.append(order)
        drain()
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
            let append = ReadAppend(
                peer: peer, stream: id, sequence: request.sequence, last: batch.lastIndex, bytes: batch.byteCount)
            report(.sentFromDisk(append))
            drain()
        case .failure(let error):
            // An append without its entries would have a different meaning (R51).
            fail("the entries from \(order.request.previous.index.next) on could not be read: \(error)")
        }
    }

    private func fail(_ reason: String) {
        guard !isEnded else { return }
        end()
        report(.failed(reason: reason))
    }

    private func end() {
        isEnded = true
        queue.removeAll()
        link?.close()
        link = nil
    }

    // MARK: The link, from any thread

    nonisolated func linkOpened(_ incarnation: Incarnation) { opened(incarnation, nil) }
    nonisolated func linkOpened(to peer: Hello) { opened(peer.incarnation, peer) }
    private nonisolated func opened(_ incarnation: Incarnation, _ hello: Hello?) {
        loop.post(Block { [self] in onLoop { if !$0.isEnded { $0.report(.opened(incarnation, hello)) } } })
    }
    nonisolated func linkReceived(_ reply: PeerReply) {
        let wakes = share?.unawaited.contains(reply) != true
        mailbox.post(.peer(.reply(reply, from: peer)), wakes: wakes)
    }
    nonisolated func linkClosed(_ reason: LinkFailure) {
        if reason.isRemoval { mailbox.post(.peer(.removed(by: peer))) }
        loop.post(Block { [self] in onLoop { $0.fail(reason.reason) } })
    }
}
