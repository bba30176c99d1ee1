/// The memory that all nodes of one host may fill with entries.
package final class MemoryBudget: @unchecked Sendable {
    // @unchecked: the nodes of a host share one loop, and only that uses it.

    /// Each node may take half of what the others leave free, so there is room for one more however many are busy.
    fileprivate struct Account {
        let limit: Int
        var used = 0

        /// Returns the most that the node may hold from now on.
        mutating func change(_ held: inout Int, to bytes: Int) -> Int {
            used += bytes - held
            held = bytes
            return max(limit - used + held, 0) / 2
        }
    }

    fileprivate var tails: Account
    fileprivate var uncommitted: Account

    package init(byteCount: Int) {
        tails = Account(limit: byteCount / 4)
        uncommitted = Account(limit: byteCount - byteCount / 4)
    }

    package var usedByteCount: Int { tails.used + uncommitted.used }
}

/// What a host has found out about the others, for all its nodes.
package final class HostConditions: @unchecked Sendable {
    // @unchecked: the nodes of a host share one loop, and only that uses it.

    /// The hosts to which no group should hand its leadership, whatever it prefers: they are drained, or in trouble.
    package var avoided: Set<NodeID> = []
    /// See ``HostTimers/percentage``.
    package var timeoutPercentage = 100
    /// The newest cluster version that each other host is known to read.
    package var versions: [NodeID: ClusterVersion] = [:]
    /// The version of the service of actors that each other host is known to run. Empty without such a service.
    package var serviceVersions: [NodeID: UInt32] = [:]
    /// The shortest round trip of the last minutes to each host that can be reached; zero while too few are measured.
    package var roundTrips: [NodeID: Duration] = [:]
    /// The hosts that each other host cannot call, as of its last beat.
    package var unreachableHosts: [NodeID: [NodeID]] = [:]
    /// Whether this host was restored, and waits for the others of its restore. No group may elect a leader until then.
    package var awaitsRestoredHosts = false

    /// The highest versions that the groups of this host have; nil without groups.
    package fileprivate(set) var versionsInUse: SupportedVersions?

    package init() {}
}

/// The messages for which a node is not woken, because it would only take note of them. It gets them in its next step. A single
/// node leaves out only a leader's writes.
struct Unawaited: Equatable {
    /// That its own writes are durable.
    var writes = false
    /// That a peer has accepted entries.
    var acknowledgements = false
    /// The same, but only with a ``NoticeWaiver``.
    var waivers = false

    func contains(_ reply: PeerReply) -> Bool {
        guard case .append(let append) = reply, case .accepted = append.outcome else { return false }
        return acknowledgements || (waivers && append.waivesNotice)
    }
}

/// Where a node on a host stands in the election of its group. The host limits how many take place at once.
package enum Candidacy: Equatable, Sendable {
    /// Its election timer has expired, and it waits for its turn.
    case waiting
    /// The same, and a caller or another voter needs it to campaign.
    case needed
    /// It campaigns, or has won and not committed an entry yet.
    case running
}

/// What differs for a node that is one of many groups on a host.
package final class HostShare: @unchecked Sendable {
    // @unchecked: only the node's loop uses what changes.

    /// Whether an idle leader ends its heartbeats. The transport must then report each silent host, and the end of each link
    /// on which a leader has said so, with ``PeerReceiver/connectionBroke(from:)``.
    let rests: Bool
    /// Replaces ``WriteStreak/noticeDelay``. Each of many groups is written to rarely, and would send a heartbeat per write.
    let noticeDelay: Duration
    private let budget: MemoryBudget
    private let conditions: HostConditions
    private var tailBytes = 0
    private var uncommittedBytes = 0
    /// The ``MembershipHistory/changeCount`` whose versions the host knows.
    private var notedChangeCount = 0
    /// As of the last step. Log and transport must report on the node's loop, and never during a step.
    var unawaited = Unawaited()

    /// Whether the node may begin a round of an election now. Otherwise it waits for ``RaftNode/campaignFirst()``.
    package var mayCampaign: (ClusterConfiguration) -> Bool = { _ in true }
    /// As of the last step. Set it to `running` when the node gets its turn.
    package var candidacy: Candidacy?
    package var onCandidacy: (Candidacy?) -> Void = { _ in }

    package init(
        _ budget: MemoryBudget, rests: Bool, noticeDelay: Duration, conditions: HostConditions = HostConditions()
    ) {
        self.conditions = conditions
        self.budget = budget
        self.rests = rests
        self.noticeDelay = noticeDelay
    }

    /// What all other hosts are known to read. Hosts outside a group read its configuration too: in answers, in backups and
    /// after a move.
    var clusterVersion: ClusterVersion { conditions.versions.values.min() ?? .newest }

    /// A host that may be unable to read this version.
    func host(below version: ClusterVersion) -> NodeID? { conditions.versions.filter { $0.value < version }.keys.min() }

    /// A group of actors must not rise above this version, because its messages and replies reach all hosts.
    func serviceVersion(outside group: ClusterConfiguration) -> UInt32 {
        conditions.serviceVersions.reduce(.max) { group.contains($1.key) ? $0 : min($0, $1.value) }
    }

    var awaitsRestoredHosts: Bool { conditions.awaitsRestoredHosts }

    func avoids(_ host: NodeID) -> Bool { conditions.avoided.contains(host) }

    func unreachableHosts(from host: NodeID) -> [NodeID]? { conditions.unreachableHosts[host] }

    /// A host measures far more round trips than one of its groups, which may never have seen a quiet moment.
    func isNear(_ host: NodeID) -> Bool {
        guard let roundTrip = conditions.roundTrips[host] else { return false }
        return roundTrip > .zero && roundTrip < RoundTrip.farAway
    }

    func lengthening(_ timing: ClusterTiming) -> ClusterTiming {
        timing.lengthened(toPercentage: conditions.timeoutPercentage)
    }

    /// Counts what a node holds after a step, and tells it what it may hold.
    func settle(_ state: inout NodeState, as role: NodeRole, uncommitted: Int) {
        state.timeoutPercentage = conditions.timeoutPercentage
        if notedChangeCount != state.membership.changeCount { noteVersions(state) }
        if candidacy != nil || state.awaitedTurn != nil || role == .candidate { noteCandidacy(state, role) }
        state.allowedUncommittedBytes = budget.uncommitted.change(&uncommittedBytes, to: uncommitted)
        let allowed = budget.tails.change(&tailBytes, to: state.log.footprint)
        state.shrinkTail(to: state.isResting ? 0 : allowed)
        _ = budget.tails.change(&tailBytes, to: state.log.footprint)
    }

    private func noteVersions(_ state: borrowing NodeState) {
        notedChangeCount = state.membership.changeCount
        guard let policy = state.membership.current?.policy else { return }
        let known = conditions.versionsInUse ?? SupportedVersions()
        conditions.versionsInUse = SupportedVersions(
            cluster: max(known.cluster, policy.version), application: max(known.application, policy.applicationVersion))
    }

    private func noteCandidacy(_ state: borrowing NodeState, _ role: NodeRole) {
        let isOpening = role == .leader && state.log.term(at: state.commitIndex) != state.currentTerm
        let current = role == .candidate || isOpening ? .running : state.awaitedTurn
        guard current != candidacy else { return }
        candidacy = current
        onCandidacy(current)
    }

    /// Gives everything back, once the node has ended.
    package func release() {
        _ = budget.tails.change(&tailBytes, to: 0)
        _ = budget.uncommitted.change(&uncommittedBytes, to: 0)
    }
}
