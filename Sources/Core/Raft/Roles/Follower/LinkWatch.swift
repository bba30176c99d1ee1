/// Finds out all the time which members a follower reaches, and how far away they are. Otherwise a broken link between two
/// followers would show only when they have to elect a leader.
///
/// Once per second it sends each a request for a read index in term 0, on the link that a request for a vote would take.
/// Every release refuses that at once in every role. Unlike ``ReachProbe`` it tests only the network, and not the disks.
struct LinkWatch: Sendable {
    private struct Link {
        enum Condition { case untested, working, broken }

        let peer: NodeID
        var condition = Condition.untested
        var unansweredSince: Instant?
        var roundTrip = ShortestRoundTrip(countPerPeriod: 300)
    }

    private var tested: [Link] = []
    private var nextRound = Instant.zero
    /// The id of the requests of the latest round, and when they were sent.
    private var roundID = LinkWatch.ids.lowerBound
    private var askedAt = Instant.zero
    private var membershipChangeCount = 0
    /// The latest ``HeartbeatRequest/missingLinks``, and the term of that leader.
    private var told: [BrokenLink]?
    private var toldTerm: Term = 0

    private static let interval = Duration.seconds(1)
    /// How long a link may be silent before a follower reports it as broken. One lost request is not enough. It does not
    /// depend on the follower's timers, because the leader must know how old a report can be.
    private static let silenceLimit = interval * 2
    /// Rounds take these in turn, so that a late answer does not pass for a quick one. Requests for real reads have random ids.
    private static let ids: ClosedRange<UInt64> = 1...1024
    /// The links grow with the square of this number.
    private static let maximumMemberCount = 15

    /// The other members that an election or a commit can need. Nil if they are too many, and on hosts, which test their
    /// links once for all groups.
    static func peers(_ state: borrowing NodeState) -> [NodeID]? {
        guard state.settings.environment.watchesLinks, state.settings.environment.share == nil,
            let configuration = state.membership.current
        else { return nil }
        let needsLearners = configuration.policy.durableZones > 1 && configuration.members.count <= maximumMemberCount
        let needed = needsLearners ? configuration.members.map(\.id) : configuration.voters
        let me = state.me
        return needed.count <= maximumMemberCount ? needed.filter { $0 != me } : nil
    }

    /// How long a member may be silent before the leader reports its link as broken.
    static func patience(_ timing: ClusterTiming) -> Duration { max(silenceLimit, timing.electionTimeout.upperBound) }

    /// A silence that is a failure of the link. A lossy link lengthens the election timeout, so that must not count here.
    static func failure(_ timing: ClusterTiming) -> Duration { max(silenceLimit, timing.heartbeatInterval * 2) }

    /// How long a broken link can still count as working.
    static func longestDelay(_ timing: ClusterTiming) -> Duration {
        failure(timing) + max(interval, timing.heartbeatInterval) * 2
    }

    /// Nil while no link is watched.
    var links: MemberLinks? {
        func peers(_ condition: Link.Condition) -> [NodeID] { tested.filter { $0.condition == condition }.map(\.peer) }
        guard !tested.isEmpty else { return nil }
        return MemberLinks(reached: peers(.working), unreached: peers(.broken), untested: peers(.untested))
    }

    var roundTrips: QuorumDistances.Report {
        var report = QuorumDistances.Report()
        for link in tested where link.condition != .broken { report[link.peer] = link.roundTrip.value ?? .zero }
        return report
    }

    func missingLinks(in term: Term) -> [BrokenLink]? { toldTerm == term ? told : nil }

    /// Begins a round if one is due. Heartbeats drive it, so that it needs no timer.
    mutating func heard(_ heartbeat: HeartbeatRequest, _ state: borrowing NodeState, _ effects: inout Effects) {
        if let missing = heartbeat.missingLinks {
            told = missing
            toldTerm = heartbeat.term
        }
        guard state.now >= nextRound || membershipChangeCount != state.membership.changeCount else { return }
        nextRound = state.now + Self.interval
        roundID = roundID % Self.ids.upperBound + 1
        askedAt = state.now
        membershipChangeCount = state.membership.changeCount
        tested = (Self.peers(state) ?? []).map { peer in tested.first { $0.peer == peer } ?? Link(peer: peer) }
        for at in tested.indices {
            let since = tested[at].unansweredSince ?? state.now
            tested[at].unansweredSince = since
            if state.now - since >= Self.silenceLimit {
                // The peer may return in another place, so the measurement begins again.
                tested[at] = Link(peer: tested[at].peer, condition: .broken, unansweredSince: since)
            }
            effects.add(.askReadIndex(tested[at].peer, ReadIndexRequest(term: 0, asker: state.me, id: roundID)))
        }
    }

    /// Forgets all links. The ids go on, because answers to earlier rounds may arrive when the node follows again.
    mutating func reset() {
        var next = LinkWatch()
        next.roundID = roundID
        self = next
    }

    static func isAnswer(_ reply: ReadIndexReply) -> Bool { ids.contains(reply.id) && reply.index == nil }

    mutating func note(_ reply: ReadIndexReply, from peer: NodeID, now: Instant) {
        guard let at = tested.firstIndex(where: { $0.peer == peer }) else { return }
        tested[at].condition = .working
        tested[at].unansweredSince = nil
        if reply.id == roundID { tested[at].roundTrip.note(now - askedAt) }
    }
}
