/// What a client knows about the nodes: how near each one is, whether it answers, and who leads. Pure.
struct EndpointDirectory: Sendable {
    /// The state of the connection to a node.
    enum Link: Hashable, Sendable {
        /// The round trip is nil before it is measured.
        case open(roundTrip: Duration?)
        /// Open, but the node leaves pings unanswered.
        case silent
        case closed
    }

    private struct Entry: Sendable {
        let endpoint: String
        var link = Link.closed
        /// The shortest recent round trip. Before it is measured, an estimate from the time that connecting took.
        var roundTrip: Duration?
        /// The shortest round trip ever measured on the open connection. Load does not raise it.
        var shortestRoundTrip: Duration?
        /// When the last connection broke or became silent; nil once the node answers again.
        var lostAt: Duration?
        /// The number of attempts to connect that have failed in a row.
        var failureCount = 0
        /// When the last attempt to connect failed, and when to try again in the background.
        var failedAt: Duration?
        var retryAt = Duration.zero
        /// Whether the node is a witness, which serves no reads.
        var hasNoData = false

        var isOpen: Bool { if case .open = link { true } else { false } }
        var servesReads: Bool { isOpen && !hasNoData }
    }

    /// The client's endpoints in their order, and behind them the spares and a leader that are none of them.
    private var entries: [Entry]
    private let endpointCount: Int
    /// The members that the client has learned, while none of its endpoints answers; otherwise empty.
    private var spares: [String] = []
    private var knowsSeveralMembers = false
    /// Whether calls go to all endpoints in turn, so that all should be connected.
    private let usesAll: Bool
    /// The node that last accepted a write itself, or that another one has named as leader.
    private(set) var leader: String?
    /// The nearest node that answers and has data. Another one must be clearly nearer to replace it, so that jitter
    /// does not move the client to and fro.
    private(set) var nearest: String?
    /// The number of writes that were forwarded without knowing to whom.
    private var blindCount = 0
    private var nextSurvey: Duration?
    var reports = WriteReports()
    var nearReads = NearReads()

    /// How often the state of the connections is noted while calls are made.
    private static let surveyInterval = Duration.milliseconds(250)
    /// A node within this distance is in the client's own data center. None can be much nearer.
    private static let ownDataCenter = Duration.milliseconds(1)
    /// Members find a new leader within this time. Whom they name afterwards is alive, even if the client cannot reach
    /// it.
    private static let electionTime = Duration.seconds(2)
    /// A short program writes once, perhaps in a session that it opens and closes. It ends before the knowledge of the
    /// leader would pay.
    private static let maximumBlindCount = 3
    private static let retryPauses = Duration.milliseconds(500)...Duration.seconds(15)

    /// - Parameter endpoints: at least one.
    init(endpoints: [String], usesAll: Bool = false) {
        entries = endpoints.map { Entry(endpoint: $0) }
        endpointCount = endpoints.count
        self.usesAll = usesAll
    }

    var endpoints: [String] { entries.map(\.endpoint) }

    func roundTrip(to endpoint: String) -> Duration? { entries.first { $0.endpoint == endpoint }?.roundTrip }

    // MARK: Events

    private mutating func change(_ endpoint: String, _ change: (inout Entry) -> Void) {
        guard let at = entries.firstIndex(where: { $0.endpoint == endpoint }) else { return }
        change(&entries[at])
    }

    /// - Parameter time: how long it took. That is about two round trips.
    mutating func connected(to endpoint: String, in time: Duration) {
        change(endpoint) { entry in
            entry.roundTrip = entry.roundTrip ?? time / 2
            entry.failureCount = 0
            entry.lostAt = nil
        }
        if nearest == nil, entries.contains(where: { $0.endpoint == endpoint && !$0.hasNoData }) { nearest = endpoint }
    }

    /// - Parameter jitter: from 0 to 1.
    mutating func failedToConnect(to endpoint: String, now: Duration, jitter: Double) {
        change(endpoint) { entry in
            entry.failureCount += 1
            entry.failedAt = now
            let pause = Self.retryPauses.lowerBound * (1 << min(entry.failureCount - 1, 8))
            entry.retryAt = now + min(pause, Self.retryPauses.upperBound) * (0.75 + jitter / 2)
        }
    }

    /// The connection broke, or the node does not answer any more.
    mutating func lost(_ endpoint: String, now: Duration) { change(endpoint) { $0.lostAt = $0.lostAt ?? now } }

    /// The node has refused a read that needs nothing but data.
    mutating func hasNoData(_ endpoint: String) {
        change(endpoint) { $0.hasNoData = true }
        if nearest == endpoint { nearest = nil }
    }

    /// A node has accepted a write itself, or another one has named it as leader.
    mutating func leads(_ endpoint: String) {
        guard leader != endpoint else { return }
        leader = endpoint
        reports.noteNewLeader()
        nearReads = NearReads()
        arrangeOthers()
    }

    /// Makes the entries behind the endpoints those of the spares and the leader.
    private mutating func arrangeOthers() {
        let former = entries[endpointCount...]
        entries.removeSubrange(endpointCount...)
        for endpoint in spares + [leader].compactMap(\.self) where !entries.contains(where: { $0.endpoint == endpoint })
        {
            entries.append(former.first { $0.endpoint == endpoint } ?? Entry(endpoint: endpoint))
        }
        if let nearest, !entries.contains(where: { $0.endpoint == nearest }) { self.nearest = nil }
    }

    /// A write was forwarded, although no leader was known.
    mutating func forwardedBlindly() { blindCount += 1 }

    // MARK: Surveys

    /// Whether it is time for a ``survey(_:learned:now:)`` and for the ``dials(now:)`` that follow from it.
    mutating func isSurveyDue(now: Duration) -> Bool {
        guard now >= nextSurvey ?? now else { return false }
        // There is nothing to see when the first call begins.
        defer { nextSurvey = now + Self.surveyInterval }
        return nextSurvey != nil
    }

    /// Notes the state of all connections, and returns the nodes for the next attempt of a call.
    mutating func survey(_ links: [(endpoint: String, link: Link)], learned: LearnedMembers? = nil, now: Duration)
        -> Route.View
    {
        for (endpoint, link) in links {
            change(endpoint) { entry in
                entry.link = link
                switch link {
                case .open(let roundTrip):
                    entry.lostAt = nil
                    entry.roundTrip = roundTrip ?? entry.roundTrip
                    if let roundTrip { entry.shortestRoundTrip = min(entry.shortestRoundTrip ?? roundTrip, roundTrip) }
                case .silent: entry.lostAt = entry.lostAt ?? now
                case .closed: entry.shortestRoundTrip = nil
                }
            }
        }
        if let learned { chooseSpares(from: learned) }
        chooseNearest()
        let (near, far) = (entries.first { $0.endpoint == nearest }, entries.first { $0.endpoint == leader })
        nearReads.choose(nearest, at: near?.shortestRoundTrip, leaderAt: far?.shortestRoundTrip)
        let nodes = entries.enumerated().sorted { rank($0) < rank($1) }.map { _, entry in
            Route.Node(entry.endpoint, state(of: entry))
        }
        return Route.View(nodes: nodes, leader: leader, mayForward: mayForward(now: now))
    }

    /// The operator has chosen the endpoints, perhaps for their distance or as the only ones that a firewall lets through.
    private mutating func chooseSpares(from learned: LearnedMembers) {
        knowsSeveralMembers = learned.addresses.count > 1
        let isAnswered = entries[..<endpointCount].contains { entry in
            let state = state(of: entry)
            return state != .silent && state != .failing && !learned.outsiders.contains(entry.endpoint)
        }
        let wanted = isAnswered ? [] : learned.addresses
        guard wanted != spares else { return }
        spares = wanted
        arrangeOthers()
    }

    private mutating func chooseNearest() {
        func distance(_ entry: Entry) -> Duration { entry.roundTrip ?? .seconds(60) }
        guard let best = entries.filter(\.servesReads).min(by: { distance($0) < distance($1) }) else { return }
        if let current = entries.first(where: { $0.endpoint == nearest && $0.servesReads }) {
            let (old, new) = (distance(current), distance(best))
            guard new * 4 < old * 3, old - new > .microseconds(500) else { return }
        }
        nearest = best.endpoint
    }

    private func state(of entry: Entry) -> Route.Node.State {
        switch entry.link {
        case .open: .open
        // Without an alternative, calls wait for a silent node.
        case .silent: endpointCount == 1 && !knowsSeveralMembers ? .open : .silent
        case .closed: entry.failureCount > 0 ? .failing : .closed
        }
    }

    /// The nearest node first, then the others by their distance, those of unknown distance in the given order, and
    /// last those that could not be reached.
    private func rank(_ item: (offset: Int, element: Entry)) -> (Int, Duration, Int) {
        let entry = item.element
        let group = state(of: entry) == .failing ? 3 : entry.hasNoData ? 2 : entry.endpoint == nearest ? 0 : 1
        return entry.roundTrip.map { (group, $0, item.offset) } ?? (max(group, 2), .zero, item.offset)
    }

    /// Whether a node should forward a write to the leader that it knows, rather than name it.
    ///
    /// If the client has just lost that leader, the others have not noticed yet, and the write would be lost too.
    private func mayForward(now: Duration) -> Bool {
        let suspects = leader.map { leader in entries.filter { $0.endpoint == leader } } ?? entries
        guard !suspects.contains(where: { $0.lostAt.map { now - $0 < Self.electionTime } ?? false }) else {
            return false
        }
        return leader != nil || blindCount < Self.maximumBlindCount
    }

    /// The writes to report now. The leader is told only if another node is clearly nearer.
    mutating func takeReport(now: Duration) -> (leader: String, nearest: String, count: UInt32)? {
        guard let count = reports.take(now: now), let leader, let nearest,
            let far = entries.first(where: { $0.endpoint == leader })?.roundTrip,
            let near = entries.first(where: { $0.endpoint == nearest })?.roundTrip, far - near > Self.ownDataCenter
        else { return nil }
        return (leader, nearest, count)
    }

    /// The nodes to connect to in the background: the leader, any that may be nearer than all that answer, and the
    /// endpoints for which spares stand in.
    func dials(now: Duration) -> [String] {
        let distance = entries.lazy.filter(\.servesReads).compactMap(\.roundTrip).min() ?? .zero
        return entries.enumerated().filter { position, entry in
            guard entry.link == .closed, now >= entry.retryAt else { return false }
            if usesAll || entry.endpoint == leader || !spares.isEmpty && position < endpointCount { return true }
            return distance > Self.ownDataCenter && (entry.roundTrip ?? .zero) < distance
        }.map(\.element.endpoint)
    }

    /// The nodes to connect to in the background when none of the connected ones can serve a call. These may be cut off
    /// from the others, which have a leader.
    func dialsForUnservedCall(now: Duration) -> [String] {
        entries.filter { entry in
            entry.link == .closed && entry.failedAt.map { now - $0 >= Self.retryPauses.lowerBound } ?? true
        }.map(\.endpoint)
    }
}
