// Collects who reaches whom.

extension LeaderRules {
    /// The members that this leader reaches; nil if ``LinkWatch`` is off.
    func links(_ state: borrowing NodeState) -> MemberLinks? {
        guard let peers = LinkWatch.peers(state) else { return nil }
        var links = MemberLinks()
        for at in peers.compactMap(position) {
            let (peer, isFlapping) = (progress[at].peer, progress[at].presence.link.isFlapping)
            if isInContact(peer, state), !isFlapping {
                links.reached.append(peer)
            } else if isFlapping || state.now - progress[at].contact.answeredAt >= LinkWatch.patience(state.timing) {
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
}

/// Notices a link that fails again and again. It counts as broken although it answers now and then.
struct LinkRecord: Sendable {
    private(set) var isFlapping = false
    private var silentAt: Instant?
    private var hasReturned = false

    /// - Parameter memory: For how long the link must work before its failures are forgotten.
    mutating func note(isSilent: Bool, now: Instant, memory: Duration) {
        if isSilent {
            (isFlapping, silentAt) = (hasReturned, now)
        } else if let silentAt {
            hasReturned = true
            if now - silentAt >= memory { self = LinkRecord() }
        }
    }
}
