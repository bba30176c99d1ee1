/// Finds out which members a follower reaches, while its leader asks for that (``ReachSurvey``).
///
/// The probe is a request for a read index. Every release answers it in every role, and a member that does not lead changes
/// nothing for it.
struct ReachProbe: Sendable {
    private var answeredAt: [NodeID: Instant] = [:]
    private var askedAt: Instant?
    /// Requests for real reads have random ids.
    private static let id: UInt64 = 0
    /// The members that answered this node but stored nothing when it last led, and until when they count as not reached.
    private var stalledUntil: [NodeID: Instant] = [:]
    static let stallMemory = Duration.seconds(60)

    /// Whether to leave a request unanswered because it is a probe and this node's disk hangs. Another leader would not
    /// help then, so the answers end before the leader regards this node as absent.
    static func ignores(_ request: ReadIndexRequest, _ state: borrowing NodeState) -> Bool {
        request.id == id && state.oldestWriteAge >= DataCopies.shortestStall / 2
    }

    /// Notes the members for which this node gives up its leadership. A probe may pass where entries do not, and would
    /// bring the leadership back at once.
    mutating func noteStalled(_ members: [NodeID], now: Instant) {
        stalledUntil = Dictionary(uniqueKeysWithValues: members.map { ($0, now + Self.stallMemory) })
    }

    /// Asks all other members, unless it has just done so. The request names the term, so that must be durable.
    mutating func ask(_ state: borrowing NodeState, _ effects: inout Effects) {
        guard state.isTermDurable else { return }
        if let askedAt, state.now - askedAt < state.timing.electionTimeout.lowerBound / 4 { return }
        askedAt = state.now
        let request = ReadIndexRequest(term: state.currentTerm, asker: state.me, id: Self.id)
        for member in state.membership.current?.members ?? [] where member.id != state.me && member.id != state.leader {
            effects.add(.askReadIndex(member.id, request))
        }
    }

    /// Notes an answer, whatever its term: a member that hears no leader may be in an old one.
    mutating func note(_ reply: ReadIndexReply, from member: NodeID, now: Instant) {
        if reply.id == Self.id, now >= stalledUntil[member] ?? now { answeredAt[member] = now }
    }

    /// This node, its leader, and the members that have answered within the election timeout; in order of id.
    func reached(_ state: borrowing NodeState) -> [NodeID] {
        let (me, leader, since) = (state.me, state.leader, state.now - state.timing.electionTimeout.lowerBound)
        return (state.membership.current?.members ?? []).map(\.id).filter { id in
            id == me || id == leader || answeredAt[id].map { $0 >= since } ?? false
        }
    }
}
