// Collects who reaches whom, and passes leadership to a voter that reaches more voters than this leader.
//
// Why it is safe: it only begins or holds back transfers, which an operator may ask for at any time.

extension LeaderRules {
    /// The members that this leader reaches; nil if ``LinkWatch`` is off.
    func links(_ state: borrowing NodeState) -> MemberLinks? {
        guard let peers = LinkWatch.peers(state) else { return nil }
        var links = MemberLinks()
        for at in peers.compactMap(position) {
            let peer = progress[at].peer
            if isInContact(peer, state) {
                links.reached.append(peer)
            } else if state.now - progress[at].contact.answeredAt >= LinkWatch.patience(state.timing) {
                links.unreached.append(peer)
            } else {
                links.untested.append(peer)
            }
        }
        return links
    }

    /// See ``HeartbeatRequest/missingLinks``.
    func missingLinks(_ state: borrowing NodeState) -> [BrokenLink]? {
        guard let own = links(state), let configuration = state.membership.current else { return nil }
        let me = state.me
        var missing = own.missing.map { BrokenLink(from: me, to: $0) }
        for at in own.reached.filter(configuration.isVoter).compactMap(position) {
            guard let reported = progress[at].facts.missingPeers, !reported.isEmpty else { continue }
            // Only known ids are passed on, so that no report can make the heartbeats too large.
            missing += ([me] + own.reached).filter(reported.contains).map {
                BrokenLink(from: progress[at].peer, to: $0)
            }
        }
        return missing
    }

    /// The members that a peer is not known to reach. Hosts test their links once for all groups.
    func missingPeers(of peer: Progress, _ state: borrowing NodeState) -> [NodeID]? {
        peer.facts.missingPeers ?? state.settings.environment.share?.unreachableHosts(from: peer.peer)
    }

    /// Whether a peer could not be elected by what it has last said about its links. Some may only be untested.
    func lacksMajority(_ peer: Progress, _ state: borrowing NodeState) -> Bool {
        guard let missing = missingPeers(of: peer, state), !missing.isEmpty,
            let configuration = state.membership.current
        else { return false }
        return !VoterQuorum(configuration).isReached(without: missing)
    }

    /// Whether that has lasted for so long that the links are broken.
    func isCutOff(_ peer: Progress, _ state: borrowing NodeState) -> Bool {
        guard let since = peer.presence.cutOffSince, lacksMajority(peer, state) else { return false }
        return state.now - since >= LinkWatch.patience(state.timing)
    }

    /// Whether a handover that nobody has asked for waits, because the peer may be cut off. An earlier release never reports
    /// its links, so the wait for the first report is limited.
    func doubtsLinks(of peer: Progress, _ state: borrowing NodeState) -> Bool {
        guard peer.facts.missingPeers == nil, LinkWatch.peers(state) != nil else { return lacksMajority(peer, state) }
        return state.now - leadership.since < state.timing.electionTimeout.lowerBound
    }

    /// How many more voters a peer reaches than this leader; 0 if it does not report its links.
    private func gain(ofLeader peer: Progress, _ state: borrowing NodeState) -> Int {
        guard let missing = peer.facts.missingPeers, let voters = state.membership.current?.voters else { return 0 }
        return voters.count { !isInContact($0, state) } - voters.count(where: missing.contains)
    }

    /// Whether a peer would soon have to pass the leadership on again, so that no preference is worth a transfer to it.
    /// If this leader's disk is slow too, that may be the pace of all disks.
    func wouldLeadWorse(_ peer: Progress, _ state: borrowing NodeState) -> Bool {
        gain(ofLeader: peer, state) < 0 || peer.facts.declinesLeadership && !state.hasSlowDisk
    }

    /// The voters that reach the most voters, if these are more than this leader reaches.
    func betterConnected(_ state: borrowing NodeState) -> [NodeID] {
        guard progress.contains(where: { gain(ofLeader: $0, state) > 0 }) else { return [] }
        let able = successors(state) { $0 != .never }.filter { peer in
            !peer.cannotStore && !peer.facts.isTrapped && !wouldLeadWorse(peer, state)
                && gain(ofLeader: peer, state) > 0
        }
        let best = able.map { gain(ofLeader: $0, state) }.max()
        return able.filter { gain(ofLeader: $0, state) == best }.map(\.peer)
    }

    /// Called once per heartbeat.
    mutating func transferToBetterConnected(_ state: inout NodeState, _ effects: inout Effects) {
        let better = betterConnected(state)
        guard !better.isEmpty, mayTransferUnasked(state) else {
            leadership.worseConnectedSince = nil
            return
        }
        let since = leadership.worseConnectedSince ?? state.now
        leadership.worseConnectedSince = since
        // Followers notice later than this leader that a member is down, and may notice earlier that it is back.
        let doubt = max(LinkWatch.longestDelay(state.timing), state.settings.maximumBackoff)
        let wait = (doubt + state.settings.steadyInterval) * state.resignations.factor(now: state.now)
        guard state.now - since >= wait else { return }
        // The wait may have begun with the failure of another voter, so each one must have been silent for that long.
        let voters = state.membership.current?.voters ?? []
        let silentCount = voters.compactMap(position).count { state.now - progress[$0].contact.answeredAt >= doubt }
        passIfPossible(.reachesMore, state, &effects) { peer in
            better.contains(peer.peer) && voters.count(where: (peer.facts.missingPeers ?? []).contains) < silentCount
        }
        if transfer != nil { state.resignations.note(now: state.now) }
    }
}
