/// The parts of a node that other threads can use: its mailbox, its handshake with peers, and its status.
final class NodeHandle: PeerReceiver, Sendable {
    private struct Published: Sendable {
        var hello: Hello
        var configuration: ClusterConfiguration?
        /// The leader of the node's term, even if it is no longer a member.
        var leader: NodeID?
        var lastLeaderContact: Instant?
        var status: NodeStatus {
            didSet { version += 1 }
        }
        /// How often the status has changed.
        var version: UInt64 = 0
        /// Whether a watcher needs the status after each step.
        var isWatched = false
        var hasEnded = false

        /// The usual case of ``NodeHandle/admit(_:)``, without copies: the peer is bound by a lasting configuration.
        @inline(__always)
        func isBound(_ peer: Hello) -> Bool {
            peer.node != hello.node && peer.cluster == hello.cluster
                && (peer.bootstrap == nil || peer.bootstrap == hello.bootstrap)
                && (peer.history == nil || peer.history?.id == hello.history?.id)
                && min(status.commitIndex, status.durableIndex) >= hello.configuration.index
                && configuration?.incarnation(of: peer.node) == peer.incarnation
        }
    }

    /// How many requests of peers the mailbox accepts beyond its limit, so that callers cannot keep peers out.
    private static let peerHeadroom = 4096

    let mailbox: MessageQueue<Message>
    private let published: Locked<Published>

    private let peers: any PeerMemory
    private let forwards: ForwardReceiver?
    private let gate: ServingGate?
    /// Nil on a host, which decides that for all its replicas.
    private let joinsDrill: Bool?
    private let ownElectionTimeout: Duration
    let watchers = Watchers()
    /// Called with the id of a member that runs a successor of this cluster.
    let successors = LockedFunction<NodeID>()

    /// - Parameter forwards: Handles writes that other members forward; nil if nothing does.
    init(
        settings: Configuration, mailbox: MessageQueue<Message>, peers: any PeerMemory,
        forwards: ForwardReceiver? = nil,
        gate: ServingGate? = nil
    ) {
        self.gate = gate
        self.mailbox = mailbox
        self.forwards = forwards
        joinsDrill = settings.environment.share == nil ? settings.joinsDrill : nil
        self.peers = peers
        ownElectionTimeout = settings.electionTimeout.lowerBound
        var hello = Hello(
            cluster: settings.cluster, node: settings.id, incarnation: Incarnation(rawValue: 0), bootstrap: nil,
            configuration: .zero)
        hello.versions = settings.versions
        hello.isWitness = settings.environment.isWitness
        hello.isRejoining = settings.environment.isRejoining
        published = Locked(
            Published(hello: hello, status: NodeStatus(notStarted: settings.id, cluster: settings.cluster)))
    }

    var hello: Hello { published.withLock { $0.hello } }
    var status: NodeStatus { published.withLock { $0.status } }

    /// Reads the status without copying it. `look` must not call this node.
    @inline(__always)
    func withStatus<Result>(_ look: (NodeStatus) -> Result) -> Result {
        published.withLock { look($0.status) }
    }

    /// Reads the status without copying it, if it has changed since `version`. Otherwise returns false.
    @inline(__always)
    func withStatus(after version: inout UInt64, _ look: (NodeStatus) -> Void) -> Bool {
        published.withLock { published in
            guard published.version != version else { return false }
            version = published.version
            look(published.status)
            return true
        }
    }

    func address(of id: NodeID) -> String? { published.withLock { $0.configuration?.address(of: id) } }

    /// The timers in force.
    func timing(_ settings: borrowing Configuration) -> ClusterTiming {
        let timing = settings.timing(recorded: published.withLock { $0.configuration?.policy.timing })
        return settings.environment.share?.lengthening(timing) ?? timing
    }

    /// Publishes the configuration that a step has decided on, before the effects of that step are performed.
    func announce(_ configuration: ClusterConfiguration?, _ id: LogID) {
        published.withLock { published in
            guard published.hello.configuration != id else { return }
            published.hello.configuration = id
            published.configuration = configuration
            published.status.configuration = configuration
            published.status.configurationID = id
        }
    }

    /// Whether votes and acknowledgements of this incarnation count: no other incarnation is bound to the id.
    func isCounted(_ id: NodeID, _ incarnation: Incarnation) -> Bool {
        let configuration = published.withLock { $0.configuration }
        guard let member = configuration?.member(id) else { return false }
        guard member.incarnation == nil else { return member.incarnation == incarnation }
        return peers.incarnation(of: id).map { $0 == incarnation } ?? true
    }

    /// Whether the log of this incarnation began with a leader's entries.
    func joinedExistingCluster(_ incarnation: Incarnation) -> Bool { peers.incarnation(of: hello.node) == incarnation }

    /// The id of the cluster's history, if it was recorded here. It is stored under node id 0, which no node has.
    var keptHistoryID: UInt64? { peers.incarnation(of: 0)?.rawValue }

    /// Records the id of the cluster's history on disk.
    ///
    /// - Throws: The error of the peer memory if it cannot be written.
    func keepHistoryID(_ id: UInt64) throws { try peers.remember(Incarnation(rawValue: id), of: 0) }

    /// The commit index at which a leader has contradicted this log; nil if none has.
    func keptContradiction(of log: RecoveredLog) -> LogIndex? {
        log.index(in: peers.incarnation(of: .contradictionKey))
    }

    /// The commit index that a host has recorded for this log; nil if there is none.
    func keptCommit(of log: RecoveredLog) -> LogIndex? { log.index(in: peers.incarnation(of: .commitKey)) }

    /// - Throws: The error of the peer memory if it cannot be written.
    func keepContradiction(at index: LogIndex) throws {
        try peers.remember(Incarnation(rawValue: index.rawValue), of: .contradictionKey)
    }

    /// Records on disk that this incarnation's log begins with a leader's entries. It is stored under the node's own
    /// id.
    func rememberJoining() throws(RaftError) {
        let own = hello
        do { try peers.remember(own.incarnation, of: own.node) } catch {
            throw RaftError(.storage, "cannot record on disk that this node has joined its cluster: \(error)")
        }
    }

    func hasBeenWitness(_ incarnation: Incarnation) -> Bool { peers.incarnation(of: .witnessKey) == incarnation }

    func rememberWitness() throws(RaftError) {
        do { try peers.remember(hello.incarnation, of: .witnessKey) } catch {
            throw RaftError(.storage, "cannot record on disk that this node is a witness: \(error)")
        }
    }

    /// See ``ZoneSetting``.
    var rememberedZone: UInt64? { peers.incarnation(of: .zoneKey)?.rawValue }

    func rememberZone(_ fingerprint: UInt64) throws {
        try peers.remember(Incarnation(rawValue: fingerprint), of: .zoneKey)
    }

    // MARK: Watching

    /// Reports the current status to `watcher`, and then each change, until the watcher or the node ends.
    func watch(_ watcher: Watcher) {
        watchers.add(watcher) {
            published.withLock { published in
                if watcher.needsEachStep { published.isWatched = true }
                return (published.status, published.hasEnded)
            }
        }
    }

    /// Reports a change to the watchers. Called on the node's loop.
    private func notifyWatchers() {
        watchers.notify {
            published.withLock { ($0.status, $0.hasEnded) }
        } whenEmpty: {
            published.withLock { $0.isWatched = false }
        }
    }

    /// Reports an event to the watchers that is not part of the status.
    func notify(_ event: NodeEvent) { watchers.notify(event) { published.withLock { $0.status } } }

    // MARK: Publishing

    func publish(
        _ status: NodeStatus, configurationID: LogID, clusterGenerationID: UInt64?, history: ClusterHistory? = nil
    ) {
        published.withLock { published in
            published.status = status
            published.hello.incarnation = status.incarnation
            published.hello.configuration = configurationID
            published.hello.bootstrap = clusterGenerationID
            published.hello.history = history
            published.configuration = status.configuration
        }
        notifyWatchers()
    }

    /// Updates the status with the report of the current role. Returns that report, and the configuration if it has
    /// changed.
    func update(_ report: (inout NodeStatus) -> RoleReport) -> (report: RoleReport, members: ClusterConfiguration?) {
        let (roleReport, members, isWatched) = published.withLock { published in
            let roleReport = report(&published.status)
            let isNew = published.hello.configuration != roleReport.configurationID
            published.hello.configuration = roleReport.configurationID
            published.hello.bootstrap = roleReport.clusterGenerationID
            published.hello.history = roleReport.history
            published.leader = roleReport.leader
            published.lastLeaderContact = roleReport.lastLeaderContact
            if isNew { published.configuration = published.status.configuration }
            return (roleReport, isNew ? published.configuration : nil, published.isWatched)
        }
        if isWatched { notifyWatchers() }
        return (roleReport, members)
    }

    func publishStop(_ reason: RaftError?) {
        published.withLock { published in
            published.hasEnded = true
            published.status.role = .stopped
            published.status.leader = nil
            published.status.isResting = false
            published.status.endLeadership()
            if published.status.stopReason == nil { published.status.stopReason = reason }
        }
        notifyWatchers()
    }

    /// Decides whether a peer may connect. The transport has already checked its certificate. Here its membership
    /// counts, by the newer of the two configurations.
    func admit(_ hello: Hello) -> Admission {
        guard hello.versions.cluster >= .lowest else {
            return .refused("node \(hello.node) \(SupportedVersions.refusalOfEarlierRelease)")
        }
        if published.withLock({ $0.isBound(hello) }) { return .accepted }
        let (mine, configuration, commitIndex, durableIndex, leader) = published.withLock {
            ($0.hello, $0.configuration, $0.status.commitIndex, $0.status.durableIndex, $0.leader)
        }
        guard hello.cluster == mine.cluster else {
            return .refused("this node belongs to cluster \(mine.cluster), not \(hello.cluster)")
        }
        guard hello.node != mine.node else {
            return .refused("this node has id \(mine.node), too; each node needs its own id")
        }
        if let theirs = hello.bootstrap, mine.bootstrap == nil, let joinsDrill, Succession.isDrill(theirs) != joinsDrill
        {
            return .refused(
                joinsDrill
                    ? "node \(hello.node) belongs to no drill, and the empty node \(mine.node) has --join-drill (joinsDrill)"
                    : "node \(hello.node) belongs to a drill, which the empty node \(mine.node) joins only with --join-drill (joinsDrill)"
            )
        }
        if let theirs = hello.bootstrap, let ours = mine.bootstrap, theirs != ours {
            return .refused(
                "node \(hello.node) belongs to another cluster of the name \(mine.cluster): one of the two was bootstrapped with other members, restored from another snapshot, or recovered; to join this one, a node needs an empty data directory. `raft status` shows their generations. To replace both, restore every member with --supersede"
            )
        }
        if let theirs = hello.history, let ours = mine.history, theirs.isCommitted, ours.isCommitted,
            theirs.id != ours.id
        {
            return Self.otherHistory(hello, than: ours)
        }
        if let configuration, Self.hasOutgrown(hello, mine, configuration) {
            _ = mailbox.offer(.peer(.outgrown(knownBy: hello.node)), headroom: Self.peerHeadroom)
            return .refused(
                "node \(mine.node) has lost its data, and has begun alone again; remove the member, and add it again with an empty data directory"
            )
        }
        if let configuration, !configuration.contains(hello.node), mine.configuration >= hello.configuration {
            if configuration.isRemoved(hello.node, hello.incarnation) {
                // A removed leader continues to lead until the others have its entries, and then lets another member
                // campaign.
                guard commitIndex < mine.configuration.index || leader == hello.node else {
                    return .removed("node \(hello.node) was removed from the cluster")
                }
                // The removal is not committed yet and may be undone. A leader that is removing itself leads until it
                // is committed, and may need new connections for that (dissertation §4.2.2). Accept only the
                // incarnation that was the member.
                let member = configuration.removed.last { $0.id == hello.node }?.incarnation
                if let known = member ?? peers.incarnation(of: hello.node), known != hello.incarnation {
                    return Self.otherIncarnation(hello, than: known)
                }
                return .accepted
            }
            return .refused(
                "node \(hello.node) is not a member in configuration \(mine.configuration): \(configuration.members.map(\.id))"
            )
        }
        guard let configuration, let member = configuration.member(hello.node) else {
            return refusal(ofStranger: hello) ?? .accepted
        }
        if hello.isRejoining, member.incarnation != hello.incarnation,
            member.incarnation != nil || configuration.isVoter(hello.node)
        {
            _ = mailbox.offer(.peer(.rejoining(hello.node, hello.incarnation)), headroom: Self.peerHeadroom)
            guard hello.configuration > mine.configuration else {
                return .refused("node \(hello.node) has set its data aside, and its old incarnation is not removed yet")
            }
        }
        // Members that were bootstrapped a second time also have newer configurations, but those belong to another
        // history.
        let isOfThisHistory =
            mine.history?.isCommitted != true || hello.history.map { $0.id == mine.history?.id } ?? true
        return recognise(
            hello, as: member, in: configuration, isLasting: min(commitIndex, durableIndex) >= mine.configuration.index,
            isNewer: hello.configuration > mine.configuration && isOfThisHistory)
    }

    /// Whether a peer proves that this node, which has never had a second member, is an old copy or was bootstrapped again. A
    /// history id needs a second member, and only this node could have added that.
    ///
    /// A repeated restore looks the same, but is meant to win.
    private static func hasOutgrown(_ peer: Hello, _ own: Hello, _ configuration: ClusterConfiguration) -> Bool {
        guard own.history == nil, peer.history?.isCommitted == true, peer.bootstrap != nil else { return false }
        return peer.bootstrap == own.bootstrap && configuration.members.map(\.id) == [own.node]
            && !configuration.followsRecovery(at: own.configuration)
    }

    /// Refuses a node that claims to be a member of a newer configuration, as long as this member has a leader.
    ///
    /// A member that is behind must hear a leader or a candidate that it does not know yet (dissertation §4.1). Waiting
    /// only delays that: its leader either sends the newer configuration, or loses its quorum and falls silent. A leader
    /// that rests does neither.
    private func refusal(ofStranger hello: Hello) -> Admission? {
        let now = mailbox.loop.now
        return published.withLock { own in
            guard let leader = own.leader, leader != hello.node, !own.status.isResting,
                let configuration = own.configuration
            else { return nil }
            if leader != own.hello.node {
                let timeout = configuration.policy.timing?.electionTimeout.lowerBound ?? ownElectionTimeout
                guard configuration.contains(own.hello.node), let contact = own.lastLeaderContact,
                    now - contact < timeout
                else { return nil }
            }
            return .refused(
                "node \(hello.node) is not a member in configuration \(own.hello.configuration), the newest from the leader, node \(leader); if it was just added, this ends by itself"
            )
        }
    }

    private static func otherHistory(_ hello: Hello, than ours: ClusterHistory) -> Admission {
        func hex(_ id: UInt64?) -> String { id.map { String($0, radix: 16) } ?? "none" }
        let difference = "(\(hex(hello.history?.id)), here \(hex(ours.id)))"
        guard !IndexGap.isBefore(hello.configuration.index) else {
            return .refused(
                "the data of node \(hello.node) is of another history of cluster \(hello.cluster) \(difference): one backup was restored twice with the same options, and each history may have acknowledged writes that the other lacks. To begin at the backup, stop all members and restore each with --supersede. To keep one history, use `raft recover` on one of its members"
            )
        }
        return .refused(
            "the data of node \(hello.node) is of another history of cluster \(hello.cluster) \(difference): some members were bootstrapped a second time with the same list, and each history has acknowledged writes that the other lacks. Keep one of the two: remove each node of the other one and add it again with an empty data directory. To keep a history that has lost its majority, stop all nodes and use `raft recover` on the data of one of its members"
        )
    }

    /// Decides whether the incarnation in `hello` may act as this member.
    ///
    /// A member that comes back with another incarnation is a different node: the first one may have voted, and may
    /// have acknowledged entries that the new one lacks. The configuration says which incarnation is the member. Until
    /// it does, the first incarnation of a voter that this node has met is the member.
    ///
    /// A peer with a newer configuration counts as a stranger. It got that configuration from a leader that knows
    /// its incarnation. The old incarnation may have been removed, and the new one added and elected. Nothing that the
    /// peer says counts until this node has that configuration, too.
    ///
    /// - Parameters:
    ///   - isLasting: Whether the configuration is committed and durable here. Until then a crash or another leader can
    ///     undo it, so a binding in it does not replace the record of the incarnation that this node has met.
    ///   - isNewer: Whether the peer has a newer configuration of the same history.
    private func recognise(
        _ hello: Hello, as member: ClusterConfiguration.Member, in configuration: ClusterConfiguration, isLasting: Bool,
        isNewer: Bool
    ) -> Admission {
        if let bound = member.incarnation {
            guard bound == hello.incarnation || isNewer else { return Self.otherIncarnation(hello, than: bound) }
            guard bound == hello.incarnation else { return refusal(ofStranger: hello) ?? .accepted }
            guard !isLasting, configuration.isVoter(hello.node),
                peers.incarnation(of: hello.node) == nil
            else { return .accepted }
            return remember(hello)
        }
        let earlier = ClusterConfiguration.Removed(id: hello.node, incarnation: hello.incarnation)
        guard !configuration.removed.contains(earlier) else {
            return .refused(
                "node \(hello.node) uses the data of a removed member, incarnation \(hello.incarnation); start it with an empty data directory"
            )
        }
        // Nothing that a learner says counts before a leader binds its incarnation.
        guard configuration.isVoter(hello.node) else { return .accepted }
        guard let known = peers.incarnation(of: hello.node) else {
            // A first election needs this node, so a stranger that has had one is of an earlier restore with the same options. It
            // refuses this node, and will be restored in its turn.
            let isEarlier = hello.history != nil && configuration.generation().isPending
            return isEarlier && configuration.historyID == nil ? .accepted : remember(hello)
        }
        guard known == hello.incarnation || isNewer else { return Self.otherIncarnation(hello, than: known) }
        return .accepted
    }

    private func remember(_ hello: Hello) -> Admission {
        do { try peers.remember(hello.incarnation, of: hello.node) } catch {
            return .refused("cannot record the incarnation of node \(hello.node) on disk: \(error)")
        }
        return .accepted
    }

    private static func otherIncarnation(_ hello: Hello, than known: Incarnation) -> Admission {
        return .refused(
            "node \(hello.node) came back without its data: it was incarnation \(known), and is \(hello.incarnation) now. A member that lost its disk must not vote again under its old id; start it on its own data directory, or remove the member and add it again"
        )
    }

    func standing(of node: NodeID) -> PeerStanding {
        published.withLock { PeerStanding(of: node, in: $0.configuration) }
    }

    func connectionBroke(from peer: NodeID) {
        _ = mailbox.offer(.peer(.connectionBroke(from: peer)), headroom: Self.peerHeadroom)
    }

    func receive(_ request: PeerRequest, reply: any ReplyPath) {
        if case .forward(let write) = request {
            forwards?.receive(write, from: standing(of: write.sender), reply: reply)
            return
        }
        // If the mailbox is full or closed, the request is lost, which Raft tolerates. Callers reach their limit first:
        // many callers must not make peers look dead.
        _ = mailbox.offer(.peer(.request(request, reply: reply)), headroom: Self.peerHeadroom)
    }
}

extension NodeHandle {
    var peerHooks: PeerHooks? {
        PeerHooks(
            standing: standing(of:), takesBack: takesBack, generation: { self.generation }, meet: meet(_:of:),
            report: { self.reportForRecovery })
    }

    var reportForRecovery: OldMember {
        let now = mailbox.loop.now
        return published.withLock { own in
            // A learner remembers its leader for ever, so only a recent contact counts.
            let timeout = own.configuration?.policy.timing?.electionTimeout.lowerBound ?? ownElectionTimeout
            let hearsLeader = own.leader != nil && own.lastLeaderContact.map { now - $0 < timeout } == true
            return OldMember(own.status, own.hello, hearsLeader: hearsLeader, isOutvoted: gate?.isOutvoted == true)
        }
    }

    func takesBack(_ peer: NodeID, token: UInt64) -> Bool {
        _ = mailbox.offer(.peer(.rejoinQuestion(peer, token: token)), headroom: Self.peerHeadroom)
        return published.withLock { $0.status.takenBack.contains(token) }
    }

    var generation: ClusterGeneration {
        let (own, configuration) = published.withLock { ($0.hello, $0.configuration) }
        let id = own.bootstrap ?? 0
        guard let configuration else { return ClusterGeneration(id: id) }
        let isCommitted = own.history?.isCommitted == true && own.history?.id == configuration.historyID
        return configuration.generation(id: id, isHistoryCommitted: isCommitted)
    }

    /// Only a member with data counts. Witnesses and removed members are trusted less, and no recovery begins with them.
    /// A node that was restored alone has forgotten the other members, so it believes a stranger.
    func meet(_ peer: NodeID, of other: ClusterGeneration) {
        let isTrusted = published.withLock { own in
            guard !own.hasEnded, let configuration = own.configuration else { return false }
            if let member = configuration.member(peer) { return !member.isWitness }
            return configuration.members.count == 1 && configuration.followsRecovery(at: own.hello.configuration)
                && !configuration.removed.contains { $0.id == peer }
        }
        if isTrusted, other.supersedes(generation) { successors(peer) }
    }
}
