// Serves linearizable reads without writing to the log: by a round of heartbeats, by the lease that earlier rounds
// have renewed, or at once for a voter that forms a quorum with this leader.

extension LeaderRules {
    /// A round of heartbeats that will show followers how recent their state is, once a quorum has confirmed it.
    struct Evidence: Sendable {
        let round: UInt64
        let commitIndex: LogIndex
    }

    mutating func read(
        _ call: PendingCall, _ consistency: ReadConsistency, _ state: inout NodeState, _ effects: inout Effects
    ) {
        switch consistency {
        case .local:
            effects.add(.serveReads([call], at: 0))
        case .atLeast(let index):
            state.awaitIndex(index, call, &effects)
        case .noOlderThan(let age):
            keepHeartbeatsRegular(state)
            if let index = state.freshness.index(noOlderThan: age, now: state.now, state.settings) {
                state.settings.reached(.staleReadServed)
                effects.add(.serveReads([call], at: index))
            } else {
                enqueue(.caller(call), mayUseLease: false, state, &effects)
            }
        case .linearizable:
            enqueue(.caller(call), mayUseLease: false, state, &effects)
        case .lease:
            enqueue(.caller(call), mayUseLease: true, state, &effects)
        }
    }

    mutating func answer(
        _ request: ReadIndexRequest, _ path: any ReplyPath, _ state: inout NodeState, _ effects: inout Effects
    ) {
        guard request.term == state.currentTerm, state.membership.current?.contains(request.asker) == true,
            reads.count < state.settings.maximumWaitingCalls
        else { return state.refuse(request, path, &effects) }
        guard isConfirmed(by: request, state) else {
            return reads.add(.peer(path, request.id), mayUseLease: request.mayUseLease)
        }
        state.settings.reached(.readConfirmedByAsker)
        serve([.peer(path, request.id)], at: state.commitIndex, &state, &effects)
    }

    /// Whether a request of this term needs no round of heartbeats (`Tests/Data/Model/Reads.pml`).
    ///
    /// The asker was in this term after its reads began, and this node still is. If the two are a quorum, no later leader
    /// was elected before those reads. The request may be of any age, so it proves nothing for other reads.
    private func isConfirmed(by request: ReadIndexRequest, _ state: borrowing NodeState) -> Bool {
        guard state.commitIndex >= openingIndex else { return false }
        // A replaced incarnation may still run, and does not know how its successor has voted.
        guard mayConfirmReads, let configuration = state.membership.current, let incarnation = request.incarnation,
            configuration.incarnation(of: request.asker) == incarnation
        else { return false }
        let me = state.me
        return VoterQuorum(configuration).isReached { $0 == me || $0 == request.asker }
    }

    private mutating func enqueue(
        _ reader: PendingReads.Reader, mayUseLease: Bool, _ state: borrowing NodeState, _ effects: inout Effects
    ) {
        if reads.count >= state.settings.maximumWaitingCalls { reads.removeSettled() }
        guard reads.count < state.settings.maximumWaitingCalls else {
            if case .caller(let call) = reader { effects.add(.fail([call], state.tooManyReads())) }
            return
        }
        reads.add(reader, mayUseLease: mayUseLease)
    }

    // MARK: Rounds

    /// Begins a new round. Answers to it prove that this node was still the leader after this moment.
    mutating func beginHeartbeatRound(_ state: borrowing NodeState) {
        reads.nextRound()
        noteRound(state)
        readStreak.forgetQuickest()
        if evidence == nil, state.commitIndex >= openingIndex {
            evidence = Evidence(round: reads.round, commitIndex: state.commitIndex)
            for at in progress.indices { progress[at].marks.beginEvidence() }
        }
        hasNewRound = true
    }

    private mutating func noteRound(_ state: borrowing NodeState) {
        rounds.note(
            .init(
                round: reads.round, at: state.now,
                commitIndex: state.commitIndex >= openingIndex ? state.commitIndex : nil,
                lastApplied: state.lastApplied),
            spacing: state.markSpacing)
    }

    /// The latest round that a quorum has answered, counting only peers for which `counts` is true.
    func confirmedRound(
        _ configuration: ClusterConfiguration, _ state: borrowing NodeState,
        where counts: (Progress) -> Bool = { _ in true }
    ) -> UInt64 {
        let (me, newest, progress) = (state.me, reads.round, progress)
        return VoterQuorum(configuration).agreed { id -> UInt64 in
            if id == me { return newest }
            guard let at = progress.firstIndex(where: { $0.peer == id }), counts(progress[at]) else { return 0 }
            return progress[at].marks.confirmedRound
        }
    }

    /// Records what the answers in this step have proved.
    private mutating func noteAnswers(_ configuration: ClusterConfiguration, _ state: inout NodeState) {
        hasNewRound = false
        let confirmed = confirmedRound(configuration, state)
        if let beginning = rounds.latest(through: confirmed), let index = beginning.commitIndex {
            state.freshness.note(at: beginning.at, index: index)
        }
        if let shown = evidence, shown.round <= confirmed {
            for at in progress.indices { progress[at].marks.showEvidence(shown.commitIndex) }
            evidence = nil
        }
        guard configuration.leaseWindow != nil else { return }
        // A voter that does not hold the entry with the lease window may vote as if there were no leases.
        let entry = state.membership.currentID
        let leased = confirmedRound(configuration, state) { $0.matchIndex >= entry.index }
        guard let beginning = rounds.latest(through: leased) else { return }
        lease.renew(since: beginning.at, by: entry)
    }

    // MARK: The lease

    /// The end of the period in which reads need no round; nil if there is no lease.
    func leaseExpiry(_ state: borrowing NodeState) -> Instant? {
        guard state.commitIndex >= openingIndex, transfer == nil, membershipWork.stepDownDeadline == nil, !isLate(state)
        else { return nil }
        return lease.expiry(state)
    }

    /// Whether the tick is late by more than a heartbeat interval. The node did not run then, and its clock may have
    /// been wrong meanwhile.
    private func isLate(_ state: borrowing NodeState) -> Bool {
        state.now - nextHeartbeat > state.timing.heartbeatInterval
    }

    mutating func notePause(_ state: borrowing NodeState) {
        guard state.membership.current?.leaseWindow != nil, isLate(state) else { return }
        if lease.expiry(state) != nil { state.settings.reached(.leaseLostInPause) }
        lease.interrupt(at: state.now)
    }

    /// Ends the lease before a transfer: the voters will be asked for votes that they grant in spite of this leader.
    mutating func endLease(_ state: borrowing NodeState) {
        if lease.expiry(state) != nil { state.settings.reached(.leaseEndedForTransfer) }
        lease.end()
    }

    // MARK: Serving

    /// Releases every waiting read that this leader may answer now, and begins a round for the others.
    mutating func releaseReads(
        _ configuration: ClusterConfiguration, _ state: inout NodeState, _ effects: inout Effects
    ) {
        if hasNewRound { noteAnswers(configuration, &state) }
        guard !reads.isEmpty else { return }
        if state.commitIndex < openingIndex { state.settings.reached(.readWaitedForBlankEntry) }
        guard state.commitIndex >= openingIndex else { return }
        if reads.hasLeaseReaders {
            if let expiry = leaseExpiry(state), state.now < expiry {
                state.settings.reached(.leaseReadServed)
                serve(reads.takeLeaseReaders(), at: state.commitIndex, &state, &effects)
            } else {
                state.settings.reached(.leaseReadByRound)
            }
        }
        guard mayConfirmReads else { return }
        // Again after each confirmation, so that reads that arrived during one round begin the next at once.
        let spacing = readRoundSpacing(configuration, state)
        while true {
            let isUnderWay = reads.isUnderWay
            if reads.beginReadRound(commitIndex: state.commitIndex, spacing: spacing, now: state.now) {
                if isUnderWay { state.settings.reached(.readRoundsOverlapped) }
                noteRound(state)
                sendReadRound(toAll: spacing != nil, state, &effects)
            }
            let round = confirmedRound(configuration, state)
            guard let (readers, index) = reads.confirm(round: round) else { break }
            let progress = progress
            readStreak.noteConfirmed(
                by: Self.quorum(in: progress, thatConfirmed: round, configuration, me: state.me), now: state.now)
            if readers.count > 1 { state.settings.reached(.readsSharedRound) }
            serve(readers, at: index, &state, &effects)
        }
        if readStreak.losesPatience(now: state.now) { broadcastHeartbeat(state, &effects) }
    }

    private mutating func sendReadRound(toAll: Bool, _ state: borrowing NodeState, _ effects: inout Effects) {
        guard !toAll, let peers = readStreak.beginRound(now: state.now) else {
            return broadcastHeartbeat(state, &effects)
        }
        for at in progress.indices where peers.contains(progress[at].peer) { sendHeartbeat(at, state, &effects) }
    }

    /// Returns as many of the voters that have confirmed a round as a quorum needs.
    private static func quorum(
        in progress: [Progress], thatConfirmed round: UInt64, _ configuration: ClusterConfiguration, me: NodeID
    ) -> [NodeID] {
        var peers: [NodeID] = []
        for at in progress.indices where progress[at].marks.confirmedRound >= round {
            if VoterQuorum(configuration).isReached(where: { $0 == me || peers.contains($0) }) { break }
            if configuration.isVoter(progress[at].peer) { peers.append(progress[at].peer) }
        }
        return peers
    }

    /// With distant voters, rounds for reads overlap: a read need not wait until the one before it is confirmed. Nil if
    /// a quorum is so near that sharing the next round costs less.
    private func readRoundSpacing(_ configuration: ClusterConfiguration, _ state: borrowing NodeState) -> Duration? {
        guard let longest = progress.lazy.compactMap(\.contact.roundTrip.shortest).max(), longest >= RoundTrip.farAway
        else {
            return nil
        }
        // Negated, because a round ends with the nearest quorum, and `agreed` finds the greatest value.
        let negated = VoterQuorum(configuration).agreed { id -> Duration in
            if id == state.me { return .zero }
            guard isInContact(id, state), let at = position(of: id) else { return .zero - longest }
            return .zero - (progress[at].contact.roundTrip.shortest ?? longest)
        }
        let roundTrip = .zero - negated
        return roundTrip < RoundTrip.farAway ? nil : max(roundTrip / 32, .microseconds(500))
    }

    func serve(
        _ readers: [PendingReads.Reader], at index: LogIndex, _ state: inout NodeState, _ effects: inout Effects
    ) {
        var calls: [PendingCall] = []
        for reader in readers {
            switch reader {
            case .caller(let call): calls.append(call)
            case .peer(let path, let id):
                state.answer(
                    path, .readIndex(ReadIndexReply(term: state.currentTerm, id: id, index: index)), &effects)
            }
        }
        if !calls.isEmpty { effects.add(.serveReads(calls, at: index)) }
    }

    /// Ends all waiting reads, because this node no longer leads. Answers peers, and returns this node's own callers.
    mutating func giveUpReads(_ state: inout NodeState, _ effects: inout Effects) -> [PendingCall] {
        var calls: [PendingCall] = []
        readStreak = ReadStreak()
        for reader in reads.takeAll() {
            switch reader {
            case .caller(let call): calls.append(call)
            case .peer(let path, let id):
                state.answer(path, .readIndex(ReadIndexReply(term: state.currentTerm, id: id, index: nil)), &effects)
            }
        }
        if !calls.isEmpty { state.settings.reached(.readLost) }
        return calls
    }
}
