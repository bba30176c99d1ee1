internal import Logging

/// The ``Supervisor``'s children, and what they share. They are created once, and live as long as the node.
final class NodeParts: Sendable {
    let handle: NodeHandle
    let transport: FallbackTransport
    let applier: any ApplierProtocol
    let writer: LogWriter
    let streams: StreamSupervisor
    let snapshots: SnapshotTransfers
    let votes: VoteRequester
    let relay: EntryRelay
    let forwards: Forwarder
    let executor: EffectExecutor
    /// Seeds the random numbers of the roles.
    let roleSeed: UInt64

    init(
        settings: Configuration, loops: NodeLoops, stores: NodeStores, transport: any Transport,
        mailbox: MessageQueue<Message>, applier: any ApplierProtocol, reader: LogReader, peers: any PeerMemory,
        seed: UInt64, deadlines: Deadlines,
        refusesForwarded: @escaping @Sendable (NodeID, ForwardedCaller?) -> String?, logger: Logger
    ) {
        self.applier = applier
        var random = RandomSource(seed: seed)
        let loop = loops.loop
        let log: @Sendable (Diagnostic) -> Void = { [logger, limiter = Locked(DiagnosticLimiter())] note in
            for note in limiter.withLock({ $0.admit(note, now: loop.now) }) {
                switch note.weight {
                case .info: logger.info("\(note.text)")
                case .warning: logger.warning("\(note.text)")
                case .error: logger.error("\(note.text)")
                }
            }
        }
        let transport = FallbackTransport(transport, loop: loop, mailbox: mailbox, settings: settings, note: log)
        self.transport = transport
        let handle = NodeHandle(
            settings: settings, mailbox: mailbox, peers: peers,
            forwards: ForwardReceiver(
                settings: settings, mailbox: mailbox, applier: applier, deadlines: deadlines, refusal: refusesForwarded,
                logger: logger, note: log),
            gate: applier.gate)
        self.handle = handle
        writer = LogWriter(
            loop: loop, disk: loops.disk, store: stores.log, mailbox: mailbox, hooks: settings.environment.hooks,
            share: settings.environment.share)
        let address: @Sendable (NodeID) -> String? = { handle.address(of: $0) }
        streams = StreamSupervisor(
            loop: loop, mailbox: mailbox, transport: transport, reader: reader, settings: settings,
            random: RandomSource(seed: random.next()), address: address)
        votes = VoteRequester(
            loop: loop, mailbox: mailbox, transport: transport, address: address,
            isVoter: { handle.isCounted($0, $1) })
        relay = EntryRelay(loop: loop, transport: transport, address: address)
        forwards = Forwarder(loop: loop, transport: transport, settings: settings)
        snapshots = SnapshotTransfers(
            loop: loop, reads: loops.reads, store: stores.snapshots, mailbox: mailbox, transport: transport,
            settings: settings, random: RandomSource(seed: seed ^ 0x736E_6170), address: address, note: log)
        executor = EffectExecutor(
            writer: writer, applier: applier, streams: streams, votes: votes, relay: relay, forwards: forwards,
            handle: handle, snapshots: snapshots, tracer: settings.tracer, loop: loop, log: log)
        roleSeed = random.next()
    }

    /// Closes every connection, and abandons the snapshot that is being built. Must be called on the node's loop.
    func disconnect() {
        streams.onLoop { $0.setStreams(to: []) }
        votes.onLoop { $0.closeAll() }
        relay.onLoop { $0.closeAll() }
        forwards.onLoop { $0.closeAll() }
        snapshots.onLoop { $0.close() }
        applier.stopBuilding()
        transport.stop()
    }
}
