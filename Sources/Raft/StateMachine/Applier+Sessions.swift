// Client sessions, handled between the log and the state machine, so that every state machine supports them.

/// A caller that waits for an entry about a session itself, not for a command's output.
final class PendingSessionCall: PendingValue<SessionID>, @unchecked Sendable {
    // @unchecked: as its superclass.
}

extension Applier {
    // MARK: Opening

    /// Loads the sessions that belong to the state which the state machine has opened.
    func openSessions() throws(RaftError) {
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
        do { sessions = try SessionTable(try machine.keptSessions()) } catch {
            throw RaftError(error, or: .stateMachine, "the sessions could not be read: ")
        }
        sessionsFrom = (machine.lastApplied?.index ?? 0, true)
        countSessions()
    }

    /// Restores a snapshot: the sessions from its beginning, then the state machine's state.
    func restore(_ contents: inout SnapshotContents, through last: LogID, isStart: Bool) throws {
        contents.isOfThisProgram = settings.environment.replayCheck?.stamp?.isOn(contents.id) ?? false
        var table = try contents.takeSessions()
        try traps.runOnState(.restoringState) { try machine.restore(&contents, through: last, sessions: table.records) }
        localProperties.restore(&machine)
        // Until the configuration says that this node is a witness, it may get a snapshot with state.
        if settings.environment.isWitness, codec == nil { table = SessionTable() }
        table.keepsChanges = Machine.sessions == .kept
        sessions = table
        sessionsFrom = (last.index, isStart)
        countSessions()
    }

    /// Runs code that encodes outputs, in the form that every member can read at this entry.
    private func inCommonForm<Value>(_ body: () -> Value) -> Value {
        guard let form = settings.environment.dataForm else { return body() }
        let version = configuration?.configuration.policy.version ?? .first
        return form.using({ version }, body)
    }

    // MARK: Applying

    /// Applies a run that contains entries of sessions.
    func applyWithSessions(_ entries: [EntryBatch]) throws -> SessionRun {
        // Set here, too: an empty state machine starts with a default table, in which this is false.
        sessions.keepsChanges = Machine.sessions == .kept
        var run = try SessionRun(entries, &sessions, isSupported: codec != nil)
        var changes: [SessionRecord]?
        try machine.apply(
            CommandBatch(entries, applying: run.applying, failure: failedCommand, version: applicationVersion),
            into: &outputs
        ) {
            outputs in
            if changes == nil {
                run.replies = record(run.steps, outputs)
                changes = sessions.takeChanges()
            }
            return changes ?? []
        }
        if changes == nil {
            run.replies = record(run.steps, outputs)
            _ = sessions.takeChanges()
        }
        observe(run)
        return run
    }

    /// Stores the replies, and returns them by position.
    private func record(_ steps: [SessionRun.Step], _ outputs: [Machine.Output]) -> [[UInt8]?] {
        guard let codec else { return [] }
        defer { failedCommand.mark(.zero) }
        var replies = [[UInt8]?](repeating: nil, count: outputs.count)
        inCommonForm {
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
                let dropped = sessions.record(reply, of: request.sequence, in: request.session)
                if dropped > 0 { settings.reached(.sessionReplyDropped) }
            }
        }
        return replies
    }

    /// Resumes each caller with the outcome of its entry.
    func resume(_ calls: [(index: LogIndex, call: PendingCall)], _ entries: [EntryBatch], _ run: SessionRun) {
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
                    if isAwaited { settle(next.call, output: position) }
                    position += 1
                case .sessionCommand, .session:
                    guard let step = steps.popFirst() else { return }
                    if isAwaited { settle(next.call, step, run.replies) }
                    if case .applied = step.outcome { position += 1 }
                }
                if isAwaited { waiting.removeFirst() }
            }
        }
    }

    private func settle(_ call: PendingCall, output place: Int) {
        guard place < outputs.count else { return call.fail(unknown) }
        unsafeDowncast(call, to: TypedCall<Machine.Output>.self).succeed(outputs[place])
    }

    private func settle(_ call: PendingCall, _ step: SessionRun.Step, _ replies: [[UInt8]?]) {
        guard let request = step.request else {
            let call = unsafeDowncast(call, to: PendingSessionCall.self)
            switch step.outcome {
            case .done(let id): call.succeed(id)
            case .refused(.unsupported):
                call.fail(
                    SessionRefusal.unsupported.error(
                        SessionRequest(session: SessionID(0), sequence: 0, lowestUnanswered: 0)))
            case .refused, .applied, .repeated:
                call.fail(RaftError(.sessionExpired, "the session has ended; register a new one"))
            }
            return
        }
        switch step.outcome {
        case .applied(let place), .repeated(_, .pending, .some(let place)):
            if place < replies.count, let bytes = replies[place], call.succeed(stored: bytes) { return }
            settle(call, output: place)
        case .repeated(_, .kept(let bytes), _):
            if call.succeed(stored: bytes) { return }
            guard let codec else { return call.fail(unknown) }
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
        case .done: call.fail(unknown)
        }
    }

    // MARK: Ending silent sessions

    /// Proposes to end each session that has been silent for the session timeout. Has no effect if this node no longer
    /// leads.
    func sweep() {
        let now = loop.now
        let silent = sessions.summaries
        var seen: [SessionID: (lastActive: LogIndex, since: Instant)] = [:]
        for session in silent {
            let known = sweeps[session.id].flatMap { $0.lastActive == session.lastActive ? $0 : nil }
            let since = known?.since ?? now
            seen[session.id] = (session.lastActive, since)
            guard now - since >= settings.sessionTimeout else { continue }
            let order = SessionOperation.expire(session.id, unheardSince: session.lastActive)
            _ = node.offer(
                .propose(Proposal(kind: .session, payload: order.encoded, call: PendingSessionCall { _ in })))
        }
        sweeps = seen
    }

    // MARK: Counts and simulation hooks

    private func countSessions() {
        owners.withLock { [current = sessions.owners] in $0 = current }
        counts.withLock { [sessions] counts in
            counts.sessions = sessions.count
            counts.replies = sessions.replyCount
            counts.replyBytes = sessions.replyBytes
        }
    }

    private func observe(_ run: SessionRun) {
        countSessions()
        var repeated = 0
        var refused = 0
        for step in run.steps {
            if case .repeated = step.outcome { repeated += 1 }
            if case .refused = step.outcome { refused += 1 }
        }
        counts.withLock { [expired = run.expired.count + run.displacedCount] counts in
            counts.repeated += repeated
            counts.refused += refused
            counts.expired += expired
        }
        guard let hooks = settings.environment.hooks else { return }
        if !run.expired.isEmpty { hooks.reached(.sessionExpired) }
        if run.displacedCount > 0 { hooks.reached(.sessionMadeRoom) }
        for step in run.steps { notify(hooks, step, run.replies) }
        for end in run.expired {
            hooks.expired(end.session, unheardSince: end.unheardSince, by: end.by, on: settings.id)
        }
        if let last = run.steps.last, !settings.environment.isWitness {
            hooks.sessions(sessions.digest, through: last.id.index, on: settings.id)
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
            if first.index <= sessionsFrom.index {
                hooks.reached(sessionsFrom.isStart ? .retryAfterRestore : .retryAfterSnapshot)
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
        hooks.applied(event, on: settings.id)
    }
}
