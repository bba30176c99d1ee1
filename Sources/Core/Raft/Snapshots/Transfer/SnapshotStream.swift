// The transfer of one snapshot to one peer.
// Owns a link of its own to the peer, and the progress of the peer. Reads the pieces outside the node's loop.
// Receives the peer's replies, and passes each on to the node's mailbox. If the link breaks, it opens another one and
// continues where it was, for as long as the leader needs the transfer.
// Never has more than a few pieces in flight, and never exceeds the maximum rate.
// Started by SnapshotTransfers; ends when the leader says so, or with its leadership.

actor SnapshotStream {
    nonisolated let unownedExecutor: UnownedSerialExecutor
    nonisolated let peer: NodeID
    nonisolated let manifest: SnapshotManifest
    private nonisolated let loop: any Loop
    private nonisolated let mailbox: MessageQueue<Message>
    private let reads: any Loop
    private let store: any SnapshotStore
    private let transport: any Transport
    private let settings: Configuration
    private let address: @Sendable (NodeID) -> String?
    private let note: @Sendable (Diagnostic) -> Void
    private var random: RandomSource

    private var order: OutgoingSnapshot
    private var link: (any PeerLink)?
    private var isOpen = false
    /// Whether the stream has ended, because it was told to or because the snapshot cannot be read.
    private(set) var isEnded = false
    /// Identifies the current link, read and pause. Results that belong to an earlier one are ignored.
    private var linkNumber: UInt64 = 0
    private var backoff: Backoff
    private var lastFailure: String?
    private var reader: (any SnapshotReader)?

    /// The peer has all bytes before this offset.
    private var acknowledged: UInt64 = 0
    /// The most that the peer has ever had. One that fails at the same place again and again makes no progress.
    private var furthest: UInt64 = 0
    /// The offset of the next piece.
    private var next: UInt64 = 0
    /// The offset from which pieces were last sent again; nil once the peer has advanced.
    private var rewoundTo: UInt64?
    private var hasSentEmpty = false
    /// The maximum number of pieces in flight. It is reset to one when a piece is lost or out of order, and doubles
    /// with each reply that reports progress.
    private var window = 1
    private var isReading = false
    /// Nothing is sent before this moment, so that the maximum rate is kept.
    private var nextSendTime: Instant
    private var lastContact: Instant

    init(
        _ order: OutgoingSnapshot, to peer: NodeID, loop: any Loop, reads: any Loop, store: any SnapshotStore,
        mailbox: MessageQueue<Message>, transport: any Transport, settings: Configuration, random: RandomSource,
        address: @escaping @Sendable (NodeID) -> String?, note: @escaping @Sendable (Diagnostic) -> Void
    ) {
        self.order = order
        self.peer = peer
        manifest = order.manifest
        self.loop = loop
        self.reads = reads
        self.store = store
        self.mailbox = mailbox
        self.transport = transport
        self.settings = settings
        self.random = random
        self.address = address
        self.note = note
        backoff = Backoff(minimum: settings.minimumBackoff, maximum: settings.maximumBackoff)
        nextSendTime = loop.now
        lastContact = loop.now
        unownedExecutor = loop.asUnownedSerialExecutor()
    }

    /// Opens the link, and the snapshot before it can be removed.
    func begin() {
        let body: @Sendable () -> Void = { [self, store, id = manifest.id] in
            let result: Result<any SnapshotReader, RaftError>
            do { result = .success(try store.reader(of: id)) } catch {
                result = .failure(RaftError(error, or: .storage))
            }
            loop.post(Block { self.onLoop { $0.opened(result) } })
        }
        reads.post(Block(body))
        dial()
    }

    private func opened(_ result: Result<any SnapshotReader, RaftError>) {
        guard !isEnded else { return }
        switch result {
        case .success(let opened):
            reader = opened
            sendMore()
        case .failure(let error): fail(error)
        }
    }

    private func fail(_ error: RaftError) {
        end()
        mailbox.post(.local(.snapshotUnreadable(manifest.id, error)))
    }

    private func dial() {
        guard !isEnded else { return }
        linkNumber += 1
        guard let address = address(peer) else { return retry("its address is not known") }
        link = transport.connectForSnapshot(
            to: peer, at: address, observer: SnapshotLinkObserver(stream: self, linkNumber: linkNumber))
    }

    /// Continues with the same snapshot for another replication stream.
    func go(on order: OutgoingSnapshot) {
        self.order = order
        rewind(to: acknowledged)
        sendMore()
    }

    func end() {
        isEnded = true
        linkNumber += 1
        link?.close()
        link = nil
        reader = nil
    }

    /// Sends again from `offset`. Pieces in flight no longer count.
    private func rewind(to offset: UInt64) {
        next = offset
        hasSentEmpty = false
    }

    private func retry(_ reason: String) {
        if reason != lastFailure {
            note(
                Diagnostic(
                    weight: .warning,
                    text: "snapshot \(manifest.id) to node \(peer) is interrupted, retrying: \(reason)"))
        }
        lastFailure = reason
        linkNumber += 1
        link?.close()
        link = nil
        isOpen = false
        isReading = false
        window = 1
        rewind(to: acknowledged)
        after(backoff.pause(&random)) { $0.dial() }
    }

    private func after(_ pause: Duration, _ body: @escaping @Sendable (isolated SnapshotStream) -> Void) {
        let linkNumber = linkNumber
        loop.after(
            pause,
            Block { [self] in onLoop { if !$0.isEnded, $0.linkNumber == linkNumber { body($0) } } })
    }

    // MARK: The link

    fileprivate func opened(_ of: UInt64) {
        guard of == linkNumber, !isEnded else { return }
        isOpen = true
        lastContact = loop.now
        watch()
        sendMore()
    }

    fileprivate func closed(_ of: UInt64, _ reason: String) {
        guard of == linkNumber, !isEnded else { return }
        retry(reason)
    }

    /// If the peer is silent for this long, a piece or its reply was lost.
    private func watch() {
        let patience = settings.electionTimeout.upperBound
        after(patience) { stream in
            if stream.loop.now - stream.lastContact >= patience { stream.repeatLast() }
            stream.watch()
        }
    }

    private func repeatLast() {
        lastContact = loop.now
        // If the peer has the whole snapshot, repeat the last piece: the reply to it says so. Start at the beginning of
        // that piece. From its middle, the peer would keep asking for the end of a piece that it lacks, and would get
        // the whole snapshot again.
        if acknowledged == manifest.byteCount, acknowledged > 0 {
            let piece = UInt64(settings.snapshotPieceBytes)
            acknowledged = (acknowledged - 1) / piece * piece
        }
        window = 1
        rewoundTo = nil
        rewind(to: acknowledged)
        sendMore()
    }

    fileprivate func heard(_ reply: SnapshotReply, _ of: UInt64) {
        guard of == linkNumber, !isEnded, reply.snapshot == manifest.id else { return }
        lastContact = loop.now
        switch reply.outcome {
        case .received(let offset):
            guard offset <= manifest.byteCount else {
                return retry("the peer reports \(offset) of \(manifest.byteCount) bytes")
            }
            if offset > acknowledged {
                if offset > furthest {
                    backoff.reset()
                    (furthest, lastFailure) = (offset, nil)
                }
                acknowledged = offset
                window = min(window * 2, settings.maximumInflightSnapshotPieces)
                rewoundTo = nil
                if next < offset { rewind(to: offset) }
            } else if offset < acknowledged || (next > offset && rewoundTo != offset) {
                // The peer has started again, or a piece is missing. Continue from there. Every piece after a missing
                // one causes such a reply, but only the first reply counts.
                acknowledged = offset
                window = 1
                rewoundTo = offset
                rewind(to: offset)
            }
            sendMore()
        case .installed, .rejected:
            break  // The node's next step handles it.
        case .unable:
            acknowledged = 0
            retry("the peer cannot receive it at the moment")
        }
    }

    // MARK: Pieces

    private func sendMore() {
        guard let reader, isOpen, !isEnded, !isReading,
            next - acknowledged < UInt64(window) * UInt64(settings.snapshotPieceBytes),
            next < manifest.byteCount || (manifest.byteCount == 0 && !hasSentEmpty)
        else { return }
        let now = loop.now
        guard now >= nextSendTime else {
            isReading = true
            return after(nextSendTime - now) { stream in
                stream.isReading = false
                stream.sendMore()
            }
        }
        isReading = true
        let (offset, bytes, of) = (next, settings.snapshotPieceBytes, linkNumber)
        let isEmpty = manifest.byteCount == 0
        reads.post(
            Block { [self] in
                let result: Result<(bytes: [UInt8], checksum: UInt32), RaftError>
                do {
                    let bytes = isEmpty ? [] : try reader.read(at: offset, maximumBytes: bytes)
                    result = .success((bytes, SnapshotChecksum.of(bytes[...])))
                } catch {
                    result = .failure(RaftError(error, or: .storage))
                }
                loop.post(Block { self.onLoop { $0.read(result, at: offset, of) } })
            })
    }

    private func read(
        _ result: Result<(bytes: [UInt8], checksum: UInt32), RaftError>, at offset: UInt64, _ of: UInt64
    ) {
        guard of == linkNumber, !isEnded else { return }
        isReading = false
        switch result {
        case .failure(let error): fail(error)
        case .success((let bytes, let checksum)):
            // A reply may have changed the offset in the meantime.
            guard offset == next else { return sendMore() }
            var request = SnapshotRequest(
                term: order.term, leader: order.leader, stream: order.stream, manifest: manifest, offset: offset,
                checksum: checksum, bytes: bytes)
            request.relay = order.relay
            request.isLongWay = order.isLongWay
            link?.send(.snapshot(request))
            if next == acknowledged { lastContact = loop.now }
            hasSentEmpty = bytes.isEmpty
            next += UInt64(bytes.count)
            if let rate = settings.maximumSnapshotBytesPerSecond {
                let cost = Duration.nanoseconds(Int64(bytes.count) * 1_000_000_000 / Int64(rate))
                nextSendTime = max(nextSendTime, loop.now) + cost
            }
            sendMore()
        }
    }

    // The following methods can be called on any thread.
    fileprivate nonisolated func post(_ body: @escaping @Sendable (isolated SnapshotStream) -> Void) {
        loop.post(Block { [self] in onLoop { body($0) } })
    }
    fileprivate nonisolated func notify(_ reply: PeerReply) { mailbox.post(.peer(.reply(reply, from: peer))) }
}

/// Observes one link of a snapshot stream. Its events count only while it is the current link.
private final class SnapshotLinkObserver: PeerLinkObserver {
    private let stream: SnapshotStream
    private let linkNumber: UInt64

    init(stream: SnapshotStream, linkNumber: UInt64) {
        self.stream = stream
        self.linkNumber = linkNumber
    }

    func linkOpened(_: Incarnation) { stream.post { [linkNumber] in $0.opened(linkNumber) } }
    func linkReceived(_ reply: PeerReply) {
        stream.notify(reply)
        if case .snapshot(let reply) = reply { stream.post { [linkNumber] in $0.heard(reply, linkNumber) } }
    }
    func linkClosed(_ reason: LinkFailure) { stream.post { [linkNumber] in $0.closed(linkNumber, reason.reason) } }
}
