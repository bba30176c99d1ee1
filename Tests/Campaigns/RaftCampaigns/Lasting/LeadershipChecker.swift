internal import Raft

/// Judges who leads while faults go on. Pure: all times count from the beginning of the first fault.
///
/// Its bounds follow from what `docs/reference/cluster.md` promises, and use none of the leader's own constants.
struct LeadershipChecker {
    struct Leader: Equatable {
        var id: NodeID
        var term: Term
    }

    /// What is certain about the probation of a voter. The real one may be longer.
    private struct Probation {
        var lossCount = 0
        var lostAt = Duration.zero
        var length: Duration { lossCount == 0 ? .zero : firstProbation * (1 << min(lossCount - 1, 5)) }
    }

    /// The time between two calls of ``look(leader:reachesAll:at:)``.
    static let interval = Duration.milliseconds(100)
    /// How long a leader may serve badly: 10 s to see that a link mostly fails, 10 s in which another voter ranks higher,
    /// and 10 s for a handover and a second attempt. All faults of a run begin within this time.
    static let patience = Duration.seconds(30)
    /// A write is quick within this time. It covers four of the longest round trips, but no slow sync.
    static let quickWrite = Duration.milliseconds(450)
    private static let firstProbation = Duration.seconds(60)
    /// A leader may notice its loss a little earlier than it shows.
    private static let probationTolerance = Duration.seconds(2)
    /// A voter takes the leadership, an election replaces it, and the winner hands over to the best voter.
    private static let electionsPerTurn = 3

    private let truth: LastingTruth
    private let sound: [NodeID]
    private let exposed: [NodeID]
    private let stable: [NodeID]
    /// The newest leader, and when it was last seen in that role.
    private var latest: Leader
    private var ledAt = Duration.zero
    /// Whether it cannot be on probation. The winner of a forced election can, and may then hand over without a new fault.
    private var isTrusted = true
    private var probations: [NodeID: Probation] = [:]
    private var electionCount = 0
    /// The time without a leader that reaches all members. A link that works for less than 3 s does not end it.
    private var linkOutage = Outage(recoveryCount: Int(.seconds(3) / interval))
    private var leadersInOutage: Set<NodeID> = []
    /// The slow and failed writes at each member, under the newest leader.
    private var writeOutages: [NodeID: Outage] = [:]

    init(_ truth: LastingTruth, leader: Leader) {
        self.truth = truth
        sound = truth.soundVoters
        exposed = truth.exposedVoters
        stable = truth.stableVoters
        latest = leader
    }

    /// - Parameters:
    ///   - leader: The leader with the highest term, if any node leads.
    ///   - reachesAll: Whether its messages to every member, and their answers, arrive at this moment.
    mutating func look(leader: Leader?, reachesAll: Bool, at now: Duration) throws(Violation) {
        if let leader, leader.term > latest.term {
            try countElection(at: now)
            try succeed(by: leader, at: now)
        }
        if leader == latest { ledAt = now }
        try checkLinks(isBad: leader == nil || !reachesAll, at: now)
    }

    /// Invariant L21: Under a lasting or periodic fault, elections become rarer, if some voter can always commit and
    /// reaches as many as any other. Each voter that a fault can depose causes at most three elections, and three more
    /// after each of its probations of 60, 120, 240 s and so on. Three others may happen without a fault.
    private mutating func countElection(at now: Duration) throws(Violation) {
        electionCount += 1
        var turnCount = 1
        while Self.firstProbation * ((1 << turnCount) - 1) <= now { turnCount += 1 }
        let limit = Self.electionsPerTurn * (1 + exposed.count * turnCount)
        guard electionCount > limit, !stable.isEmpty else { return }
        throw Violation(
            invariant: "L21",
            text: "\(electionCount) elections in \(now.text), although nodes \(stable) could keep leading; "
                + "the probations of nodes \(exposed) allow \(limit)")
    }

    private mutating func succeed(by next: Leader, at now: Duration) throws(Violation) {
        let previous = latest.id
        // No fault deposes such a leader, so it has chosen its successor.
        let isVoluntary = stable.contains(previous) && !exposed.contains(previous)
        if isVoluntary { try checkReturn(to: next.id, at: now) }
        if isTrusted, exposed.contains(previous), next.id != previous, !truth.mayOutrank(next.id, previous) {
            probations[previous, default: Probation()].lossCount += 1
            probations[previous]?.lostAt = ledAt
        }
        isTrusted = isVoluntary
        latest = next
        writeOutages = [:]
    }

    private func checkReturn(to id: NodeID, at now: Duration) throws(Violation) {
        let isSound = sound.contains(latest.id)
        let move = "node \(latest.id)\(isSound ? ", which serves every zone," : "") gave the leadership to node \(id)"
        if isSound, truth.isCutForGood(id), now > Self.patience * 2 {
            throw Violation(invariant: "L22", text: "\(move), which has a link that is cut for good")
        }
        guard let probation = probations[id], now - probation.lostAt < probation.length - Self.probationTolerance
        else { return }
        throw Violation(
            invariant: isSound ? "L22" : "L21",
            text: "\(move) only \((now - probation.lostAt).text) after that lost it through a fault; "
                + "probation \(probation.lossCount) lasts \(probation.length.text)")
    }

    /// Invariant L22: If a voter that may lead has a sound disk and sound links to all members, every zone is served
    /// within 30 s, and stays so. No leader keeps a link that mostly fails for longer, or is slow with most writes of a
    /// member whose own disk and link are sound. Each further faulty leader has 30 s, too. The sound voter hands over to
    /// none that is on probation, or has a link that is cut for good.
    private mutating func checkLinks(isBad: Bool, at now: Duration) throws(Violation) {
        linkOutage.note(isBad: isBad, at: now)
        if linkOutage.since == nil {
            leadersInOutage = []
        } else if leadersInOutage.insert(latest.id).inserted {
            linkOutage.restart(at: now)
        }
        guard isBad, !sound.isEmpty, let since = linkOutage.since, now - since > Self.patience else { return }
        throw Violation(
            invariant: "L22",
            text: "for \((now - since).text), node \(latest.id) has mostly not led all members, "
                + "although nodes \(sound) could (at \(now.text) of the faults)")
    }

    /// Notes whether a write at a member has succeeded within ``quickWrite``.
    mutating func wrote(at id: NodeID, isQuick: Bool, at now: Duration) throws(Violation) {
        guard !sound.isEmpty, truth.canBeQuick(at: id, leader: latest.id) else { return }
        writeOutages[id, default: Outage(recoveryCount: 3)].note(isBad: !isQuick, at: now)
        guard !isQuick, let since = writeOutages[id]?.since, now - since > Self.patience else { return }
        throw Violation(
            invariant: "L22",
            text: "for \((now - since).text) under leader \(latest.id), most writes at node \(id) have failed or taken "
                + "over \(Fault.text(Self.quickWrite.nanoseconds)), although nodes \(sound) could serve every zone")
    }
}

extension Duration {
    fileprivate var text: String { "\(components.seconds) s" }
}
