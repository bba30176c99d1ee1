package import Raft

/// A message in transit, with the properties that filters and counters use.
package struct Traffic {
    /// The kind of a message.
    package enum Kind: String, CaseIterable {
        case preVotes = "pre-votes"
        case preVoteReplies = "pre-vote replies"
        case votes
        case voteReplies = "vote replies"
        case appends
        case appendReplies = "append replies"
        case heartbeats
        case heartbeatReplies = "heartbeat replies"
        case timeoutNows = "timeout-nows"
        case snapshots
        case snapshotReplies = "snapshot replies"
        /// What a member sends to a neighbour for a distant leader.
        case relayedAppends = "relayed appends"
        case relayedSnapshots = "relayed snapshots"
        case readIndexes = "read-index questions"
        case readIndexReplies = "read-index replies"
        case forwards = "forwarded writes"
        case forwardReplies = "replies to forwarded writes"
    }

    package let from: NodeID
    package let to: NodeID
    package let kind: Kind

    init(_ request: PeerRequest, to: NodeID) {
        from = request.sender
        self.to = to
        kind =
            switch request {
            case .vote(let vote): vote.phase == .preVote ? .preVotes : .votes
            case .append(let append): append.relay == nil ? .appends : .relayedAppends
            case .heartbeat: .heartbeats
            case .timeoutNow: .timeoutNows
            case .snapshot(let snapshot): snapshot.relay == nil ? .snapshots : .relayedSnapshots
            case .readIndex: .readIndexes
            case .forward: .forwards
            }
    }

    init(_ reply: PeerReply, from: NodeID, to: NodeID) {
        self.from = from
        self.to = to
        kind =
            switch reply {
            case .vote(let vote): vote.phase == .preVote ? .preVoteReplies : .voteReplies
            case .append: .appendReplies
            case .heartbeat: .heartbeatReplies
            case .snapshot: .snapshotReplies
            case .readIndex: .readIndexReplies
            case .forward: .forwardReplies
            }
    }
}

extension PeerRequest {
    /// The size of the data that this request carries, without everything else in it.
    var contentBytes: Int {
        switch self {
        case .append(let request): request.byteCount
        case .snapshot(let request): request.bytes.count
        case .forward(let request): request.payload.count
        case .vote, .heartbeat, .timeoutNow, .readIndex: 0
        }
    }
}
