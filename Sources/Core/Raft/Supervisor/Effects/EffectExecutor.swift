/// Performs the effects of a step. This is the only place where they happen.
final class EffectExecutor: Sendable {
    private let writer: LogWriter
    private let applier: any ApplierProtocol
    private let streams: StreamSupervisor
    private let votes: VoteRequester
    private let relay: EntryRelay
    private let forwards: Forwarder
    private let handle: NodeHandle
    private let snapshots: SnapshotTransfers
    private let tracer: (any NodeTracer)?
    private let loop: any Loop
    private let log: @Sendable (Diagnostic) -> Void

    init(
        writer: LogWriter, applier: any ApplierProtocol, streams: StreamSupervisor, votes: VoteRequester,
        relay: EntryRelay, forwards: Forwarder, handle: NodeHandle, snapshots: SnapshotTransfers,
        tracer: (any NodeTracer)?, loop: any Loop,
        log: @escaping @Sendable (Diagnostic) -> Void
    ) {
        self.forwards = forwards
        self.handle = handle
        self.writer = writer
        self.applier = applier
        self.streams = streams
        self.votes = votes
        self.relay = relay
        self.snapshots = snapshots
        self.tracer = tracer
        self.loop = loop
        self.log = log
    }

    /// Publishes the configuration that a step has decided on, before its effects are performed. Performing them may
    /// need an address or a check of a peer, and that must use this configuration.
    func announce(_ configuration: ClusterConfiguration?, _ id: LogID) { handle.announce(configuration, id) }

    /// Performs the effects of a step in order, and removes them. Must be called on the loop.
    ///
    /// There is one exception to the order: the disk write starts before the state machine gets committed entries. The
    /// leader waits for a follower's write, but never for what it applies.
    func perform(_ effects: inout [Effect]) {
        guard !effects.isEmpty else { return }
        var hasWritten = false
        var orders: [CommittedRun] = []
        var steps: [TracedStep] = []
        func apply() {
            guard !orders.isEmpty else { return }
            for order in orders { applier.apply(order) }
            orders = []
        }
        func beginWrite() {
            if hasWritten { writer.onLoop(()) { writer, _ in writer.begin() } }
            hasWritten = false
        }
        // Taken from the end, because a copy would count references to all their parts.
        if effects.count > 1 { effects.reverseByMoving() }
        while let effect = effects.popLast() {
            switch effect {
            case .write(let operations, let id, let replies):
                writer.onLoop((operations, id, replies)) { $0.add($1.0, id: $1.1, replies: $1.2) }
                hasWritten = true
            case .reply(let answer):
                answer.path.send(answer.reply)
            case .replyAfterWrites(let answer):
                writer.onLoop(answer) { $0.releaseAfterWrites($1) }
            case .requestVotes(let voters, let request):
                votes.onLoop { $0.ask(voters, request) }
            case .setStreams(to: let peers):
                streams.onLoop { $0.setStreams(to: peers) }
                snapshots.onLoop { $0.keep(peers) }
            case .rememberJoining:
                apply()
                do { try handle.rememberJoining() } catch {
                    writer.onLoop { $0.fail(error) }
                    return effects.removeAll()  // The following effects depend on it.
                }
            case .rememberWitness:
                apply()
                do { try handle.rememberWitness() } catch {
                    writer.onLoop { $0.fail(error) }
                    return effects.removeAll()  // The following effects depend on it.
                }
            case .rememberZone(let fingerprint):
                do { try handle.rememberZone(fingerprint) } catch {
                    // The next start tries again.
                    log(Diagnostic(weight: .warning, text: "cannot record this node's zone on disk: \(error)"))
                }
            case .greet(let members):
                votes.onLoop { $0.greet(members) }
            case .keepHistoryID(let id):
                do { try handle.keepHistoryID(id) } catch {
                    // The next start tries again.
                    log(
                        Diagnostic(
                            weight: .warning, text: "cannot record the id of the cluster's history on disk: \(error)"))
                }
            case .keepContradiction(let index):
                do { try handle.keepContradiction(at: index) } catch {
                    log(Diagnostic(weight: .warning, text: "cannot record on disk why this node has stopped: \(error)"))
                }
            case .append(let peer, let id, let order):
                streams.onLoop((order, peer, id)) { $0.append($1.0, to: $1.1, on: $1.2) }
            case .heartbeat(let peer, let id, let request):
                streams.onLoop((request, peer, id)) { $0.send(.heartbeat($1.0), to: $1.1, on: $1.2) }
            case .timeoutNow(let peer, let id, let request):
                streams.onLoop { $0.send(.timeoutNow(request), to: peer, on: id) }
            case .relay(let request, let peer):
                relay.onLoop { $0.pass(request, to: peer) }
            case .askReadIndex(let leader, let request):
                votes.onLoop { $0.ask(leader, .readIndex(request)) }
            case .checkAddress(let suspicion):
                votes.onLoop { $0.checkAddress(suspicion) }
            case .prepareConnections(to: let voters):
                votes.onLoop { $0.prepareConnections(to: voters) }
            case .forward(let leader, let proposal):
                forwards.onLoop { $0.forward(proposal, to: leader) }
            case .apply(let order):
                if effects.isEmpty, orders.isEmpty {
                    beginWrite()
                    applier.apply(order)
                } else {
                    orders.append(order)
                }
            case .buildSnapshot(let id):
                apply()
                applier.build(id)
            case .abortBuild:
                applier.abortBuild()
            case .installSnapshot(let manifest):
                apply()
                applier.install(manifest)
            case .sendSnapshot(let peer, let order):
                snapshots.onLoop { $0.send(order, to: peer) }
            case .endSnapshot(let peer):
                snapshots.onLoop { $0.end(peer) }
            case .receiveSnapshot(let piece):
                snapshots.onLoop { $0.receive(piece) }
            case .endReceipt(let id):
                snapshots.onLoop { $0.endReceipt(id) }
            case .discardSnapshot(let id):
                snapshots.onLoop { $0.discard(id) }
            case .pruneSnapshots(let index):
                snapshots.onLoop { $0.prune(endingBefore: index) }
            case .succeedSnapshot(let calls, let manifest):
                for call in calls { call.succeed(manifest) }
            case .sweepSessions:
                apply()
                applier.sweepSessions()
            case .setGate(let setting):
                applier.gate.set(setting)
                if setting == .repaired { applier.reopen() }
            case .seal(let term, let wanted):
                apply()
                applier.seal(in: term, reaching: wanted)
            case .acceptState(let index):
                apply()
                applier.acceptState(through: index)
            case .reportDivergence(let text):
                applier.traps?.reportDivergence(text)
            case .digestState:
                apply()
                applier.digestState()
            case .serveReads(let calls, let index):
                apply()
                applier.serve(calls, at: index)
            case .fail(let calls, let error):
                for call in calls { call.fail(error) }
            case .succeed(let call):
                call.succeed()
            case .note(let note):
                log(note)
            case .trace(let more):
                steps += more
            }
        }
        beginWrite()
        apply()
        guard !steps.isEmpty, let tracer else { return }
        let now = loop.now
        for step in steps { tracer.record(step, now: now) }
    }
}
