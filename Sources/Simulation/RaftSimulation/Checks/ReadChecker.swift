internal import Raft

/// Checks I16 before a wrong value can appear: a leader may serve a read only after a quorum has answered a round of
/// heartbeats that began after the read had arrived (dissertation §6.4). For a read at another member, the rounds count from
/// its question, and that member counts as having answered.
///
/// The checker does not depend on how a leader counts. It knows only which rounds were sent, and which nodes have
/// answered them.
struct ReadChecker {
    private struct Round {
        var term: Term
        var number: UInt64
        /// The time when its first heartbeat was sent.
        var began: Int64
    }

    /// An earlier configuration of a leader, and the answers that the leader had received until it changed.
    private struct Past {
        var configuration: ClusterConfiguration
        var ended: Int64
        var answered: [NodeID: Int64]
    }

    /// A member's request for a read index.
    struct Question {
        var asker: NodeID
        var askedAt: Int64
        var mayUseLease: Bool
    }

    private var questions: [UInt64: Question] = [:]
    /// For each leader, the questions that it has answered in its last step.
    var granted: [NodeID: [Question]] = [:]
    /// The newest rounds of each leader, in order.
    private var rounds: [NodeID: [Round]] = [:]
    /// For each leader and peer, the start time of the newest round that the peer has answered.
    private var answered: [NodeID: [NodeID: Int64]] = [:]
    /// The newest earlier configurations of each node.
    private var past: [NodeID: [Past]] = [:]

    mutating func sent(_ heartbeat: HeartbeatRequest, now: Int64) {
        let leader = heartbeat.leader
        if let newest = rounds[leader]?.last, (newest.term, newest.number) >= (heartbeat.term, heartbeat.round) {
            return
        }
        rounds[leader, default: []].append(Round(term: heartbeat.term, number: heartbeat.round, began: now))
        // Rounds overlap if the voters are far away, and an answer may be seconds late.
        if rounds[leader]!.count > 1024 { rounds[leader]!.removeFirst(512) }
    }

    mutating func sent(_ request: ReadIndexRequest, now: Int64) {
        guard questions[request.id] == nil else { return }
        if questions.count >= 4096 { questions = questions.filter { now - $0.value.askedAt < 30_000_000_000 } }
        questions[request.id] = Question(asker: request.asker, askedAt: now, mayUseLease: request.mayUseLease)
    }

    mutating func answers(_ reply: ReadIndexReply, of leader: NodeID) {
        guard reply.index != nil, let question = questions[reply.id], !question.mayUseLease else { return }
        granted[leader, default: []].append(question)
    }

    mutating func answers(_ reply: HeartbeatReply, _ peer: NodeID, to leader: NodeID) {
        guard !reply.isRejected,
            let round = rounds[leader]?.last(where: { $0.term == reply.term && $0.number == reply.round })
        else { return }
        answered[leader, default: [:]][peer] = max(answered[leader]?[peer] ?? 0, round.began)
    }

    /// Records a configuration change. Reads that a quorum of the old configuration had confirmed may still be waiting
    /// for earlier entries to be applied.
    mutating func changed(_ node: NodeID, from configuration: ClusterConfiguration, now: Int64) {
        past[node, default: []].append(
            Past(configuration: configuration, ended: now, answered: answered[node] ?? [:]))
        if past[node]!.count > 32 { past[node]!.removeFirst(16) }
    }

    /// Whether a quorum has confirmed the leader after a read arrived.
    ///
    /// - Parameters:
    ///   - time: The time when the read arrived.
    ///   - configurations: The configurations that the leader may be using. One quorum is enough.
    func isConfirmed(
        by leader: NodeID, for asker: NodeID? = nil, since time: Int64, _ configurations: [ClusterConfiguration]
    ) -> Bool {
        func isDecided(_ configuration: ClusterConfiguration, _ answered: [NodeID: Int64]) -> Bool {
            configuration.isDecided { $0 == leader || $0 == asker || answered[$0] ?? .min >= time }
        }
        return configurations.contains { isDecided($0, answered[leader] ?? [:]) }
            || past[leader]?.contains { $0.ended >= time && isDecided($0.configuration, $0.answered) } == true
    }
}
