/// A leader's decisions in a split of an application in which no state has a majority. The leader's state wins then.
///
/// One member at a time is overruled, so that the others can still serve and lead if the leader is lost. Once a majority has
/// the leader's state, it outvotes the rest. A program that calls `Date()` splits again after every repair, so the pause
/// between two decisions doubles.
struct TieBreak: Sendable {
    struct Verdict: Equatable, Sendable {
        let member: NodeID
        /// The member's own digest, which has lost.
        let digest: StateDigest
    }

    /// Long enough for a member that an earlier leader has overruled to ask for a snapshot.
    static let firstDelay = Duration.seconds(2)
    static let maximumPause = Duration.seconds(3600)

    /// Heartbeats carry it until its member asks for a snapshot.
    private(set) var verdict: Verdict?
    private var lastMember: NodeID?
    private var pause = Duration.zero
    private var notBefore = Instant.zero

    /// Called while a voter is silent or a state is being replaced. A member that has received its snapshot does not say when
    /// it has restored it, so the next decision leaves time for that.
    mutating func postpone(now: Instant) {
        verdict = nil
        notBefore = max(notBefore, now + (lastMember == nil ? Self.firstDelay : StateRepair.pause))
    }

    /// Overrules the next of these members, unless it is too early.
    ///
    /// - Parameter candidates: in the order of their ids.
    mutating func decide(among candidates: [Verdict], now: Instant) -> Verdict? {
        guard now >= notBefore else { return nil }
        verdict = candidates.first { $0.member > lastMember ?? 0 } ?? candidates.first
        guard let verdict else { return nil }
        let isNewSplit = lastMember == nil || now - notBefore >= Self.maximumPause
        pause = isNewSplit ? StateRepair.pause : min(pause * 2, Self.maximumPause)
        notBefore = now + pause
        lastMember = verdict.member
        return verdict
    }
}

extension LeaderRules {
    /// Overrules a member if no state has a majority. Called once per heartbeat.
    mutating func breakTie(_ state: borrowing NodeState, _ effects: inout Effects) {
        guard state.settings.breaksTies, let comparison = verdicts(about: state.me, state),
            let configuration = state.membership.current
        else { return }
        guard canSpareState(configuration, state) else { return tieBreak.postpone(now: state.now) }
        let candidates = comparison.dissenters(from: state.me, voters: configuration.votersWithState).filter {
            isInContact($0.member, state)
        }
        guard state.now - leadership.since >= TieBreak.firstDelay,
            let verdict = tieBreak.decide(among: candidates, now: state.now)
        else { return }
        effects.alarm(
            "no state has a majority after entry \(verdict.digest.index), so that of the leader, node \(state.me), wins; node \(verdict.member) sets its own aside, and logs where they differ"
        )
    }

    /// Whether a member can give up its state now: it would soon get another, and every other voter has one.
    private func canSpareState(_ configuration: ClusterConfiguration, _ state: borrowing NodeState) -> Bool {
        let voters = configuration.votersWithState
        // With a witness, the only other state must be able to take over at any time.
        if voters.count == 2, configuration.voters.count > 2 { return false }
        guard state.snapshots.isEnabled, state.snapshots.problem == nil, state.logShortage == nil else { return false }
        guard !isOutvoted(state.me, state), transfer == nil, !state.isStopping else { return false }
        return progress.allSatisfy { peer in
            guard isInContact(peer.peer, state) else { return !voters.contains(peer.peer) }
            return peer.facts.neededState == nil && !peer.facts.refusesCommands
        }
    }
}

extension Configuration {
    /// The server and plain state machines leave a split without a majority to their operator.
    var breaksTies: Bool { replacesOutvotedState && environment.isApplication }
}

extension ClusterConfiguration {
    var votersWithState: [NodeID] { voters.filter { !isWitness($0) } }
}
