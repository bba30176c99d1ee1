package import Raft

/// A message between two hosts. The host that has dialled opens links and asks; the other one answers.
///
/// A link is what a connection is between single nodes: it belongs to one group, and begins with a hello each way.
package enum HostMessage: Sendable {
    indirect case beat(HostBeat)
    indirect case open(link: UInt64, Hello)
    indirect case opened(link: UInt64, Hello)
    case request(link: UInt64, PeerRequest)
    case reply(link: UInt64, PeerReply)
    indirect case close(link: UInt64, LinkEnd)
    /// So many bytes of bulk requests have arrived.
    case credit(Int)
    indirect case ask(id: UInt64, group: String, GroupRequest)
    indirect case answer(id: UInt64, Result<GroupReport, RaftError>)

    /// Roughly the size on the wire.
    var byteCount: Int {
        switch self {
        case .request(_, .append(let append)): 96 + append.byteCount
        case .request(_, .snapshot(let piece)): 1024 + piece.bytes.count
        case .request(_, .forward(let write)): 96 + write.payload.count
        case .reply(_, .forward(let reply)): 96 + ((try? reply.result.get())?.count ?? 256)
        case .request, .reply, .credit: 96
        case .beat, .open, .opened, .close, .ask, .answer: 512
        }
    }
}

/// What a host says about itself once per heartbeat interval, for all its groups.
package struct HostBeat: Hashable, Sendable {
    package var address: String
    package var zone: String?
    package var leaderCount = 0
    /// Whether it wants to lead nothing: it is drained, starting or stopping.
    package var isDraining = false

    package init(address: String, zone: String?) {
        self.address = address
        self.zone = zone
    }
}

/// Why a link was refused or has ended.
package struct LinkEnd: Hashable, Sendable {
    package enum Kind: UInt8, Sendable {
        case ordinary
        /// The caller was removed from the group.
        case removed
        case groupDeleted
        /// The group was recovered without the caller's replica.
        case superseded
    }
    package var kind: Kind
    package var reason: String

    package init(_ reason: String, _ kind: Kind = .ordinary) {
        self.reason = reason
        self.kind = kind
    }
}

/// What one host asks of another about a group. Each can be repeated.
package enum GroupRequest: Hashable, Sendable {
    case inquire
    /// Like `inquire`, but only the leader answers, once a quorum has confirmed it and its configuration is committed.
    case confirm
    /// Begins a replica with this first configuration.
    case found(ClusterConfiguration)
    /// Begins an empty replica on a founder that has missed the first configuration, which no member knows any more.
    case catchUp
    /// Begins the first election.
    case campaign
    /// Begins an empty replica, unless there is one with another incarnation than this.
    case join(replacing: Incarnation?)
    /// Makes the leader take the next step of a move.
    case move(from: NodeID, to: NodeID)
    /// Makes the leader commit the end of the group.
    case end
    /// Removes the replica of a group that has ended.
    case bury
}

/// What a host knows of a group.
package struct GroupReport: Hashable, Sendable {
    package enum Knowledge: UInt8, Sendable { case unknown, replica, left, deleted }

    package var knowledge: Knowledge
    /// That of the replica; for an unknown group, the one with which this host would found it.
    package var incarnation: Incarnation
    package var founding: ClusterConfiguration?
    package var configuration: ClusterConfiguration?
    package var leader: NodeID?
    /// See ``Hello/bootstrap``.
    package var generation: UInt64?
    package var last = LogID.zero
    /// Why the replica has stopped; nil if it runs.
    package var stopReason: String?
    /// Whether the replica has yet to start, and so cannot say what it holds.
    package var isStarting = false
    /// Whether the move that was asked for is complete.
    package var isDone = false

    package init(_ knowledge: Knowledge, _ incarnation: Incarnation) {
        self.knowledge = knowledge
        self.incarnation = incarnation
    }

    /// Whether this replica's group was recovered without the other replica. Founding a group with the same name is not that.
    func supersedes(_ host: NodeID, _ replica: Incarnation, of generation: UInt64?) -> Bool {
        guard let own = self.generation, let generation, own != generation else { return false }
        return configuration?.removed.contains(.init(id: host, incarnation: replica)) == true
    }
}
