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
/// The same goes for the ``WriteKeys``.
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
    private(set) var keys = WriteKeys()
    private var origin = Origin(index: 0, isStart: true)
    private var silences: [SessionID: SessionSilence] = [:]
    private var budget: SharedReplyBudget
    // These are kept between runs to save allocations.
    private var encoded: [UInt8] = []
    private var buffer = ReplyBuffer()
    /// The hashes of the replies of the last run with sessions. Empty if this replica does not seal.
    private(set) var replyHashes: [SealPart] = []
    private let sealsAnswers: Bool

    /// It does not depend on the outputs: a member that cannot encode them must still apply the same commands.
    private let hasSessions = Machine.sessions != .none
    /// Nil if the outputs cannot be encoded. Their replies are then stored empty.
    private let codec: OutputCodec<Machine.Output>?
    private let published: PublishedSessions
    private let failedCommand: FailedCommand
    private let nodeID: NodeID
    private let isWitness: Bool
    private let hooks: (any SimulationHooks)?

    init(_ settings: Configuration, published: PublishedSessions, failedCommand: FailedCommand) {
        codec = OutputCodec<Machine.Output>.found
        sealsAnswers = settings.sealsAnswers
        self.published = published
        self.failedCommand = failedCommand
        budget = SharedReplyBudget(settings)
        nodeID = settings.id
        isWitness = settings.environment.isWitness
        hooks = settings.environment.hooks
    }

    var hasCodec: Bool { codec != nil }

    // MARK: Opening

    /// Refuses a state machine whose sessions a restart would lose. It does so at the first start, while the state is empty.
    func check(_ machine: inout Machine) throws(RaftError) {
        if Machine.sessions == .kept, machine.lastApplied ?? .zero == .zero { _ = try keptTable(in: &machine) }
        guard Machine.sessions == .rebuilt, !machine.isInMemory else { return }
        throw RaftError(
            .stateMachine,
            "\(Machine.self) implements lastApplied, so it has files of its own, but it does not say whether client sessions are in them. For a new cluster, return .kept from `sessions` and store them, so that each write is applied once. If other members run it without `sessions`, return .none, because a session would stop them. If the state is in memory, remove lastApplied, and conform to InMemoryStateMachine"
        )
    }

    /// Loads the sessions that a state machine has in its own files.
    func load(from machine: inout Machine) throws(RaftError) {
        guard Machine.sessions == .kept else { return }
        (table, keys) = try keptTable(in: &machine)
        origin = Origin(index: machine.lastApplied?.index ?? 0, isStart: true)
        publish()
    }

    private func keptTable(in machine: inout Machine) throws(RaftError) -> (SessionTable, WriteKeys) {
        do {
            var rows = try machine.keptSessions()
            let keys = try WriteKeys(taking: &rows)
            return (try SessionTable(rows), keys)
        } catch {
            throw RaftError(error, or: .stateMachine, "the sessions could not be read: ")
        }
    }

    /// Takes over the sessions of a snapshot that the state machine has restored.
    func restore(_ restored: SessionTable, _ restoredKeys: WriteKeys, through last: LogIndex, isStart: Bool) {
        // A leader of 0.8.0 sends a snapshot with state until it has recorded this node as a witness.
        table = isWitness && !hasSessions ? SessionTable() : restored
        keys = restoredKeys
        table.keepsChanges = Machine.sessions == .kept
        origin = Origin(index: last, isStart: isStart)
        publish()
    }

    // MARK: Applying

    /// Applies a run that contains entries of sessions. Both versions are those before the run.
    func apply(
        _ entries: [EntryBatch], to machine: inout Machine, into outputs: inout [Machine.Output],
        applicationVersion: UInt32, clusterVersion: ClusterVersion, hasCallers: Bool
    ) throws -> SessionRun {
        // Set here, too: an empty state machine starts with a default table, in which this is false.
        table.keepsChanges = Machine.sessions == .kept
        keys.keepsChanges = table.keepsChanges
        // After an error the table is replaced or never used again, so the run may stay open.
        table.beginRun()
        var run = try SessionRun(entries, &table, &keys, isSupported: hasSessions, version: clusterVersion)
        let batch = CommandBatch<Machine.Command>(
            entries, applying: run.applying, failure: failedCommand, version: applicationVersion,
            clusterVersion: clusterVersion)
        let firstLimited = firstLimitedOutput(of: run, in: batch)
        outputs.reserveCapacity(run.applying.count)
        if hasCallers || hooks != nil { run.replies = Array(repeating: nil, count: batch.maximumCount) }
        // A state machine may ask for the changes several times, or never. The replies are stored exactly once.
        var changes: [SessionRecord]?
        try machine.apply(batch, into: &outputs) { outputs in
            if changes == nil {
                record(outputs, of: &run, limitedFrom: firstLimited)
                changes = table.takeChanges()
                if !run.keyedSteps.isEmpty { changes? += keys.takeChanges() }
            }
            return changes ?? []
        }
        if changes == nil {
            record(outputs, of: &run, limitedFrom: firstLimited)
            _ = table.takeChanges()
            _ = keys.takeChanges()
        }
        observe(run)
        return run
    }

    /// The position of the first output that is subject to the table's limit on all replies. That limit begins after the
    /// entry that has raised the version, wherever the runs end.
    private func firstLimitedOutput(of run: SessionRun, in batch: CommandBatch<Machine.Command>) -> Int {
        if batch.clusterVersion >= .limitedReplies { return 0 }
        guard let raise = batch.versionChanges.first(where: { $0.cluster >= .limitedReplies }) else { return .max }
        return run.firstOutput(after: raise.index) ?? .max
    }

    /// Stores the replies in the table, and in the run if that has room for them.
    private func record(_ outputs: [Machine.Output], of run: inout SessionRun, limitedFrom firstLimited: Int) {
        defer { table.endRun() }
        guard hasSessions else { return }
        let append = codec?.append ?? { _, _ in }
        defer { failedCommand.mark(.zero) }
        let outputCount = outputs.count
        // Local, because each access to a property is checked at run time.
        var encoded = exchange(&self.encoded, with: [])
        var buffer = exchange(&self.buffer, with: ReplyBuffer())
        let hash = sealsAnswers ? codec?.hash : nil
        let hashOfPairs = codec?.hashOfPairs
        var hashes = exchange(&replyHashes, with: [])
        hashes.removeAll(keepingCapacity: hashes.capacity <= 4 * outputCount)
        let hasKeys = !run.keyedSteps.isEmpty
        defer { if hasKeys { keys.endRun() } }
        for step in run.steps {
            let keyed = hasKeys ? run.keyedSteps[step.id.index] : nil
            // A member that has other keys than the leader must not match its seal.
            if let keyed, hash != nil { hashes.append(SealPart(keyed.digest, in: step.id.index)) }
            guard let request = step.request, case .applied(let place) = step.outcome, place < outputCount else {
                continue
            }
            failedCommand.mark(step.id)
            encoded.removeAll(keepingCapacity: true)
            append(outputs[place], &encoded)
            run.replyBytes += encoded.count
            if let keyed { keys.record(encoded, for: keyed.hash, at: step.id) }
            if let hash {
                let value = encoded.withUnsafeBytes(hash) &+ (hashOfPairs?(outputs[place]) ?? 0)
                hashes.append(SealPart(value, in: step.id.index))
            }
            if !buffer.accepts(byteCount: encoded.count, of: request.session) {
                store(&buffer, &run.replies, limitedFrom: firstLimited)
            }
            buffer.append(encoded, to: request, output: place)
        }
        store(&buffer, &run.replies, limitedFrom: firstLimited)
        self.buffer = buffer
        replyHashes = hashes
        if encoded.capacity <= ReplyBuffer.maximumBytes { self.encoded = encoded }
    }

    private func store(
        _ buffer: inout ReplyBuffer, _ replies: inout [ArraySlice<UInt8>?], limitedFrom firstLimited: Int
    ) {
        buffer.drain { reply, bytes in
            if reply.output < replies.count { replies[reply.output] = bytes }
            let dropped = table.record(
                bytes, of: reply.request.sequence, in: reply.request.session, limitsSum: reply.output >= firstLimited)
            if dropped > 0 { hooks?.reached(.sessionReplyDropped) }
        }
    }

    // MARK: Answering

    /// Resumes each caller with the outcome of its entry.
    func resume(
        _ calls: [(index: LogIndex, call: PendingCall)], _ entries: [EntryBatch], _ run: SessionRun,
        outputs: [Machine.Output]
    ) {
        var nextCall = 0
        var nextStep = 0
        var position = 0
        for batch in entries {
            for at in 0..<batch.count {
                guard nextCall < calls.count else { return }
                let (index, call) = calls[nextCall]
                let isAwaited = index == batch.firstIndex.advanced(by: at)
                switch batch.kind(at: at) {
                case .configuration: continue
                case .blank:
                    if isAwaited { unsafeDowncast(call, to: PendingBarrier.self).succeed(index) }
                case .command:
                    if isAwaited {
                        call.entry?.set(batch[at].id)
                        settle(call, at: index, output: position, of: outputs)
                    }
                    position += 1
                case .sessionCommand, .session:
                    let step = run.steps[nextStep]
                    nextStep += 1
                    if isAwaited { settle(call, step, run.replies, outputs) }
                    if case .applied = step.outcome { position += 1 }
                }
                if isAwaited { nextCall += 1 }
            }
        }
    }

    private func settle(_ call: PendingCall, at index: LogIndex, output place: Int, of outputs: [Machine.Output]) {
        guard place < outputs.count else { return call.fail(.stoppedBeforeApplying) }
        _ = unsafeDowncast(call, to: TypedCall<Machine.Output>.self)
            .succeed(from: outputs, at: place, ofEntry: index, maximumCount: 1)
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
        _ call: PendingCall, _ step: SessionRun.Step, _ replies: [ArraySlice<UInt8>?], _ outputs: [Machine.Output]
    ) {
        guard let request = step.request else {
            return settle(operation: unsafeDowncast(call, to: PendingSessionCall.self), step)
        }
        let index = step.id.index
        if let entry = call.entry {
            if case .repeated(let first, _, _) = step.outcome { entry.set(first) } else { entry.set(step.id) }
        }
        switch step.outcome {
        case .applied(let place), .repeated(_, .pending, .some(let place)):
            if place < replies.count, let bytes = replies[place], call.succeed(stored: bytes, ofEntry: index) { return }
            settle(call, at: index, output: place, of: outputs)
        case .repeated(_, .kept(let bytes), _):
            if call.succeed(stored: bytes, ofEntry: index) { return }
            guard let codec else { return call.fail(.stoppedBeforeApplying) }
            do {
                settle(call, at: index, output: 0, of: [try codec.decode(bytes)])
            } catch {
                call.part(ofEntry: index).fail(
                    RaftError(
                        .corrupt,
                        "the stored reply to command \(request.sequence) of session \(request.session) cannot be decoded: \(error)",
                        outcome: .unknown))
            }
        case .repeated(let id, _, _): call.part(ofEntry: index).fail(SessionRefusal.dropped(id).error(request))
        case .refused(let refusal): call.part(ofEntry: index).fail(refusal.error(request))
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
            _ = applier.node.offer(.client(.propose(proposal)))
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
            _ = applier.node.offer(.client(.propose(proposal)))
        }
    }

    // MARK: Counts and simulation hooks

    /// - Parameter run: nil if the whole table is new.
    private func publish(after run: SessionRun? = nil) {
        if run?.hasOperations ?? true { published.owners.withLock { [current = table.owners] in $0 = current } }
        published.counts.withLock { counts in
            counts.sessions = table.count
            counts.replies = table.replyCount
            counts.replyBytes = table.replyBytes
            counts.keyCount = keys.count
            counts.keyBytes = keys.byteCount
            guard let run else { return }
            counts.repeated += run.repeatedCount
            counts.refused += run.refusedCount
            counts.expired += run.expired.count + run.displacedCount
        }
    }

    private func observe(_ run: SessionRun) {
        publish(after: run)
        guard let hooks else { return }
        if !run.expired.isEmpty { hooks.reached(.sessionExpired) }
        if run.displacedCount > 0 { hooks.reached(.sessionMadeRoom) }
        // The checker of sessions would take a repetition by its key for the retry of a command that it has never seen.
        for step in run.steps where run.keyedSteps[step.id.index] == nil { notify(hooks, step, run.replies) }
        for end in run.expired {
            hooks.expired(end.session, unheardSince: end.unheardSince, by: end.by, on: nodeID)
        }
        if let last = run.steps.last, !isWitness {
            hooks.sessions(table.digest, through: last.id.index, on: nodeID)
        }
    }

    private func notify(_ hooks: any SimulationHooks, _ step: SessionRun.Step, _ replies: [ArraySlice<UInt8>?]) {
        guard let request = step.request, hasSessions else { return }
        var event = SessionEvent(request: request, id: step.id, outcome: .refused, reply: nil)
        switch step.outcome {
        case .applied(let place):
            event.outcome = .applied
            if place < replies.count { event.reply = replies[place].map { Array($0) } }
        case .repeated(let first, let reply, let place):
            event.outcome = .repeated
            hooks.reached(.retryRepeated)
            if first.term != step.id.term { hooks.reached(.retryInNewTerm) }
            if first.index <= origin.index {
                hooks.reached(origin.isStart ? .retryAfterRestore : .retryAfterSnapshot)
            }
            if case .kept(let bytes) = reply { event.reply = Array(bytes) }
            if let place, place < replies.count {
                event.reply = replies[place].map { Array($0) }
                hooks.reached(.retryInSameRun)
            }
        case .refused(.acknowledged): hooks.reached(.retryAcknowledged)
        case .refused(.full): hooks.reached(.sessionFull)
        case .refused, .done: break
        }
        hooks.applied(event, on: nodeID)
    }
}
