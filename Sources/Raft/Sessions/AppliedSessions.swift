/// A caller that waits for an entry about a session itself, not for a command's output.
final class PendingSessionCall: PendingValue<SessionID>, @unchecked Sendable {
    // @unchecked: as its superclass.
}

/// What any thread can read about a replica's sessions.
struct PublishedSessions: Sendable {
    let counts = Locked(SessionCounts())
    let owners = Locked<[SessionID: String]>([:])
}

/// The client sessions of a replica. They stand between the log and the state machine, so every state machine has them.
///
/// A run with entries of sessions takes three steps. The ``SessionTable`` decides which commands are new, the state machine
/// applies only those, and their outputs are stored as the replies to later retries. The table is replicated state: it
/// is part of each snapshot, and a state machine with files of its own stores its changes (``SessionSupport/kept``).
///
/// This is a class because each call of a generic struct would look up its type at run time.
final class AppliedSessions<Machine: StateMachine> {
    /// The state that the table was loaded from. The simulator counts the retries that reach back into it.
    private struct Origin {
        var index: LogIndex
        /// False for a snapshot from the leader.
        var isStart: Bool
    }

    private(set) var table = SessionTable()
    private var origin = Origin(index: 0, isStart: true)
    private var silences: [SessionID: SessionSilence] = [:]
    private var budget: SharedReplyBudget

    /// Nil if the state machine has no sessions.
    private let codec: OutputCodec<Machine.Output>?
    private let published: PublishedSessions
    private let failedCommand: FailedCommand
    private let nodeID: NodeID
    private let isWitness: Bool
    private let dataForm: DataForm?
    private let hooks: (any SimulationHooks)?

    init(_ settings: Configuration, published: PublishedSessions, failedCommand: FailedCommand) {
        codec = Machine.sessions == .none ? nil : OutputCodec<Machine.Output>.found
        self.published = published
        self.failedCommand = failedCommand
        budget = SharedReplyBudget(settings)
        nodeID = settings.id
        isWitness = settings.environment.isWitness
        dataForm = settings.environment.dataForm
        hooks = settings.environment.hooks
    }

    // MARK: Opening

    /// Loads the sessions that a state machine has in its own files.
    func load(from machine: inout Machine) throws(RaftError) {
        guard codec != nil else { return }
        guard Machine.sessions == .kept else {
            guard machine.lastApplied == nil else {
                throw RaftError(
                    .stateMachine,
                    "\(Machine.self) has files of its own but does not store client sessions in them; return .kept from `sessions` and store them, or return .none"
                )
            }
            return
        }
        do {
            table = try SessionTable(try machine.keptSessions())
        } catch {
            throw RaftError(error, or: .stateMachine, "the sessions could not be read: ")
        }
        origin = Origin(index: machine.lastApplied?.index ?? 0, isStart: true)
        publish()
    }

    /// Takes over the sessions of a snapshot that the state machine has restored.
    func restore(_ restored: SessionTable, through last: LogIndex, isStart: Bool) {
        // Until the configuration says that this node is a witness, it may get a snapshot with state.
        table = isWitness && codec == nil ? SessionTable() : restored
        table.keepsChanges = Machine.sessions == .kept
        origin = Origin(index: last, isStart: isStart)
        publish()
    }

    // MARK: Applying

    /// Applies a run that contains entries of sessions. Both versions are those before the run.
    func apply(
        _ entries: [EntryBatch], to machine: inout Machine, into outputs: inout [Machine.Output],
        applicationVersion: UInt32, clusterVersion: ClusterVersion
    ) throws -> SessionRun {
        // Set here, too: an empty state machine starts with a default table, in which this is false.
        table.keepsChanges = Machine.sessions == .kept
        var run = try SessionRun(entries, &table, isSupported: codec != nil)
        let batch = CommandBatch<Machine.Command>(
            entries, applying: run.applying, failure: failedCommand, version: applicationVersion,
            clusterVersion: clusterVersion)
        // A state machine may ask for the changes several times, or never. The replies are stored exactly once.
        var changes: [SessionRecord]?
        try machine.apply(batch, into: &outputs) { outputs in
            if changes == nil {
                run.replies = record(run.steps, outputs, in: clusterVersion)
                changes = table.takeChanges()
            }
            return changes ?? []
        }
        if changes == nil {
            run.replies = record(run.steps, outputs, in: clusterVersion)
            _ = table.takeChanges()
        }
        observe(run)
        return run
    }

    /// Runs code that encodes outputs, in the form that every member can read in this version.
    private func inForm(of version: ClusterVersion, _ body: () -> Void) {
        guard let dataForm else { return body() }
        dataForm.using({ version }, body)
    }

    /// Stores the replies, and returns them by position.
    private func record(
        _ steps: [SessionRun.Step], _ outputs: [Machine.Output], in version: ClusterVersion
    ) -> [[UInt8]?] {
        guard let codec else { return [] }
        defer { failedCommand.mark(.zero) }
        var replies = [[UInt8]?](repeating: nil, count: outputs.count)
        inForm(of: version) {
            // A reply is allocated once, instead of growing with each of its parts.
            var encoded: [UInt8] = []
            encoded.reserveCapacity(128)
            for step in steps {
                guard let request = step.request, case .applied(let place) = step.outcome, place < replies.count else {
                    continue
                }
                failedCommand.mark(step.id)
                encoded.removeAll(keepingCapacity: true)
                codec.append(outputs[place], &encoded)
                let reply = encoded.withUnsafeBytes { [UInt8]($0) }
                replies[place] = reply
                let dropped = table.record(reply, of: request.sequence, in: request.session)
                if dropped > 0 { hooks?.reached(.sessionReplyDropped) }
            }
        }
        return replies
    }

    // MARK: Answering

    /// Resumes each caller with the outcome of its entry.
    func resume(
        _ calls: [(index: LogIndex, call: PendingCall)], _ entries: [EntryBatch], _ run: SessionRun,
        outputs: [Machine.Output]
    ) {
        var waiting = calls[...]
        var steps = run.steps[...]
        var position = 0
        for batch in entries {
            for at in 0..<batch.count {
                guard let next = waiting.first else { return }
                let isAwaited = next.index == batch.firstIndex.advanced(by: at)
                switch batch.kind(at: at) {
                case .configuration: continue
                case .blank:
                    if isAwaited { unsafeDowncast(next.call, to: PendingBarrier.self).succeed(next.index) }
                case .command:
                    if isAwaited { settle(next.call, output: position, of: outputs) }
                    position += 1
                case .sessionCommand, .session:
                    guard let step = steps.popFirst() else { return }
                    if isAwaited { settle(next.call, step, run.replies, outputs) }
                    if case .applied = step.outcome { position += 1 }
                }
                if isAwaited { waiting.removeFirst() }
            }
        }
    }

    private func settle(_ call: PendingCall, output place: Int, of outputs: [Machine.Output]) {
        guard place < outputs.count else { return call.fail(.stoppedBeforeApplying) }
        unsafeDowncast(call, to: TypedCall<Machine.Output>.self).succeed(outputs[place])
    }

    /// Answers the caller of an entry that registers, keeps alive or ends a session.
    private func settle(operation call: PendingSessionCall, _ step: SessionRun.Step) {
        switch step.outcome {
        case .done(let id): call.succeed(id)
        case .refused(.unsupported):
            let noRequest = SessionRequest(session: SessionID(0), sequence: 0, lowestUnanswered: 0)
            call.fail(SessionRefusal.unsupported.error(noRequest))
        case .refused, .applied, .repeated:
            call.fail(RaftError(.sessionExpired, "the session has ended; register a new one"))
        }
    }

    private func settle(
        _ call: PendingCall, _ step: SessionRun.Step, _ replies: [[UInt8]?], _ outputs: [Machine.Output]
    ) {
        guard let request = step.request else {
            return settle(operation: unsafeDowncast(call, to: PendingSessionCall.self), step)
        }
        switch step.outcome {
        case .applied(let place), .repeated(_, .pending, .some(let place)):
            if place < replies.count, let bytes = replies[place], call.succeed(stored: bytes) { return }
            settle(call, output: place, of: outputs)
        case .repeated(_, .kept(let bytes), _):
            if call.succeed(stored: bytes) { return }
            guard let codec else { return call.fail(.stoppedBeforeApplying) }
            do {
                unsafeDowncast(call, to: TypedCall<Machine.Output>.self).succeed(try codec.decode(bytes))
            } catch {
                call.fail(
                    RaftError(
                        .corrupt,
                        "the stored reply to command \(request.sequence) of session \(request.session) cannot be decoded: \(error)",
                        outcome: .unknown))
            }
        case .repeated(let id, _, _): call.fail(SessionRefusal.dropped(id).error(request))
        case .refused(let refusal): call.fail(refusal.error(request))
        case .done: call.fail(.stoppedBeforeApplying)
        }
    }

    // MARK: Ending silent sessions

    /// Proposes to end each session that has been silent for the session timeout. Has no effect if this node no longer
    /// leads.
    func sweep(in applier: isolated some ApplierContext) {
        let now = applier.loop.now
        let timeout = applier.settings.sessionTimeout
        var current: [SessionID: SessionSilence] = [:]
        for session in table.summaries {
            let silence = SessionSilence(of: session, after: silences[session.id], now: now)
            current[session.id] = silence
            guard now - silence.since >= timeout else { continue }
            let order = SessionOperation.expire(session.id, unheardSince: session.lastActive)
            let proposal = Proposal(kind: .session, payload: order.encoded, call: PendingSessionCall { _ in })
            _ = applier.node.offer(.propose(proposal))
        }
        silences = current
        if hasLargeReplies { limitReplies(in: applier) }
    }

    var hasLargeReplies: Bool { budget.needsCheck(replyBytes: table.replyBytes) }

    /// Proposes to end the sessions that the ``SharedReplyBudget`` names. Has no effect unless this node leads the term
    /// of its last applied entry.
    func limitReplies(in applier: isolated some ApplierContext) {
        let term = applier.lastAppliedID.term
        for order in budget.endings(among: table.summaries, in: term, now: applier.loop.now) {
            let proposal = Proposal(
                kind: .session, payload: order.encoded, term: term, call: PendingSessionCall { _ in })
            _ = applier.node.offer(.propose(proposal))
        }
    }

    // MARK: Counts and simulation hooks

    private func publish() {
        published.owners.withLock { [current = table.owners] in $0 = current }
        published.counts.withLock { [table] counts in
            counts.sessions = table.count
            counts.replies = table.replyCount
            counts.replyBytes = table.replyBytes
        }
    }

    private func observe(_ run: SessionRun) {
        publish()
        var repeated = 0
        var refused = 0
        for step in run.steps {
            if case .repeated = step.outcome { repeated += 1 }
            if case .refused = step.outcome { refused += 1 }
        }
        published.counts.withLock { [expired = run.expired.count + run.displacedCount] counts in
            counts.repeated += repeated
            counts.refused += refused
            counts.expired += expired
        }
        guard let hooks else { return }
        if !run.expired.isEmpty { hooks.reached(.sessionExpired) }
        if run.displacedCount > 0 { hooks.reached(.sessionMadeRoom) }
        for step in run.steps { notify(hooks, step, run.replies) }
        for end in run.expired {
            hooks.expired(end.session, unheardSince: end.unheardSince, by: end.by, on: nodeID)
        }
        if let last = run.steps.last, !isWitness {
            hooks.sessions(table.digest, through: last.id.index, on: nodeID)
        }
    }

    private func notify(_ hooks: any SimulationHooks, _ step: SessionRun.Step, _ replies: [[UInt8]?]) {
        guard let request = step.request, codec != nil else { return }
        var event = SessionEvent(request: request, id: step.id, outcome: .refused, reply: nil)
        switch step.outcome {
        case .applied(let place):
            event.outcome = .applied
            if place < replies.count { event.reply = replies[place] }
        case .repeated(let first, let reply, let place):
            event.outcome = .repeated
            hooks.reached(.retryRepeated)
            if first.term != step.id.term { hooks.reached(.retryInNewTerm) }
            if first.index <= origin.index {
                hooks.reached(origin.isStart ? .retryAfterRestore : .retryAfterSnapshot)
            }
            if case .kept(let bytes) = reply { event.reply = bytes }
            if let place, place < replies.count {
                event.reply = replies[place]
                hooks.reached(.retryInSameRun)
            }
        case .refused(.acknowledged): hooks.reached(.retryAcknowledged)
        case .refused(.full): hooks.reached(.sessionFull)
        case .refused, .done: break
        }
        hooks.applied(event, on: nodeID)
    }
}
