/// The rules of the leader (Raft §5.3). It appends what callers propose, replicates its log to every peer, and commits
/// what a quorum has on disk.
///
/// The messages of one step are collected and handled together in `endStep`: one batch, one write, one append message
/// for each peer.
struct LeaderRules: RoleRules {
    private let inPlace = PassedByReference()
    var progress: [Progress] = []
    var proposals = PendingProposals()
    var reads = PendingReads()
    var lease = LeaderLease()
    var rounds = RoundTimes()
    var evidence: Evidence?
    var hasNewRound = false
    var transfer: LeadershipTransfer?
    var deferredTransfer: TransferRequest?
    var membershipWork = MembershipWork()
    var leadership = LeadershipWork()
    var pushes: [SnapshotPush] = []
    var states = StateComparison()
    var codedStates = CodedStateComparison()
    var repairPauses: [NodeID: RepairPause] = [:]
    var sealing = SealWork()
    var admission = AdmissionWork()
    var survey = ReachSurvey()
    var origins = WriteOrigins()
    /// The ``DataCopies/changedZones`` that were last logged.
    var reportedZones: [NodeID: String] = [:]
    /// Nil if this leader never rests.
    var rest: Rest?
    var heartbeatDelay = HeartbeatDelay()
    /// Callers that wait until everything through an index is on disk in a given number of zones.
    var copies: [(through: LogIndex, zones: Int, call: PendingCompletion)] = []
    private(set) var gathered: [Proposal] = []
    private var gatheredBytes = 0
    private(set) var gatheredCount = 0
    /// The index of the entry that begins this term. Until it is committed, this leader cannot know which older
    /// entries are committed (Raft §8).
    private(set) var openingIndex: LogIndex = 0
    /// Whether that entry is in the log. No other is appended before it, so proposals wait.
    var hasOpened = false
    var nextHeartbeat: Instant = .zero
    /// When to send entries that wait for others; see ``Progress/pause(beforeSending:now:)``.
    var nextAppend: Instant?
    /// When to tell some peer what is committed; see ``tellCommitted(_:_:)``.
    var nextNotice: Instant?
    var streak = WriteStreak()
    var readStreak = ReadStreak()
    /// When to check next for client sessions that have expired.
    private var nextSessionSweep: Instant = .zero

    // MARK: Becoming leader and stepping down

    mutating func begin(_ state: inout NodeState, _ effects: inout Effects) -> Transition {
        state.leader = state.me
        // The predecessor may have crashed, and would then know nothing of its fault.
        if let predecessor = state.lastLeader.take() { state.putOnProbation(predecessor) }
        if state.settings.environment.share?.rests == true { rest = Rest() }
        state.electionTimer.stop()
        state.stopRelayingSnapshot(&effects)
        let peers = state.membership.current?.members.map(\.id).filter { $0 != state.me } ?? []
        progress = peers.map { Progress(peer: $0, nextIndex: state.log.last.index.next, now: state.now) }
        if let configuration = state.membership.current { noteZones(configuration, state) }
        openingIndex = state.log.last.index.next
        leadership.since = state.now
        leadership.timers.since = state.now
        leadership.term = state.currentTerm
        leadership.appliedAtElection = state.lastApplied
        for digest in state.digests.list where state.repair == nil { compare(digest, of: state.me, &effects) }
        openIfReady(&state, &effects)
        effects.add(.setStreams(to: peers))
        nextHeartbeat = state.now + state.timing.heartbeatInterval
        nextSessionSweep = state.now + state.settings.sessionTimeout / 4
        return .stay
    }

    mutating func end(_ state: inout NodeState, _ effects: inout Effects) {
        effects.add(.setStreams(to: []))
        let hasHandedOver = transfer?.isSent == true || membershipWork.hasRequestedElection
        if hasHandedOver { state.handedOverAt = state.now }
        // A proposal that is not in the log yet had no effect.
        let notInLog = gathered.map(\.call) + admission.held.takeAll() + giveUpReads(&state, &effects)
        gathered = []
        gatheredBytes = 0
        gatheredCount = 0
        state.holdsProposals = false
        if !notInLog.isEmpty { effects.add(.fail(notInLog, state.notLeader())) }
        if hasHandedOver {
            state.handedOver.add(proposals, until: state.now + state.timing.electionTimeout.upperBound * 2)
            proposals = PendingProposals()
        }
        let uncommitted = proposals.takeAll()
        if !uncommitted.isEmpty {
            state.settings.reached(.proposalLost)
            effects.add(
                .fail(
                    uncommitted,
                    RaftError(
                        .outcomeUnknown,
                        "node \(state.me) lost its leadership before the command was committed; it may be applied by the next leader, or never",
                        outcome: .unknown, leader: state.leader == state.me ? nil : state.leaderHint)))
        }
        if wasNeverAnswered(state) { state.pace.stretch() }
        noteFault(&state)
        endTransfer(state, &effects)
        endMembership(state, &effects)
        failPushes(state, &effects)
        if !sealing.callers.isEmpty { effects.add(.fail(exchange(&sealing.callers, with: []), state.notLeader())) }
        if !copies.isEmpty { effects.add(.fail(copies.map(\.call), state.notLeader())) }
        copies = []
        state.traces.stopLeading()
        state.restTerm = nil
        if state.leader == state.me { state.leader = nil }
    }

    var uncommittedBytes: Int { proposals.byteCount + admission.held.byteCount }
    var admittedBytes: Int { proposals.byteCount + gatheredBytes }
    private var waitingBytes: Int { uncommittedBytes + gatheredBytes }

    func violation(_ state: borrowing NodeState) -> String? {
        let logEnd = state.log.last.index
        for at in progress.indices {
            if let violation = progress[at].violation(logEnd: logEnd) {
                return "the progress of node \(progress[at].peer): \(violation)"
            }
        }
        return nil
    }

    func deadline(_ state: borrowing NodeState) -> Instant? {
        if state.isResting { return nil }
        let nextForReads = mayConfirmReads ? earliest(reads.nextRoundAt, readStreak.asksAllAt) : nil
        let next = earliest(earliest(nextHeartbeat, earliest(nextAppend, nextNotice)), nextForReads)
        let ending = earliest(transfer?.deadline, membershipWork.stepDownDeadline)
        return earliest(next, state.holdsProposals ? earliest(ending, admission.held.nextExpiry) : ending)
    }

    // MARK: Proposals

    /// - Parameter hasWaited: whether it was held, and its turn has come.
    mutating func propose(
        _ proposal: Proposal, hasWaited: Bool = false, _ state: borrowing NodeState, _ effects: inout Effects
    ) {
        let bytes = proposal.byteCount
        if proposal.ends != nil, isShortOfRoom(for: bytes, state) {
            // Some commands of the batch may still fit, or free space.
            for single in proposal.split() { propose(single, hasWaited: hasWaited, state, &effects) }
        } else if proposal.ends == nil, proposal.payload.count > state.settings.maximumCommandBytes {
            let error = RaftError(
                .tooLarge,
                "a command of \(proposal.payload.count) bytes is above the limit of \(state.settings.maximumCommandBytes) (maximumCommandBytes)"
            )
            effects.add(.fail([proposal.call], error))
        } else if let term = proposal.term, term != state.currentTerm {
            let error = RaftError(
                .leaderChanged,
                "node \(state.me) leads in term \(state.currentTerm), and the command was for term \(term) only; read the state again before you retry"
            )
            effects.add(.fail([proposal.call], error))
        } else if let transfer {
            state.settings.reached(.proposalRefusedInTransfer)
            let error = RaftError(
                .notLeader, "node \(state.me) is transferring leadership to node \(transfer.target); try again there",
                leader: LeaderHint(
                    id: transfer.target, address: state.membership.current?.address(of: transfer.target)))
            effects.add(.fail([proposal.call], error))
        } else if membershipWork.stepDownDeadline != nil {
            effects.add(.fail([proposal.call], state.notLeader()))
        } else if state.settings.environment.traps != nil, state.membership.current?.contains(state.me) == false {
            // It would apply the entry, although `PassOverRules` would not wait for its word.
            effects.add(.fail([proposal.call], state.notLeader()))
        } else if let trap = state.room.trap, !proposal.isNote {
            effects.add(.fail([proposal.call], trap))
        } else if state.repair != nil || state.seals.copyThrough > 0 || sealing.noted != nil || state.isLeaving,
            let error = refusal(forDifference: proposal, state)
        {
            effects.add(.fail([proposal.call], error))
        } else if knowsOfFullDisk(state), let error = lackOfRoom(for: proposal, state) {
            effects.add(.fail([proposal.call], error))
        } else if case let limit = min(state.settings.maximumUncommittedBytes, state.allowedUncommittedBytes),
            waitingBytes + bytes > limit, !hasWaited,
            // Commands that wait for their turn must not keep out those that need none.
            case let ahead = proposal.waitsForTurn ? waitingBytes : admittedBytes,
            ahead + bytes > limit, ahead > 0
        {
            state.settings.reached(.overloaded)
            admission.overload = (admission.held.isEmpty ? .replication : causeOfWaiting(state), state.now)
            let setting =
                limit < state.settings.maximumUncommittedBytes
                ? "this group's part of the host's maximumMemoryBytes" : "maximumUncommittedBytes"
            let error = RaftError(
                .overloaded,
                "\(ahead) bytes wait to be committed; the limit is \(limit) (\(setting)). Try again soon"
            )
            effects.add(.fail([proposal.call], error))
        } else if hasWaited || !holds(proposal, state, &effects) {
            gathered.append(proposal)
            gatheredBytes += bytes
            gatheredCount += proposal.entryCount
        }
    }

    private func isShortOfRoom(for bytes: Int, _ state: borrowing NodeState) -> Bool {
        let limit = min(state.settings.maximumUncommittedBytes, state.allowedUncommittedBytes)
        return waitingBytes + bytes > limit || knowsOfFullDisk(state)
    }

    mutating func appendGathered(_ state: inout NodeState, _ effects: inout Effects) {
        if !sealing.waiting.isEmpty { appendSeals(&state, &effects) }
        seedGathered(state)
        streak.noteAppend(now: state.now)
        let first = state.log.last.index.next
        var builder = EntryBatch.Builder(
            first: first, term: state.currentTerm, reservingBytes: gatheredBytes,
            count: gatheredCount)
        for proposal in gathered {
            if proposal.ends != nil { proposal.call.noteAppended(at: first.advanced(by: builder.count)) }
            proposal.forEachPayload { payload in
                let index = builder.append(proposal.kind, bytes: payload)
                proposals.add(proposal.call, at: index, bytes: payload.count + EntryFormat.headerSize)
            }
        }
        if state.settings.tracer != nil { trace(gathered, from: first, &state, &effects) }
        gathered.empty()
        gatheredBytes = 0
        gatheredCount = 0
        if let batch = builder.finish() {
            state.write(keeping: state.log.last, [batch], configurations: [], &effects)
            if batch.mayHoldSessions || state.settings.environment.isApplication {
                sealing.lastAnswering = batch.lastIndex
            }
        }
    }

    private mutating func seedGathered(_ state: borrowing NodeState) {
        guard let seeder = state.settings.environment.seeder,
            let version = state.membership.current?.policy.version, version >= .entrySeeds
        else { return }
        for at in gathered.indices { gathered[at].seed(by: seeder, in: state.currentTerm) }
        gatheredBytes = gathered.reduce(0) { $0 + $1.byteCount }
    }

    func appendBlank(noting payload: [UInt8] = [], _ state: inout NodeState, _ effects: inout Effects) {
        var builder = EntryBatch.Builder(first: state.log.last.index.next, term: state.currentTerm)
        builder.append(.blank, payload)
        if let batch = builder.finish() {
            state.write(keeping: state.log.last, [batch], configurations: [], &effects)
        }
    }

    // MARK: Time

    mutating func tick(_ state: inout NodeState, _ effects: inout Effects) -> Transition {
        let (settings, timing) = (state.settings, state.timing)
        if let transfer, state.now >= transfer.deadline { fail(transfer, &state, &effects) }
        if state.isStopping, transfer == nil { return .become(.stopped(nil)) }
        if let stepDownDeadline = membershipWork.stepDownDeadline, state.now >= stepDownDeadline {
            return .become(state.passiveRole)
        }
        // A resting leader gets ticks for deadlines outside its role. Its peers are silent on purpose.
        guard state.now >= nextHeartbeat, !state.isResting else { return .stay }
        let isEarly = settings.shouldInject(.earlyHeartbeat)
        nextHeartbeat = state.now + (isEarly ? timing.heartbeatInterval / 8 : timing.heartbeatInterval)
        state.restorePace()
        if !hasQuorumContact(within: timing.electionTimeout.upperBound * state.pace.factor, state),
            !undoChangeWithoutQuorum(&state, &effects)
        {
            settings.reached(.quorumLost)
            effects.warn("term \(state.currentTerm): steps down because no quorum answers: \(silentVoters(state))")
            return .become(state.passiveRole)
        }
        if hasStalledDisk(state) {
            // A handover saves the election timeout, and keeps this node from winning the election again.
            handOverIfOutranked(state, &effects)
            if transfer == nil {
                settings.reached(.leaderDiskStalled)
                effects.warn(
                    "term \(state.currentTerm): steps down because a log write has been pending for \(state.oldestWriteAge)"
                )
                return .become(state.passiveRole)
            }
        }
        tickMembership(state, &effects)
        if state.now >= nextSessionSweep {
            nextSessionSweep = state.now + settings.sessionTimeout / 4
            effects.add(.sweepSessions)
        }
        beginHeartbeatRound(state)
        if rest != nil { countIdleRound(state) }
        heartbeatDelay.latest = state.now + timing.heartbeatInterval * HeartbeatDelay.longestDelay
        noteStoredIndexes(&state)
        for at in progress.indices {
            progress[at].checkRelayedSnapshot(timing, now: state.now)
            checkUnanswered(at, state, &effects)
            sendHeartbeat(at, tellsStored: true, state, &effects)
        }
        repeatTimeoutNow(state, &effects)
        noteSteadiness(state)
        noteCopies(state, &effects)
        promoteReady(&state, &effects)
        writeNewAddresses(&state, &effects)
        repairMembers(&state, &effects)
        adaptToPlaces(&state, &effects)
        // Much shorter timers must not run out before the next heartbeat, which was planned with the old ones.
        nextHeartbeat = min(nextHeartbeat, state.now + state.timing.electionTimeout.lowerBound / 2)
        if standsInTheWay(state, &effects) {
            state.standsBack = true
            return .become(state.passiveRole)
        }
        sealAnswers(state, &effects)
        repairStates(&state, &effects)
        askForDigests(&state, &effects)
        logShapes(&state, &effects)
        renewRequestOfPushes(&state)
        handOverIfOutranked(state, &effects)
        state.compareState(&effects)
        return .stay
    }

    /// Whether a quorum, which includes this node, has answered within `limit` (check-quorum, dissertation §6.2).
    ///
    /// Members may have gone back to an older release just before they got the entry that raises the version. They do not
    /// count while that entry is not committed: only a leader without it can continue with them.
    func hasQuorumContact(within limit: Duration, _ state: borrowing NodeState) -> Bool {
        let (now, isFinal) = (state.now, state.isConfigurationCommitted)
        return isQuorum(state) { now - $0.contact.answeredAt < limit && (isFinal || !$0.facts.isIncompatible) }
    }

    /// Whether this leader has waited in vain for the first answers of a quorum. They may take longer than the timers allow.
    private func wasNeverAnswered(_ state: borrowing NodeState) -> Bool {
        state.now - leadership.since >= state.timing.electionTimeout.lowerBound * state.pace.factor / 2
            && !isQuorum(state) { $0.contact.hasAnswered }
    }

    /// Whether this node and the peers that meet a condition are a quorum.
    func isQuorum(_ state: borrowing NodeState, where counts: (Progress) -> Bool) -> Bool {
        guard let configuration = state.membership.current else { return false }
        let me = state.me
        return VoterQuorum(configuration).isReached { id in
            id == me || progress.contains { $0.peer == id && counts($0) }
        }
    }

    /// Whether this leader only replicates commands, and sends them to each peer itself.
    private func hasOnlyWrites(_ state: borrowing NodeState) -> Bool {
        transfer == nil && reads.isEmpty && copies.isEmpty && pushes.isEmpty && membershipWork.isEmpty
            && state.isConfigurationCommitted && state.traces.isEmpty && state.now >= heartbeatDelay.regularUntil
            && deferredTransfer == nil
            && progress.indices.allSatisfy { at in
                progress[at].state == .replicate && !progress[at].isWitness && progress[at].relay.entrySender == nil
            }
    }

    /// Heartbeats show members how recent their state is, so that they can serve ``ReadConsistency/noOlderThan(_:)``.
    mutating func keepHeartbeatsRegular(_ state: borrowing NodeState) {
        guard state.settings.environment.share != nil else { return }
        heartbeatDelay.regularUntil = state.now + state.timing.heartbeatInterval * HeartbeatDelay.regularCount
    }

    /// Postpones the next heartbeat once all members have stored a recent entry. Call it before a step's entries are
    /// appended.
    mutating func delayHeartbeat(_ state: borrowing NodeState) {
        if let (index, appendedAt) = heartbeatDelay.mark {
            guard state.durableIndex >= index, progress.indices.allSatisfy({ progress[$0].matchIndex >= index })
            else { return }
            heartbeatDelay.mark = nil
            let timing = state.timing
            let silence = timing.heartbeatInterval * HeartbeatDelay.longestSilence
            if silence * 3 <= timing.electionTimeout.lowerBound, state.membership.leaseWindow == nil,
                hasOnlyWrites(state)
            {
                nextHeartbeat = max(nextHeartbeat, min(appendedAt + silence, heartbeatDelay.latest))
            }
        }
        if !gathered.isEmpty { heartbeatDelay.mark = (state.log.last.index.next, state.now) }
    }

    func unawaited(_ state: borrowing NodeState) -> Unawaited {
        guard !state.isResting, hasOnlyWrites(state) else { return Unawaited() }
        let (durable, last) = (state.durableIndex, state.log.last.index)
        let isAllSentAndCommitted =
            state.commitIndex == last && progress.indices.allSatisfy { progress[$0].nextIndex > last }
        return Unawaited(
            // No commit can follow before a peer answers.
            writes: state.commitIndex <= durable && state.membership.current?.voters.count ?? 0 > 1
                && progress.indices.allSatisfy { progress[$0].matchIndex <= durable },
            // A step follows soon to tell the peers of the commit.
            acknowledgements: isAllSentAndCommitted && nextNotice != nil,
            // The step of the next heartbeat is early enough.
            waivers: isAllSentAndCommitted && progress.indices.allSatisfy { !progress[$0].contact.isLongWay })
    }

    // Reports what happens to the entries of traced calls.

    /// Begins to trace those of `proposals` whose callers ask for it. Their entries begin at `first`.
    func trace(
        _ proposals: [Proposal], from first: LogIndex, _ state: inout NodeState, _ effects: inout Effects
    ) {
        var traced: [TracedEntry] = []
        var steps: [TracedStep] = []
        // By position, because copying each proposal would cost more than looking at it.
        var next = first
        for position in proposals.indices {
            let index = next
            next = index.advanced(by: proposals[position].entryCount)
            guard let call = proposals[position].call.trace else { continue }
            traced.append(TracedEntry(index: index, span: call.span))
            steps.append(
                TracedStep(
                    name: .queue, parent: call.span, node: state.me, entry: index, began: call.since,
                    ended: max(call.since, state.now)))  // It may have been proposed during this step.
        }
        guard !traced.isEmpty else { return }
        state.traces.append(
            traced, entryCount: next.distance(above: first), sentTo: progress.filter { $0.stream != nil }.map(\.peer),
            now: state.now)
        effects.add(.trace(steps))
    }

    func noteTracedCopies(_ state: inout NodeState, _ effects: inout Effects) {
        let (progress, me, now) = (progress, state.me, state.now)
        let steps = state.traces.noteCopies(on: me, now: now) { peer in
            progress.first { $0.peer == peer && $0.stream != nil }?.matchIndex
        }
        if !steps.isEmpty { effects.add(.trace(steps)) }
    }
}

// Among many busy groups each write is a batch of its own, so a leader on a host saves messages and steps.
//
// Why it is safe: a heartbeat is sent later, or a message is read later. Raft allows any delay.

/// Lets appends stand in for heartbeats.
struct HeartbeatDelay: Sendable {
    /// In heartbeat intervals: the longest time without any message, and without a heartbeat.
    static let longestSilence = 2
    static let longestDelay = 5
    /// For how many intervals heartbeats stay regular after a read that profits from them.
    static let regularCount = 50

    var latest = Instant.zero
    var regularUntil = Instant.zero
    /// An entry, and when it was appended. A peer that holds it has heard this leader since.
    var mark: (index: LogIndex, at: Instant)?
}
