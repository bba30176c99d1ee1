package import Raft

/// Checks terms, votes and leaders: which node begins a term, which one leads it, and for how long.
///
/// It relies only on what disks, the network and statuses show, not on the reasons that a node gives.
package final class ElectionChecker {
    /// The observed state of a running node.
    fileprivate final class Watch {
        var role = NodeRole.stopped
        var term: Term = 0
        /// The time when it took this role in this term.
        var since: Int64
        /// The time of the last event that restarts its election timer.
        var resetAt: Int64
        /// The time when the last message of each other node arrived.
        var heard = NodeTable<Int64>()
        /// The durable index, and since when it has been behind the end of the log without an advance.
        var durable: LogIndex = 0
        var behindSince: Int64?
        /// Since when it knows that another voter holds its whole log; nil while none does.
        var matchedSince: Int64?
        /// Since when every check has found a problem, and the time of the last check.
        var wrongSince: Int64?
        var lookedAt: Int64
        /// The current configuration, and whether the node has a vote in it.
        var configuration: ClusterConfiguration?
        var configurationID = LogID.zero
        var isVoter = false
        /// Since when this configuration has been in force on the node.
        var configuredAt: Int64 = 0
        /// The target of a leadership transfer, and its start time.
        var successor: NodeID?
        var passesSince: Int64 = 0
        /// A factor for the node's election timeout, and the factor from its next timeout on. They may differ, because
        /// the current timeout started with an earlier configuration.
        var patience: Int64 = 1
        var nextPatience: Int64 = 1
        /// The limits of the node's own settings, and those in force: the configuration may have timers for all nodes.
        private let own: Limits
        private(set) var limits: Limits
        /// The longest election timeout with which the current wait may have begun.
        private(set) var longestWait: Int64
        /// A witness never campaigns.
        let isWitness: Bool
        var pace = PaceBound()
        /// Whether the node knows that an entry of its term is committed.
        var knowsCommitInTerm = false

        init(at now: Int64, _ own: Limits, isWitness: Bool) {
            self.own = own
            self.isWitness = isWitness
            limits = own
            longestWait = own.maximumTimeout
            since = now
            resetAt = now
            lookedAt = now
        }

        func take(_ status: NodeStatus, now: Int64, isJoining: Bool) {
            if role != status.role || term != status.currentTerm {
                if role == .leader, !knowsCommitInTerm { pace.ledInVain() }
                // A leader may have stepped down for voters that reach more zones.
                if role == .leader, configuration?.policy.durableZones != 1 { patience = 3 }
                role = status.role
                term = status.currentTerm
                since = now
                limits = Limits(configuration?.policy.timing) ?? own
                // A higher term does not restart the timer, which may have begun with a longer timeout.
                resetAt = now
                wrongSince = nil
                successor = nil
            }
            if successor != status.transfer?.target {
                successor = status.transfer?.target
                passesSince = now
            }
            if durable != status.durableIndex || status.durableIndex == status.last.index {
                durable = status.durableIndex
                behindSince = nil
            }
            if status.durableIndex < status.last.index, behindSince == nil { behindSince = now }
            // A node that was told about its removal does not campaign any more, whatever its own log says.
            if status.isRemoved { isVoter = false }
            defer {
                // A node that should never lead, has no room for new entries, or is closed, lets others campaign first.
                let waits =
                    configuration?.preference(of: status.id) == .never || status.logShortage != nil
                    || status.difference != nil
                nextPatience = waits ? 3 : 1
                patience = max(patience, nextPatience)
                longestWait = max(longestWait, limits.maximumTimeout)
            }
            guard configuration == nil || configurationID != status.configurationID else { return }
            configuration = status.configuration
            configurationID = status.configurationID
            configuredAt = now
            // A leader that has sent heartbeats at longer intervals looks at its timers only after the last of these.
            let interval = limits.heartbeat
            limits = Limits(configuration?.policy.timing) ?? own
            limits.heartbeat = max(limits.heartbeat, interval)
            let lifetime = configuration?.member(status.id)?.incarnation
            let isCounted = lifetime.map { $0 == status.incarnation } ?? !isJoining
            isVoter = configuration?.isVoter(status.id) == true && isCounted && !status.isRemoved
        }

        func startTimer(now: Int64) {
            resetAt = now
            patience = nextPatience
            longestWait = limits.maximumTimeout
        }
    }

    fileprivate struct Limits {
        var heartbeat: Int64
        let minimumTimeout: Int64
        let maximumTimeout: Int64

        init(_ settings: Configuration) {
            heartbeat = settings.heartbeatInterval.nanoseconds
            minimumTimeout = settings.electionTimeout.lowerBound.nanoseconds
            maximumTimeout = settings.electionTimeout.upperBound.nanoseconds
        }

        init?(_ timing: ClusterTiming?) {
            guard let timing else { return nil }
            heartbeat = timing.heartbeatInterval.nanoseconds
            minimumTimeout = timing.electionTimeout.lowerBound.nanoseconds
            maximumTimeout = timing.electionTimeout.upperBound.nanoseconds
        }

        /// Adds a tolerance for clock drift and short delays.
        func late(_ timeout: Int64) -> Int64 { timeout * 5 / 4 + heartbeat * 2 + 100_000_000 }
    }

    private let limits: Limits
    /// The settings of nodes that differ from `limits`.
    private let ownLimits: NodeTable<Configuration>
    private var joining: Set<NodeID>
    /// I9: the terms that a candidate has begun by storing a vote for itself.
    private var begun: Set<Term> = [0]
    /// I1: the durable votes in each term.
    private var votes: [Term: [NodeID: NodeID]] = [:]
    private var elected: [Term: NodeID] = [:]
    private var watches = NodeTable<Watch>()

    /// - Parameter joining: Nodes that have no vote before their incarnation is recorded in the configuration.
    init(
        limits: Configuration, ownLimits: NodeTable<Configuration> = NodeTable(), joining: Set<NodeID> = []
    ) {
        self.limits = Limits(limits)
        self.ownLimits = ownLimits
        self.joining = joining
    }

    private func watch(_ node: NodeID, from now: Int64) -> Watch {
        let own = ownLimits[node]
        return Watch(at: now, own.map(Limits.init) ?? limits, isWitness: own?.environment.isWitness == true)
    }

    // MARK: Disks

    func stored(_ state: HardState, on node: NodeID) -> Violation? {
        if state.votedFor == node { begun.insert(state.currentTerm) }
        if let vote = state.votedFor { votes[state.currentTerm, default: [:]][node] = vote }
        guard !begun.contains(state.currentTerm) else { return nil }
        return Violation(
            invariant: "I9",
            text: "node \(node) stored \(state), but no candidate has begun this term with a vote for itself")
    }

    /// Records the state after a start. It may come from a write that was in progress during the crash.
    func recovered(_ state: HardState, on node: NodeID) {
        _ = stored(state, on: node)
        begun.insert(state.currentTerm)
    }

    func wrote(on node: NodeID, now: Int64) { watches[node]?.pace.wrote(now: now) }

    func ended(_ node: NodeID) { watches[node] = nil }

    // MARK: Messages

    /// Records that a vote has left the node. The node restarted its timer before it stored the vote, when its settings
    /// may have been others, so this does not shorten the timeout.
    func granted(by node: NodeID, now: Int64) { watches[node]?.resetAt = now }

    func asked(_ request: VoteRequest) {
        watches[request.candidate]?.pace.asked(round: request.round, isPreVote: request.phase == .preVote)
    }

    func answered(round: UInt64, of candidate: NodeID, isOnOpenLink: Bool) {
        watches[candidate]?.pace.answered(round: round, isOnOpenLink: isOnOpenLink)
    }

    /// The most by which any of these nodes may have lengthened its elections.
    package func longestPace(among nodes: [NodeID]) -> Int {
        Int(nodes.compactMap { watches[$0]?.pace.factor }.max() ?? 1)
    }

    func arrived(from sender: NodeID, at node: NodeID, now: Int64) {
        guard let watch = watches[node] else { return }
        watch.heard[sender] = now
        // The sender may no longer be leader. Its message restarts the timer, but does not shorten the current timeout.
        if elected[watch.term] == sender { watch.resetAt = now }
    }

    /// Records a message that only a leader sends. It restarts the follower's timer with the current configuration.
    func led(by leader: NodeID, in term: Term, at node: NodeID, now: Int64, isHeartbeat: Bool = false) {
        guard let watch = watches[node], watch.term == term, elected[term] == leader else { return }
        if isHeartbeat, watch.knowsCommitInTerm { watch.pace.restore() }
        watch.startTimer(now: now)
    }

    // MARK: Roles

    /// Checks the status of a node.
    ///
    /// - Parameters:
    ///   - isWriting: Whether the node's disk is busy.
    ///   - pausedUntil: The end of the node's last pause.
    func look(
        at status: NodeStatus, now: Int64, isWriting: Bool, pausedUntil: Int64, knowsCommitInTerm: Bool = true,
        isAheadOfVoters: Bool = false
    ) -> Violation? {
        let node = status.id
        if watches[node] == nil { watches[node] = watch(node, from: now) }
        watches[node]!.take(status, now: now, isJoining: joining.contains(node))
        watches[node]!.knowsCommitInTerm = knowsCommitInTerm
        watches[node]!.matchedSince = isAheadOfVoters ? nil : watches[node]!.matchedSince ?? now
        if status.role == .leader, let configuration = status.configuration,
            let violation = election(status, configuration)
        {
            return violation
        }
        return lookAgain(at: node, now: now, isWriting: isWriting, pausedUntil: pausedUntil)
    }

    /// Records that the node has an empty disk. Until its new incarnation is in the configuration it has no vote, and
    /// starts no election.
    func restartedEmpty(_ node: NodeID) { joining.insert(node) }

    /// Checks a node whose status has not changed since the last check.
    func lookAgain(at node: NodeID, now: Int64, isWriting: Bool, pausedUntil: Int64) -> Violation? {
        watches[node]?.violation(of: node, now: now, isWriting: isWriting, pausedUntil: pausedUntil)
    }

    /// I31: returns the voters that this node has not heard from recently, if the others are no majority of their set.
    /// Returns nil if it has heard a majority of each set.
    func unheardVoters(of configuration: ClusterConfiguration, by node: NodeID, now: Int64) -> [NodeID]? {
        for set in configuration.voterSets {
            let unheard = set.filter { !hears(node, $0, now: now) }
            if unheard.count * 2 >= set.count { return unheard }
        }
        return nil
    }

    /// Whether a node may have heard from another one within its minimum election timeout.
    func hears(_ node: NodeID, _ other: NodeID, now: Int64) -> Bool {
        guard other != node, let watch = watches[node] else { return true }
        return now - (watch.heard[other] ?? 0) <= watch.limits.late(watch.limits.minimumTimeout)
    }

    /// Invariant I1: A term has at most one leader, elected by a quorum's durable votes. A campaign that is marked as a
    /// transfer was requested by the previous term's leader.
    private func election(_ status: NodeStatus, _ configuration: ClusterConfiguration) -> Violation? {
        guard elected[status.currentTerm] == nil else { return nil }
        elected[status.currentTerm] = status.id
        let votes = votes[status.currentTerm] ?? [:]
        guard !configuration.isDecided(by: { votes[$0] == status.id }) else { return nil }
        let voters = votes.filter { $0.value == status.id }.keys.sorted()
        return Violation(
            invariant: "I1", text: "node \(status.id) leads term \(status.currentTerm) with only the votes of \(voters)"
        )
    }
}

extension ElectionChecker.Watch {
    /// Returns a violation if the node should have left its role by this time.
    ///
    /// Invariant I25: A leader without a quorum or a responding disk steps down. Transfers end. A follower that may
    /// lead campaigns if it has no leader. These time limits grow only after late answers or slow writes. The limit for
    /// the disk is four times as long while the other voters have not stored the last entry either, and leaves
    /// time for one handover.
    fileprivate func violation(
        of node: NodeID, now: Int64, isWriting: Bool, pausedUntil: Int64
    ) -> Violation? {
        pace.look(isWriting: isWriting, now: now)
        guard let configuration else { return nil }
        defer { lookedAt = now }
        switch role {
        case .leader: return isHeld(lasting(node, configuration, now, pausedUntil), now)
        case .follower:
            if isWriting || !isVoter || isWitness { resetAt = now }
            let idle = now - max(resetAt, pausedUntil)
            // Nobody campaigns during a lease, even if the timers for it are not yet recorded.
            let lease = configuration.leaseWindow?.nanoseconds ?? 0
            guard idle > limits.late(max(longestWait * patience * pace.factor, lease)) + 200_000_000 else { return nil }
            return Violation(
                invariant: "I25",
                text:
                    "node \(node) is a follower in term \(term), has not heard from a leader for \(idle / 1_000_000) ms, and has not started an election"
            )
        case .candidate, .learner, .stopped: return nil
        }
    }

    /// Returns why this leader should have stepped down, or nil if it may stay.
    private func lasting(_ node: NodeID, _ configuration: ClusterConfiguration, _ now: Int64, _ pausedUntil: Int64)
        -> String?
    {
        let patience = limits.late(limits.maximumTimeout * pace.factor)
        let isHeard = configuration.isDecided { id in
            id == node || now - max(heard[id] ?? 0, since, configuredAt) <= patience
        }
        if !isHeard { return "it has not heard from a quorum for more than \(limits.maximumTimeout / 1_000_000) ms" }
        if configuration.voters.count > 1, let since = behindSince,
            let slow = pace.longestWrite(pausedUntil: pausedUntil)
        {
            let limit = max(limits.minimumTimeout, own.minimumTimeout, slow)
            // It may try to hand over before it steps down.
            let end = passesSince > since ? now - limits.minimumTimeout : now
            if end - since > limits.late(limit * 4) || end - max(since, matchedSince ?? now) > limits.late(limit) {
                return "its disk has not responded for \((now - since) / 1_000_000) ms"
            }
        }
        // One transfer may follow another without a pause, so allow the time of two.
        if let successor, now - passesSince > limits.late(limits.minimumTimeout * 2) {
            return "it has been transferring leadership to node \(successor) for \((now - passesSince) / 1_000_000) ms"
        }
        return nil
    }

    /// Returns a violation if the problem has lasted too long. A leader that was paused may need a moment, so only a
    /// problem that was seen in frequent checks counts.
    private func isHeld(_ reason: String?, _ now: Int64) -> Violation? {
        guard let reason else {
            wrongSince = nil
            return nil
        }
        let grace = limits.heartbeat * 4 + 100_000_000
        guard let since = wrongSince, now - lookedAt < grace else {
            wrongSince = now
            return nil
        }
        guard now - since > grace else { return nil }
        return Violation(invariant: "I25", text: "the leader of term \(term) has not stepped down, although \(reason)")
    }
}
