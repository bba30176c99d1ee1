internal import DequeModule

/// The state of a node. The current role owns it. It cannot be copied, so the compiler guarantees that two roles never
/// hold it at once.
struct NodeState: ~Copyable, Sendable {
    /// Unused field. It forces the compiler to pass the struct by reference; see ``PassedByReference``.
    private let inPlace = PassedByReference()
    let settings: Configuration
    /// The incarnation of this node's data directory.
    let incarnation: Incarnation
    var random: RandomSource
    /// The time at which this step began.
    var now: Instant

    // MARK: Persistent state (Raft, Figure 2)
    /// `currentTerm` and `votedFor` as decided. They may not be on disk yet; see `durableHardState`.
    private(set) var hardState: HardState
    private(set) var durableHardState: HardState
    private(set) var log: LogTail
    /// The last entry of the log that is on disk.
    private(set) var durableIndex: LogIndex
    private(set) var writes = OutstandingWrites()
    /// Why the log or the state machine has no room for more entries, or will soon have none. Nil while there is room.
    private(set) var logShortage: RaftError?
    var room = StateRoom() { didSet { logShortage = room.ofDisk ?? room.trap } }
    private(set) var membership: MembershipHistory

    // MARK: Volatile state (Raft, Figure 2)
    private(set) var commitIndex: LogIndex
    /// What the earlier process is known to have committed. It can be above ``commitIndex``, which waits for a leader.
    var commitIndexAtStart: LogIndex
    /// The commit index at which a leader has contradicted this node; see ``contradiction``.
    var contradictedCommit: LogIndex?
    /// The last entry that the Applier has been told to apply.
    private(set) var applyOrdered: LogIndex
    /// The last entry that the Applier has applied.
    var lastApplied: LogIndex
    /// The runs that the Applier has not finished yet, with their size in bytes.
    private var applying: Deque<(through: LogIndex, bytes: Int)> = []
    private var applyingBytes = 0
    /// The part of its host's memory that this node may fill with uncommitted entries.
    var allowedUncommittedBytes = Int.max

    // MARK: The current leader
    var leader: NodeID?
    /// When the leader was last heard. Set only by an append or heartbeat of the current leader. A change of term does
    /// not clear it, because a vote request with a higher term must not make a node forget that it hears a leader.
    var lastLeaderContact: Instant?
    /// When this node last stepped down for a successor of its choice.
    var handedOverAt: Instant?
    /// How to reach the leader that sends heartbeats on this stream. Used for replies to entries that a relay has
    /// passed on.
    var leaderPath: (stream: StreamID, path: any ReplyPath)?
    /// The member of this zone that gets a snapshot from this node, for a distant leader.
    var snapshotRecipient: HeartbeatRequest.Recipient?
    /// Which other members this node reaches, while its leader asks for that.
    var reach = ReachProbe()
    var linkWatch = LinkWatch()
    var probations = Probations<NodeID>()
    /// See ``HeartbeatReply/failedLinkCount``.
    var failedLinkCount: UInt8 = 0
    /// The latest leader that this node has followed, unless that has handed over to it.
    var lastLeader: NodeID?
    /// The term for which an operator or a program has chosen this node as leader.
    var chosenTerm: Term?
    /// The term in which this node's leader, which may be itself, has said that it rests; see ``Rest``.
    var restTerm: Term?
    var electionTimer = ElectionTimer()
    /// Set instead of the election timer while this node waits for its host's leave to campaign.
    var awaitedTurn: Candidacy?
    /// By how much this node's host lengthens the election timeouts.
    var timeoutPercentage = 100
    var pace = ElectionPace()
    var pauses = RecentPauses()
    /// Whether this node has stepped down for voters that reach more members. It is nearer to the next vote than they are, and
    /// would win again and again.
    var standsBack = false
    /// How many further election rounds use a short timeout, because the leader is known to be gone.
    var shortRounds = 0
    static let maximumShortRounds = 4
    /// The shortest interval between two recorded marks or rounds of heartbeats; see ``Freshness``.
    let markSpacing: Duration

    /// The voters that this node's last election could not reach.
    var unreachable = UnreachableVoters()
    /// The candidates to which this voter, which may not lead itself, refuses its vote.
    var outdatedCandidates = OutdatedCandidates()
    var survey = StartSurvey()

    // MARK: Reads
    /// How recent this node's state is known to be. Every role maintains it.
    var freshness: Freshness
    var indexReads = IndexReads()
    /// What ``CommitWaiters`` has last reported.
    var hasCommitWaiters = true
    /// The latest one, until its entries are known to be committed.
    var waiver: NoticeWaiver?
    var announcedCommit = AnnouncedCommit()
    /// Nil once it is reached.
    var floor: StateFloor?

    // MARK: State comparison
    var digests = LocalDigests()
    /// See ``Configuration/build``.
    let build: UInt64
    var seals = SealStanding()
    /// Both are nil unless this node is closed.
    var repair: StateRepair?
    var difference: StateDifference?
    /// Where a repair has found two states to differ.
    var differingField: String?
    /// The operator who has accepted this closed node's state.
    var acceptance: PendingCompletion?

    // MARK: Tracing
    var traces = TracedEntries()

    // MARK: Membership
    /// Whether this node's log began with a leader's entries or snapshot, and not with a bootstrap. Such a node may be
    /// a member that has lost its disk, so it has no vote until a configuration binds its incarnation
    /// (`docs/internals/safety/incarnations.md`).
    private(set) var joinedExistingCluster: Bool
    /// The id of the cluster's history, as recorded on disk once it was committed.
    private var keptHistoryID: UInt64?
    /// The member that reported the removal of this node. Nil again once a leader contacts this node.
    var removedBy: NodeID?
    /// What the ``ServingGate`` was last told about the removal of this node.
    var reportedRemoval: ServingGate.Removal?
    /// Whether this incarnation has stored entries as a witness, so that its log may lack commands.
    var hasBeenWitness = false
    var zoneSetting = ZoneSetting.remembered
    var storedIndexes = StoredIndexes()

    // MARK: Work in progress
    /// Messages that were taken from the mailbox but not handled yet. The next role inherits them.
    var inbox: Deque<Message> = []
    /// How many roles have handed over the first message in a row. More than three indicates a bug.
    var handOverCount = 0
    /// The callers of a stop that waits for a leadership transfer.
    var stopRequests: [PendingCompletion] = []
    var isStopping = false
    /// Whether this node leads, and has ``HeldProposals``.
    var holdsProposals = false
    /// See ``SealEvent/leaving``.
    var isLeaving = false
    /// See ``SealEvent/stuck(after:)``. Nil from the next replacement of the state on.
    var stuckAfter: LogIndex?
    /// The callers of entries that a successor commits.
    var handedOver = HandedOverCalls()
    /// The caller that created this cluster, until the first entry is durable.
    var initializing: PendingCompletion?
    var snapshots: SnapshotState

    init(
        settings: Configuration, recovered: RecoveredLog, membership: MembershipHistory, applied: LogID,
        joinedExistingCluster: Bool = false, historyID: UInt64? = nil, random: RandomSource, now: Instant,
        snapshots: SnapshotState? = nil
    ) {
        self.settings = settings
        build = settings.build
        markSpacing = settings.heartbeatInterval / 16
        incarnation = recovered.incarnation
        self.joinedExistingCluster = joinedExistingCluster
        keptHistoryID = historyID
        var snapshots = snapshots ?? SnapshotState(builder: recovered.incarnation, isEnabled: false, now: now)
        // The previous process may have ended after a snapshot but before the purge that it allows.
        if let newest = snapshots.newest {
            snapshots.mayPurge(through: newest.last.index.advanced(by: -settings.maximumKeptEntries))
            for id in settings.skippedEntries where id.index <= newest.last.index {
                snapshots.mayPurge(through: id.index)
            }
        }
        self.snapshots = snapshots
        self.random = random
        freshness = Freshness(random)
        self.now = now
        // The vote file lags behind the log only if it lost a write. The log's term is then right.
        hardState = recovered.hardState
        durableHardState = recovered.hardState
        log = LogTail(
            terms: TermRuns(purged: recovered.purged, starts: recovered.termStarts, last: recovered.last),
            byteCount: recovered.byteCount)
        durableIndex = recovered.last.index
        self.membership = membership
        commitIndexAtStart = max(applied.index, recovered.purged.index, snapshots.newest?.last.index ?? 0)
        commitIndex = commitIndexAtStart
        applyOrdered = applied.index
        lastApplied = applied.index
        if recovered.last.term > hardState.currentTerm {
            hardState = HardState(currentTerm: recovered.last.term)
        }
        // After a restart the time of the last contact is unknown. It may have been just before the restart, and the
        // leader may hold a lease that relies on it.
        if membership.leaseWindow != nil { lastLeaderContact = now }
    }

    var me: NodeID { settings.id }
    var currentTerm: Term { hardState.currentTerm }
    var isTermDurable: Bool { durableHardState.currentTerm == hardState.currentTerm }
    var isVoter: Bool { membership.current?.isVoter(me) ?? false }
    /// Whether this node starts an election when it hears no leader.
    ///
    /// That includes a node that has lost its vote, until a configuration without it is committed, however many follow the
    /// committed one. It may be the only node with those. Its log is then longer than the others', so it must refuse them
    /// its vote, and they may have no majority without it. So this node must campaign. It wins with the votes of the
    /// others, and then steps down.
    var mayCampaign: Bool { isVoter || votingConfiguration != nil }
    private var votingConfiguration: ClusterConfiguration? {
        membership.newest(inWhichVotes: me, committedThrough: commitIndex)
    }
    /// Whether this node's vote counts, for itself or for others. It does not count if the configuration binds another
    /// incarnation of this node, or if this node has joined the cluster and is not bound yet (R27).
    var mayVote: Bool {
        guard contradictedCommit == nil else { return false }
        let member = membership.current?.member(me) ?? votingConfiguration?.member(me)
        guard let bound = member?.incarnation else { return !joinedExistingCluster }
        return bound == incarnation
    }
    /// The cluster history that this node's log belongs to.
    var history: ClusterHistory? {
        let held = membership.history(committedThrough: commitIndex)
        guard let keptHistoryID, held?.isCommitted != true else { return held }
        return ClusterHistory(id: keptHistoryID, isCommitted: true)
    }
    /// Whether the current configuration can no longer be undone.
    var isConfigurationCommitted: Bool { membership.currentID.index <= commitIndex }
    /// Whether this node was removed from the cluster, by a committed configuration or according to another member.
    var isRemoved: Bool {
        removedBy != nil || (isConfigurationCommitted && membership.current?.isRemoved(me, incarnation) == true)
    }
    /// Whether this node has never written an entry nor seen a term. Only then can it create a cluster.
    var isPristine: Bool { log.last == .zero && currentTerm == 0 }

    /// The role of this node when it neither leads nor campaigns.
    var passiveRole: NextRole { mayCampaign ? .follower : .learner }

    /// The age of the oldest write that is not on disk yet.
    var oldestWriteAge: Duration { writes.oldestSince.map { now - $0 } ?? .zero }

    /// How long this node's disk takes for a write. Only a faster write ends a slow time: an idle disk proves nothing.
    var writeTime: Duration { max(oldestWriteAge, pace.shortestRecentWrite) }

    /// Whether this node may win an election. A witness has no data to lead with.
    var mayLead: Bool { mayVote && !settings.environment.isWitness }

    var isResting: Bool { restTerm == currentTerm && leader != nil }

    /// Whether this node heard a leader so recently that it must refuse votes, whatever their term (dissertation
    /// §4.2.3).
    var hasHeardLeaderRecently: Bool {
        guard let lastLeaderContact else { return false }
        if isResting { return true }
        return now - lastLeaderContact < max(timing.electionTimeout.lowerBound, membership.leaseWindow ?? .zero)
    }

    /// The reason why this node must stop: it has got no commands or will get none, but its state machine needs them.
    var refusalAsWitness: RaftError? {
        guard !settings.environment.isWitness, hasBeenWitness || isRecordedAsWitness else { return nil }
        return RaftError(
            .invalidConfiguration,
            "node \(me) is a witness of this cluster and gets no commands; start it as a witness (`raft serve --witness`, or with a WitnessMachine), or remove it and add it again with an empty data directory"
        )
    }

    private var isRecordedAsWitness: Bool {
        guard let configuration = membership.current, configuration.isWitness(me) else { return false }
        return configuration.member(me)?.incarnation == incarnation
    }

    /// The reason why this node must not accept a configuration: it is too old for what may follow. Completes a sentence
    /// that begins with the node.
    func incompatibility(with configuration: ClusterConfiguration) -> String? {
        configuration.incompatibility(with: settings.versions, isWitness: settings.environment.isWitness)
    }

    /// The time until which this node's vote, even for itself, could violate a lease of the last known leader. Nil if
    /// there can be no such lease.
    var mustHonourLeaseUntil: Instant? {
        guard let window = membership.leaseWindow, let lastLeaderContact, now - lastLeaderContact < window else {
            return nil
        }
        return lastLeaderContact + window
    }

    /// How to reply to the leader itself about something that a relay has passed on. Nil before the first heartbeat on
    /// this stream.
    func pathToLeader(_ stream: StreamID) -> (any ReplyPath)? {
        leaderPath.flatMap { $0.stream == stream ? $0.path : nil }
    }

    /// Stops sending this node's snapshot to a member of its zone, because the leader that asked for it is gone.
    mutating func stopRelayingSnapshot(_ effects: inout Effects) {
        if let helped = snapshotRecipient.take() { effects.add(.endSnapshot(helped.node)) }
    }

    /// The current leader and its address. Nil if the leader is no longer a member (R58).
    var leaderHint: LeaderHint? {
        guard let leader else { return nil }
        guard let configuration = membership.current else { return LeaderHint(id: leader, address: nil) }
        return configuration.address(of: leader).map { LeaderHint(id: leader, address: $0) }
    }

    /// Why there is no leader. Nil while this node knows one, or no reason.
    var noLeaderReason: String? {
        if settings.environment.isRejoining, leader == nil, membership.current == nil {
            return "it has set its data aside, and waits until a leader takes it back; that needs a majority without it"
        }
        // A witness does not campaign, so it remembers the last leader.
        if let text = outdatedCandidates.text(self) { return text }
        guard leader == nil else { return nil }
        if contradictedCommit != nil { return Self.textOfContradiction }
        return survey.text(self) ?? unreachable.text(membership.current) ?? survey.textOfLack(self) ?? waitText
    }

    private var waitText: String? {
        awaitedTurn == nil ? nil : "its host reaches too few voters, or is busy with other elections"
    }

    /// The error for calls that only a leader can serve.
    func notLeader() -> RaftError {
        let message =
            switch leaderHint {
            case .some(let hint) where hint.id != me:
                "not the leader in term \(currentTerm); ask node \(hint.id)\(hint.clientAddress.map { " at \($0)" } ?? "")"
            default:
                "not the leader in term \(currentTerm), and no leader is known\(noLeaderReason.map { ": \($0)" } ?? ""); try again soon"
            }
        return RaftError(.notLeader, message, leader: leader == me ? nil : leaderHint, mayBeHandover: mayBeInHandover)
    }

    /// Whether a leader was at work more recently than any election timer runs, so that it can only have handed over.
    var mayBeInHandover: Bool {
        [lastLeaderContact, handedOverAt].contains { $0.map { now - $0 < timing.electionTimeout.lowerBound } ?? false }
    }

    /// This node's own leadership preference.
    var preference: LeadershipPreference { membership.current?.preference(of: me) ?? .ordinary }

    // MARK: Replies

    // The replies that a node sends in every role.

    /// Sends a reply that says nothing about the log. It contains the current term, so it waits until that term is
    /// durable.
    mutating func answer(_ path: any ReplyPath, _ reply: PeerReply, _ effects: inout Effects) {
        let answer = AddressedReply(path: path, reply: reply)
        if !isTermDurable { settings.reached(.replyHeld) }
        effects.add(isTermDurable ? .reply(answer) : .replyAfterWrites(answer))
    }

    /// Refuses a read request, because this node does not lead in the request's term.
    mutating func refuse(_ request: ReadIndexRequest, _ path: any ReplyPath, _ effects: inout Effects) {
        guard !ReachProbe.ignores(request, self) else { return }
        // Otherwise each follower would seem to reach one member more than its leader, and would take over.
        guard contradictedCommit == nil || request.id == ReadIndexRequest.surveyID else { return }
        var reply = ReadIndexReply(term: currentTerm, id: request.id, index: nil)
        if request.id == ReadIndexRequest.surveyID {
            survey.noteQuestion(from: request.asker, now: now)
            unreachable.recordContact(request.asker)
            reply.knowledge = knowledge
        }
        answer(path, .readIndex(reply), &effects)
    }

    // MARK: Timers

    // The timers in force, and the election timer.

    var timing: ClusterTiming {
        settings.timing(recorded: membership.timing, isLeader: leader == me).lengthened(toPercentage: timeoutPercentage)
    }

    /// Whether the timers in force follow from measured round trips.
    private var hasDerivedTiming: Bool { membership.timing != nil && settings.derivesTiming }

    /// How long a write may take before this node neither leads nor campaigns. Derived timers may be shorter than a pause of
    /// a healthy disk, and heartbeats continue meanwhile.
    var longestWrite: Duration { pace.longestWrite(usually: usualLongestWrite) }
    var usualLongestWrite: Duration { max(timing.electionTimeout.lowerBound, settings.electionTimeout.lowerBound) }

    /// Whether this node waits three times as long before it campaigns, so that others can win first. True if it should
    /// never lead, if its log has no room for the commands that a leader gets, if it has stepped down for others, or if it
    /// rebuilds its state.
    private var delaysElection: Bool { preference == .never || room.ofDisk != nil || standsBack || isRebuilding }

    var isRebuilding: Bool {
        repair != nil || lastApplied < min(settings.environment.leadsAfterApplying, log.last.index)
    }

    /// Restarts the wait for a leader. With derived timers it ends in the first third of their range: candidates that begin
    /// together agree on one of them, and only their later rounds need the whole range.
    mutating func resetElectionTimer() {
        let range = timing.electionTimeout
        resetElectionTimer(
            within: hasDerivedTiming ? range.lowerBound...(range.lowerBound * 2 + range.upperBound) / 3 : range)
    }

    private mutating func resetElectionTimer(within usual: ClosedRange<Duration>) {
        (shortRounds, awaitedTurn) = (0, nil)
        let factor = pace.factor * (delaysElection ? 3 : 1)
        let range = factor == 1 ? usual : usual.lowerBound * factor...usual.upperBound * factor
        electionTimer.reset(now: now, range: range, random: &random)
    }

    /// Returns false if this node may begin a round of an election. Otherwise it now waits for its turn on its host.
    mutating func awaitTurn(_ effects: inout Effects) -> Bool {
        guard let share = settings.environment.share, let configuration = membership.current,
            !share.mayCampaign(configuration)
        else { return false }
        (leader, awaitedTurn) = (nil, .waiting)
        electionTimer.stop()
        stopRelayingSnapshot(&effects)
        return true
    }

    /// Shortens the election timer because the leader is known to be gone. Voters campaign at a random time within one
    /// heartbeat interval (Raft §5.2), and those that wait for others a little later.
    mutating func shortenElectionTimeout() {
        let beat = timing.heartbeatInterval
        electionTimer.reset(now: now, range: delaysElection ? beat * 2...beat * 3 : .zero...beat, random: &random)
        shortRounds = Self.maximumShortRounds
    }

    /// Expects heartbeats again, because the link to a resting leader has closed, or its host has been silent for the
    /// minimum election timeout. So that part of the wait is over.
    mutating func endRest() {
        guard isResting else { return }
        restTerm = nil
        guard mayCampaign else { return }
        let (beat, range) = (timing.heartbeatInterval, timing.electionTimeout)
        resetElectionTimer(within: beat...(beat + range.upperBound - range.lowerBound))
        // Of the many groups that wake together, some split their vote.
        shortRounds = 2
    }

    /// Sets the timeout of an election round. Candidates that know the leader to be gone start within one heartbeat
    /// interval of each other. They split the vote more often, so their next rounds begin sooner than the election
    /// timeout.
    mutating func startRoundTimer() {
        guard shortRounds > 0 else { return resetElectionTimer(within: timing.electionTimeout) }
        let beat = timing.heartbeatInterval
        // A round must outlast a round trip. With derived timers that can take two heartbeat intervals.
        let least = beat * ((hasDerivedTiming ? 3 : 1) + (delaysElection ? 2 : 0))
        electionTimer.reset(now: now, range: least...least + beat, random: &random)
    }

    /// Returns to the usual election timeouts once the leader of this term has committed an entry. Heartbeats do not wait
    /// for answers, so they keep these timers from running out however long the way is.
    mutating func restorePace() {
        if !pace.isUsual, log.term(at: commitIndex) == currentTerm { pace.restore() }
    }

    // MARK: Traces

    /// Begins to trace the entries after `index` that a leader has sent as traced, and that were just appended.
    mutating func trace(_ entries: [TracedEntry], after index: LogIndex) {
        guard settings.tracer != nil else { return }
        let last = log.last.index
        traces.append(
            entries.filter { index < $0.index && $0.index <= last }, entryCount: last.distance(above: index),
            sentTo: nil, now: now)
    }

    /// Reports the steps of traced entries that have ended by now.
    mutating func noteTraces(_ effects: inout Effects) {
        let steps = traces.noteProgress(
            written: durableIndex, committed: commitIndex, ordered: applyOrdered, on: me, now: now)
        if !steps.isEmpty { effects.add(.trace(steps)) }
    }
}

// MARK: - Changes of the persistent state

extension NodeState {
    /// Changes the term or the vote, and writes both to disk. Nothing that depends on them may be sent before they are
    /// durable.
    mutating func persist(_ state: HardState, _ effects: inout Effects, replies: [AddressedReply] = []) -> WriteID {
        hardState = state
        let id = writes.begin(last: log.last.index, hardState: state, now: now)
        effects.add(.write([.hardState(state)], id: id, replies: replies))
        return id
    }

    /// Adopts a higher term, in which this node has not voted.
    mutating func adopt(_ term: Term, _ effects: inout Effects) {
        guard term > currentTerm else { return }
        leader = nil
        _ = persist(HardState(currentTerm: term), &effects)
    }

    /// Removes the entries after `keep`, appends `batches`, and writes both changes together.
    mutating func write(
        keeping keep: LogID, _ batches: [EntryBatch], configurations: [(LogID, ClusterConfiguration)],
        _ effects: inout Effects, replies: [AddressedReply] = []
    ) {
        var operations: [LogOperation] = []
        if keep.index < log.last.index {
            operations.append(.truncate(through: keep))
            log.truncate(through: keep.index)
            writes.truncate(through: keep.index)
            durableIndex = min(durableIndex, keep.index)
            _ = membership.truncate(through: keep.index)
            traces.truncate(through: keep.index)
            // Another leader may still commit the removed entries (Raft §5.4.2, Figure 8).
            failHandedOver(after: keep.index, &effects)
        }
        for batch in batches {
            operations.append(.append(batch))
            log.append(batch)
        }
        for (id, configuration) in configurations { membership.append(configuration, at: id) }
        let id = writes.begin(last: log.last.index, hardState: hardState, now: now)
        effects.add(.write(operations, id: id, replies: replies))
    }

    /// Records that this node is a witness, and that it joins an existing cluster if its log is still empty. Must be durable
    /// before the leader's first entries or snapshot are.
    mutating func noteJoining(_ effects: inout Effects) {
        if settings.environment.isWitness, !hasBeenWitness {
            hasBeenWitness = true
            effects.add(.rememberWitness)
        }
        guard log.last == .zero, !joinedExistingCluster else { return }
        joinedExistingCluster = true
        effects.add(.rememberJoining)
    }

    /// Records the id of the cluster's history once it is committed, because after a restart a node does not know what
    /// is committed.
    mutating func keepHistoryID(_ effects: inout Effects) {
        guard let history, history.isCommitted, history.id != keptHistoryID else { return }
        keptHistoryID = history.id
        effects.add(.keepHistoryID(history.id))
    }

    /// Purges the log through `id`, which a durable snapshot covers.
    mutating func purge(through id: LogID, _ effects: inout Effects) {
        log.purge(through: id)
        snapshots.isPruningDue = true
        let write = writes.begin(last: log.last.index, hardState: hardState, now: now)
        effects.add(.write([.purge(through: id)], id: write, replies: []))
    }

    /// Replaces the log by a snapshot whose last entry it does not hold (Raft §7). The log then continues after the
    /// snapshot, and so do the commit index and the state machine. All of this is decided in one step. If a crash
    /// interrupts it, the next start completes it.
    mutating func install(_ manifest: SnapshotManifest, _ effects: inout Effects, replies: [AddressedReply]) {
        let last = manifest.last
        if snapshots.building != nil { effects.add(.abortBuild) }
        // This comes first, so that the state machine stops waiting for entries that the next write removes.
        effects.add(.installSnapshot(manifest))
        if !writes.isEmpty { settings.reached(.installedOverWrites) }
        writes.truncate(through: last.index)
        failHandedOver(&effects)
        traces.removeAll()
        log.reset(to: last)
        durableIndex = last.index
        commitIndex = last.index
        applyOrdered = last.index
        membership.reset(to: manifest)
        let id = writes.begin(last: last.index, hardState: hardState, now: now)
        effects.add(.write([.reset(to: last)], id: id, replies: replies))
        if repair == nil { record(manifest) } else { recordRepair(manifest, &effects) }
    }

    /// Replaces an outvoted state by a snapshot whose last entry is committed here. The log stays.
    mutating func replaceState(with manifest: SnapshotManifest, _ effects: inout Effects) {
        recordRepair(manifest, &effects)
        effects.add(.installSnapshot(manifest))
        failHandedOver(&effects)
        traces.removeAll()
        applying.removeAll()
        applyingBytes = 0
        applyOrdered = manifest.last.index
    }

    /// Notes that writes through `id` are durable. Returns whether more of the log is durable than before.
    mutating func finishWrites(through id: WriteID, _ effects: inout Effects) -> Bool {
        let age = oldestWriteAge
        guard let write = writes.finish(through: id) else { return false }
        pace.noteWrite(took: age)
        durableHardState = write.hardState
        guard write.last > durableIndex else { return false }
        durableIndex = write.last
        log.evict(
            through: durableIndex, maximumBytes: settings.shouldInject(.emptyTail) ? 0 : settings.maximumTailBytes)
        if let call = initializing.take() { effects.add(.succeed(call)) }
        return true
    }

    mutating func shrinkTail(to footprint: Int) { log.evict(through: durableIndex, maximumFootprint: footprint) }

    mutating func noteLogRoom(_ shortage: RaftError?, _ effects: inout Effects) {
        room.ofLog = shortage
        if let shortage {
            effects.warn(
                "the log's disk is full: \(shortage.message). Until there is room, this node refuses commands as leader and transfers leadership to a member that has room; it checks the disk once per second"
            )
        } else {
            effects.info("the log's disk has room again")
        }
    }

    /// Advances the commit index to `index`. It never decreases and never passes the end of the log.
    mutating func commit(through index: LogIndex) {
        let index = min(index, log.last.index)
        guard index > commitIndex else { return }
        commitIndex = index
        membership.commit(through: index)
    }

    /// Tells the state machine to apply entries that are committed *and* durable here, so that it is never ahead of
    /// this node's own log.
    ///
    /// Runs are queued until they hold twice `maximumApplyBytes`. If the state machine is slow, the rest waits in the
    /// log, where its callers still count towards the limits.
    ///
    /// - Parameter calls: Returns the callers that wait for entries through an index. By default there are none here.
    mutating func orderApply(
        _ effects: inout Effects, calls: (LogIndex) -> [(index: LogIndex, call: PendingCall)] = { _ in [] }
    ) {
        guard case .none = repair else { return }
        let through = min(commitIndex, durableIndex)
        if room.trap != nil, applyOrdered < through { return orderWhileTrapped(through: through, &effects, calls) }
        while applyOrdered < through, applyingBytes < 2 * settings.maximumApplyBytes {
            if !applying.isEmpty, settings.shouldInject(.lateApply) { break }
            let first = applyOrdered.next
            let entries = log.entries(from: first, through: through, maximumBytes: settings.maximumApplyBytes)
            let end = entries?.last?.lastIndex ?? through
            if entries == nil { settings.reached(.readForMachine) }
            let earlier = handedOver.take(through: end)
            if !earlier.isEmpty { settings.reached(.proposalHandedOver) }
            let waiting = earlier.isEmpty ? calls(end) : earlier + calls(end)
            let traced = traces.isEmpty ? [] : traces.entries(from: first, through: end)
            effects.add(
                .apply(CommittedRun(first: first, through: end, entries: entries, calls: waiting, traced: traced)))
            applyOrdered = end
            let bytes = entries?.reduce(0) { $0 + $1.byteCount } ?? settings.maximumApplyBytes
            applying.append((end, bytes))
            applyingBytes += bytes
        }
        if applyOrdered < through { settings.reached(.applyHeldBack) }
    }

    /// An Applier that waits must learn of all committed entries, because the end of its wait is among them. They take no
    /// memory: it reads them from disk.
    private mutating func orderWhileTrapped(
        through: LogIndex, _ effects: inout Effects, _ calls: (LogIndex) -> [(index: LogIndex, call: PendingCall)]
    ) {
        let waiting = handedOver.take(through: through) + calls(through)
        effects.add(.apply(CommittedRun(first: applyOrdered.next, through: through, entries: nil, calls: waiting)))
        applyOrdered = through
    }

    /// Ends the wait for a successor that has not committed the commands of these callers.
    mutating func failHandedOver(after index: LogIndex = 0, _ effects: inout Effects) {
        let calls = handedOver.takeAll(after: index)
        guard !calls.isEmpty else { return }
        settings.reached(.proposalLost)
        effects.add(
            .fail(
                calls,
                RaftError(
                    .outcomeUnknown,
                    "node \(me) passed its leadership on before the command was committed; it may be applied later, or never",
                    outcome: .unknown, leader: leader == me ? nil : leaderHint)))
    }

    /// Whether one of this node's rules waits until further entries are applied.
    var rulesAwaitEntries: Bool {
        !indexReads.isEmpty || floor != nil || isRebuilding || isStopping || snapshots.isWanted || logShortage != nil
            || !traces.isEmpty || membership.currentID.index > lastApplied || holdsProposals
    }

    /// Whether a leader is known, and none of this node's rules waits for the state machine; see ``ApplyDelay``.
    var mayApplyLater: Bool {
        leader != nil && !rulesAwaitEntries
            && applyingBytes < min(ApplyDelay.maximumBytes, settings.maximumApplyBytes)
    }

    mutating func noteApplied(through index: LogIndex) {
        lastApplied = max(lastApplied, index)
        while let run = applying.first, run.through <= lastApplied {
            applying.removeFirst()
            applyingBytes -= run.bytes
        }
        log.evict(through: durableIndex, maximumBytes: settings.maximumTailBytes)
    }
}
