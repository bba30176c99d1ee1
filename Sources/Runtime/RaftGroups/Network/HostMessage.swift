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
    package var byteCount: Int {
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
    /// Whether it wants to lead nothing: it is drained, starting, stopping or stalled.
    package var isDraining = false
    /// Whether its log completes no write.
    package var isStalled = false
    /// Whether one of its state machines applies nothing.
    package var hasStalledGroup = false
    /// The hosts that it cannot call.
    package var unreachable: [NodeID] = []
    /// The shortest recent round trip to each host that it can call; zero until that is measured.
    package var roundTrips: [NodeID: Duration] = [:]
    /// Nil for a ``DamagedHost``.
    package var disk: DiskState?
    /// The ``DiskState/run`` of the receiver, if that has begun on an old copy of its directory; otherwise 0.
    package var outdatedRun: UInt64 = 0
    /// The size of its ``GroupLayout``; 0 without one.
    package var groupCount = 0
    package var generation = HostGeneration()
    /// The identity of hosts that were never restored, by which a restore supersedes them. Nil until it is known, and from 0.8.0.
    ///
    /// A host that has replicas and no identity proposes the id of its directory, and every host keeps the lowest that it hears.
    /// A host that is added or replaced hears one before it gets replicas, so it changes nothing.
    package var service: UInt64?
    /// Whether an operator has told it to give up all its replicas.
    package var isRetired = false
    /// How many names of deleted groups it knows; see ``GroupRequest/listDeleted(from:)``.
    package var deletedCount = 0
    /// The newest cluster version that it can read.
    package var version = ClusterVersion.newest
    /// Nil while it starts, and without actors.
    package var memoryLevel: MemoryLevel?
    /// The version of its program. A host of 0.8.0 names it only if it has actors.
    package var serviceVersion: UInt32?
    /// The highest versions that its groups have; nil without groups, and from 0.8.0.
    package var versionsInUse: SupportedVersions?

    /// Whether it is a ``DamagedHost``, which has no directory.
    var waitsToRejoin: Bool { isStalled && disk == nil }

    package init(address: String, zone: String?) {
        self.address = address
        self.zone = zone
    }
}

/// How far a host's log has got. The others remember it, and so notice if it goes back.
package struct DiskState: Hashable, Sendable {
    package var id: UInt64
    /// Drawn at each start.
    package var run: UInt64
    /// The last record at that start, and the last durable one about a replica.
    package var openedAt, position: UInt64

    package init(id: UInt64, run: UInt64, openedAt: UInt64, position: UInt64) {
        (self.id, self.run, self.openedAt, self.position) = (id, run, openedAt, position)
    }

    /// Whether this run has begun without records that an earlier one had.
    func isBehind(_ earlier: DiskState) -> Bool {
        id == earlier.id && run != earlier.run && openedAt < earlier.position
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
    /// Like `inquire`, after a durable promise to ignore lower ballots. With a first configuration, the host also accepts that.
    case claim(ballot: UInt64, ClusterConfiguration?)
    /// Like `inquire`, after setting aside a replica whose generation is an ancestor in this ``GroupReport/lineage``.
    case supersede([UInt64])
    /// Begins a replica with this first configuration.
    case found(ClusterConfiguration)
    /// Begins an empty replica on a founder that has missed the first configuration, which no member knows any more.
    case catchUp
    /// Begins the first election.
    case campaign
    /// Begins an empty replica, unless there is one with another incarnation than this. The host remembers the move that it is
    /// for, and completes it if the caller does not.
    case join(replacing: Incarnation?, for: Move? = nil)
    /// Makes the leader take the next step of a move.
    case move(from: NodeID, to: NodeID)
    /// Makes the leader take a step for the planner, if the group still has these voters.
    case place(PlacementChange, voters: [NodeID])
    /// Asks for some names of deleted groups, from this position in the list that the host has kept since its start.
    case listDeleted(from: Int)
    /// Tells the host that an operator has retired it.
    case retire
    /// Makes the leader commit the end of the group.
    case end
    /// Ends the replica of a deleted group with this ``GroupReport/lineage``.
    case bury([UInt64])
}

/// What the planner asks of a leader.
package enum PlacementChange: Hashable, Sendable {
    /// The next step of a move. With the same host twice, that host gets a replica. From a learner to a voter, the learner
    /// is removed.
    case move(from: NodeID, to: NodeID)
    /// Removes all other voters.
    case keep([NodeID])
}

/// A move, as its target remembers it.
package struct Move: Hashable, Sendable {
    package var generation: UInt64
    package var source: NodeID
    /// The voters except the target. Empty once the target is a learner: a later removal then gives the move up.
    package var others: [NodeID]

    package init(of generation: UInt64, from source: NodeID, beside others: [NodeID]) {
        (self.generation, self.source, self.others) = (generation, source, others)
    }
}

/// A host's part in the agreement on a group's first configuration; see ``FoundingRules``.
package struct Claim: Hashable, Sendable {
    package var promised: UInt64 = 0
    /// The ballot with which it has accepted `founding`.
    package var accepted: UInt64 = 0
    package var founding: ClusterConfiguration?

    package init() {}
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
    /// Of a tombstone: the ``lineage`` of the group that was deleted, or that continues elsewhere. Those of 0.3.0 have none.
    package var ended: [UInt64] = []
    package var claim = Claim()
    /// The incarnations that the replica has met.
    package var met: [Incarnation] = []
    package var last = LogID.zero
    /// Why the replica has stopped; nil if it runs.
    package var stopReason: String?
    /// Whether it has stopped because its files are damaged, or are an old copy.
    package var isDamaged = false
    /// The last entry that it had before it lost records; nil if it has lost none. ``last`` is before the first of them.
    package var endBeforeDamage: LogID?
    /// Whether its state differs from that of most members.
    package var isOutvoted = false
    /// Of a leader: the members that answer, but do not catch up.
    package var stalled: [NodeID] = []
    /// Of a leader: changes as long as a snapshot gets on towards a learner.
    package var progress: UInt64 = 0
    /// Whether another host has told this one that a group of this name was deleted.
    package var wasDeleted = false
    /// The answer to ``GroupRequest/listDeleted(from:)``.
    package var deletedNames: [String] = []
    /// Whether the replica has yet to start, and so cannot say what it holds.
    package var isStarting = false
    /// Whether the host is asking the others about a recovery of its own.
    package var isRecovering = false
    /// Whether the move that was asked for is complete.
    package var isDone = false

    package init(_ knowledge: Knowledge, _ incarnation: Incarnation) {
        self.knowledge = knowledge
        self.incarnation = incarnation
    }

    /// The generation, and then those from which it was recovered; empty if it is not known.
    var lineage: [UInt64] { generation.map { [$0] + (configuration?.ancestors ?? []) } ?? ended }

    var knowsName: Bool { knowledge != .unknown || claim.founding != nil }

    /// Whether there is a replica that may hold anything.
    var hasData: Bool { knowledge == .replica && (generation != nil || last != .zero || isStarting) }

    /// Whether this replica's group was recovered without the other replica. Founding a group with the same name is not that.
    func supersedes(_ host: NodeID, _ replica: Incarnation, of generation: UInt64?) -> Bool {
        guard let own = self.generation, let generation, own != generation else { return false }
        guard let configuration, configuration.followsRecovery(at: last) else { return false }
        // 0.3.0 has recorded only the old members.
        return configuration.ancestors.contains(generation)
            || configuration.removed.contains(.init(id: host, incarnation: replica))
    }
}
