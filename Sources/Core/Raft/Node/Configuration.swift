/// The settings of one node: its identity, timing, and the limit of every queue, window and buffer.
public struct Configuration: Sendable {
    /// This node's id, 1 or more. It never changes for a data directory.
    public var id: NodeID
    /// The cluster's name, as in the certificates: 1 to 255 bytes. Peers with another name are refused.
    public var cluster: String

    /// Additional addresses of members that may have moved, each of 1 to 1,024 bytes. A member that does not answer at
    /// its address in the log is also tried at this one; it must prove its identity as usual.
    ///
    /// Use this when all members get new addresses at once and cannot tell each other: start every member with the new
    /// addresses. The elected leader then writes them into the log.
    public var addresses: [NodeID: String] = [:]

    /// How long a follower waits for a leader before it starts an election. The time is drawn at random from this range
    /// for each wait (Raft §5.2). The lower bound must be above twice ``heartbeatInterval``, and the upper bound above
    /// the lower.
    ///
    /// A value that you set wins over the timing that the cluster has recorded. Otherwise the leader derives the timing
    /// for all members from the round trips between them: see ``timingBounds``. Either way, a node lengthens its
    /// elections while their answers arrive too late.
    public var electionTimeout: ClosedRange<Duration> = .milliseconds(1000)...(.milliseconds(2000)) {
        didSet { environment.hasOwnTiming = true }
    }
    /// How often a leader sends heartbeats. A value that you set wins, as for ``electionTimeout``.
    public var heartbeatInterval: Duration = .milliseconds(100) { didSet { environment.hasOwnTiming = true } }
    /// The bounds for the minimum election timeout that the leader derives from round trips and pauses. They must lie
    /// between 20 ms and 10 min. With nil, nothing is derived.
    ///
    /// The leader records the timing in the cluster's configuration, so that it is the same on every member
    /// (``ClusterTiming``). This node never waits less than its own lower bound, whatever is recorded.
    public var timingBounds: ClosedRange<Duration>? = .milliseconds(400)...(.seconds(10))
    var derivesTiming: Bool { !environment.hasOwnTiming && timingBounds != nil }

    /// Whether this node, as leader, raises the version of the cluster (``ClusterVersion``) and of the program's
    /// commands (``applicationVersion``) by itself, once every member supports the next one. In RaftNodes,
    /// `RAFT_HOLD_CLUSTER_VERSION=1` makes the default false.
    ///
    /// Set it to false on all members before an upgrade that you may want to roll back: see
    /// `docs/operations/upgrade.md`. A new cluster begins with the newest versions all the same.
    public var raisesClusterVersion = true
    /// The newest version of your commands that this program can apply. Increase it with each release that adds a
    /// command, or a field to one. Such a command declares its version (``ReplicatedCommand/requiredVersion``), and is
    /// refused until every member can apply it. `docs/library/change-your-program.md` has the steps.
    public var applicationVersion: UInt32 = 0
    /// Whether the members compare their answers, and a `Codable` state that has no ``StateMachine/stateDigest``. A member that
    /// differs serves nothing. Turn it off if members encode different values on purpose. See `docs/reference/safeguards.md`.
    public var comparesCodableStates = true
    /// Whether a node of RaftNodes starts, with a warning, although its log leads to another state than in its last
    /// run, or its program does not fit the last one. If no voter then gives the answers of the earlier build, the leader's
    /// new state is accepted. `docs/reference/safeguards.md` describes these checks.
    public var acceptsChangedReplay = false
    var versions: SupportedVersions {
        SupportedVersions(cluster: environment.supportedVersion, application: applicationVersion)
    }

    /// The data center, rack or cloud zone of this node. The name has 1 to 64 bytes, no control or invisible
    /// characters, no space at either end, and no comment. Case and punctuation do not distinguish zones.
    ///
    /// The leader records it in the cluster's configuration, unless that has a zone for this member. If the setting changes
    /// later and contradicts the record, the member counts for no zone until one of them is corrected. See
    /// `docs/operations/data-centers.md`.
    public var zone: String?
    /// How much faster or slower than real time the clock of any member may run, in millionths: 0 to 500,000. Only
    /// ``ReadConsistency/lease`` and ``ReadConsistency/noOlderThan(_:)`` depend on it. The default is 0.1 %, or 86 s a
    /// day, which is far above the drift of a clock that NTP or PTP disciplines.
    ///
    /// A lease must outlast a heartbeat: the minimum election timeout × (1 − drift) / (1 + drift) must be above
    /// ``heartbeatInterval``.
    public var maximumClockDrift = 1000

    /// The size of the largest encoded command, up to 3.875 MiB. A larger command fails with `.tooLarge` before it is
    /// proposed.
    public var maximumCommandBytes = 1_572_864 + 65_536
    /// The most bytes of entries in one append message, up to 3.875 MiB. A single larger entry is sent alone.
    public var maximumAppendBytes = 1 << 20
    /// The most unanswered (pipelined) append messages to one peer.
    public var maximumInflightAppends = 256
    /// The most bytes of entries in unanswered append messages to one peer, up to 2 GiB. The leader sends fewer if the
    /// peer takes in less while an answer is under way. A transport must be able to queue as many for each peer.
    public var maximumInflightBytes = 16 << 20
    /// The most proposals and reads that may wait in the node's mailbox. Above it, calls fail with `.overloaded`.
    public var maximumWaitingCalls = 65_536
    /// The most forwarded writes that may wait for the leader's answer. Above it, calls fail with `.overloaded`.
    public var maximumForwardedCalls = 16_384
    /// The most bytes in forwarded writes that may wait for the leader's answer, up to 12 MiB. Above it, calls fail
    /// with `.overloaded`. A single larger write is allowed.
    public var maximumForwardedBytes = 8 << 20
    /// The most bytes of commands that wait to be committed, up to 2 GiB. Above it, proposals fail with `.overloaded`.
    public var maximumUncommittedBytes = 64 << 20
    /// Whether entries and snapshots are compressed on their way to distant members, where that saves time. Compression
    /// needs libzstd.
    ///
    /// Compressed sizes can leak data. An attacker who can both write to the cluster and observe the traffic between
    /// data centers could learn about the values that others write at the same moment. Turn it off if that matters: see
    /// `docs/operations/threat-model.md`.
    public var compressesForDistantMembers = true
    /// Whether a node or host without data joins a drill, and no other cluster. Otherwise it never joins a drill. Never
    /// set it in production. See `docs/operations/disaster.md`.
    public var joinsDrill = false
    /// Whether effects run in a drill, too. Otherwise they wait there, because they would call production systems.
    public var performsEffectsInDrill = false
    /// How many bytes of applied entries stay in memory for peers that are slightly behind. It may be 0.
    public var maximumTailBytes = 32 << 20
    /// How many entries a member may lag behind the leader and still be promoted to voter, or be made leader.
    public var maximumReplicationLag = 1000
    /// How long a member must be steady before it is promoted automatically, or before leadership moves to it because
    /// it is preferred. A steady member answers within the minimum election timeout, and has caught up.
    /// A new leader measures from the start. The time must be above zero.
    public var steadyInterval: Duration = .seconds(5)
    /// How long a leader waits before it transfers leadership to a preferred member, and again after a failed attempt.
    /// A leader that is far from a quorum waits as long before it transfers leadership to a near member. A leader whose
    /// preference is ``LeadershipPreference/never`` does not wait. The time must be above zero.
    public var preferenceInterval: Duration = .seconds(5)
    /// While this node leads, it transfers leadership to another zone once two thirds of the writes have come from there for
    /// this long. From 10 seconds to a day; nil for never. Give it to every member. A preferred zone or member has precedence.
    public var followsWritesAfter: Duration?
    /// Clients report their writes about once a second, so shorter periods would be decided by chance.
    package static let followingPeriods = Duration.seconds(10)...Duration.seconds(86_400)
    /// Whether learners are promoted to voters automatically if the request to add them does not say. It applies to
    /// learners that this node adds as leader.
    public var promotesLearners = false
    /// The most bytes of entries in one call of the state machine.
    public var maximumApplyBytes = 4 << 20
    /// Committed entries that the state machine must skip, as if they were empty. Use it when a command stops every
    /// member at each start, because no version can decode it or `apply` throws: see `docs/operations/repair.md`.
    ///
    /// The set must be the same on every member, or their states differ. Keep it until every member has a snapshot
    /// that covers the skipped entries. Never skip an entry that some member has already applied. A data directory can
    /// store the set: see `DataDirectory.skippedEntries()` in RaftStorage, and `raft log skip`.
    public var skippedEntries: Set<LogID> = []
    /// The pause before a failed replication stream is restarted. It doubles with each failure up to
    /// ``maximumBackoff``, with jitter.
    public var minimumBackoff: Duration = .milliseconds(20)
    /// The longest pause before a failed replication stream is restarted. It must be at least ``minimumBackoff``.
    public var maximumBackoff: Duration = .seconds(2)
    /// How long a client's session may be silent before it expires; it may live up to half as long again. The time must
    /// be above the upper bound of ``electionTimeout``. The leader's clock decides when to propose the expiry, and the
    /// log decides whether it happens. See ``SessionID``.
    public var sessionTimeout: Duration = .seconds(3600)
    /// The most open sessions, up to 2³⁰. One more ends a session of the client that has the most: the one that has been
    /// silent the longest. Every node keeps all sessions in memory, so their replies take up to this many times
    /// ``maximumSessionReplyBytes``, plus ``maximumSharedReplyBytes``.
    public var maximumSessions = 4096
    /// The most commands of one session with unacknowledged replies, up to 2³⁰. Further commands are refused.
    public var maximumSessionReplies = 256
    /// The bytes of replies that each session may keep, up to 1 GiB. Above this and ``maximumSharedReplyBytes``
    /// together, its replies with the lowest sequence numbers are dropped. A session keeps the limits that the leader
    /// had when it was registered.
    public var maximumSessionReplyBytes = 64 << 10
    /// The bytes of replies that all sessions together may keep beyond their own ``maximumSessionReplyBytes``: 0 to
    /// 1 GiB. A program's nodes with a data directory begin with 256 MiB, and hosts with 8 MiB for each group.
    ///
    /// This limit ends only sessions that keep more than their own share. Above it, the leader ends the least recently
    /// used of them. Above a 64th of it, the leader ends those that have been silent for 30 s.
    public var maximumSharedReplyBytes = 0
    /// How long the cluster remembers the idempotency key of a `write`, and its reply. The value of the member that takes
    /// the write counts. Actors have `ActorService.keyLifetime`.
    public var keyLifetime: Duration = .seconds(86_400)
    /// Receives the steps that this node takes for traced commands. With nil there is no tracing, which costs nothing.
    /// See `docs/reference/audit-and-tracing.md`.
    public var tracer: (any NodeTracer)?
    /// Whether the program's own ``ReadConsistency/local`` and ``ReadConsistency/atLeast(_:)`` reads fail with
    /// ``RaftError/Code/unavailable`` until the node has applied what it had before its start, or what the cluster had when
    /// it joined. The reads of remote clients always do.
    public var refusesReadsUntilCaughtUp = false

    /// When the node builds snapshots on its own, if its state machine supports them: as soon as one of the policy's
    /// limits is reached. ``SnapshotPolicy/manual`` has no limits. ``RaftNode/triggerSnapshot(timeout:)`` works with any
    /// policy.
    public var snapshotPolicy = SnapshotPolicy()
    /// The most entries that the log keeps before the newest snapshot's last entry, for peers that are slightly behind.
    /// With 0, nothing is kept. See also ``maximumHeldBytes``.
    public var maximumKeptEntries = 10_000
    /// The approximate limit for the size of the entries that ``maximumKeptEntries`` keeps. With 0, nothing is kept.
    public var maximumKeptBytes = 32 << 20
    /// How many bytes of the log a leader keeps for a peer that is catching up, from the log or from a snapshot. A peer
    /// that falls further behind gets a newer snapshot. It may be 0.
    public var maximumHeldBytes = 1 << 30
    /// The time in which `withRaftNode` and `withRaftHost` reread log and snapshots once, to replace damaged files. It
    /// must be at least 100 ms. See `docs/reference/storage.md`.
    public var scrubInterval: Duration = .seconds(86_400)
    /// The bytes of state in one message of a snapshot transfer, up to 3 MiB.
    public var snapshotPieceBytes = 256 << 10
    /// The most unanswered messages of a snapshot transfer to one peer.
    public var maximumInflightSnapshotPieces = 32
    /// The rate at which snapshots are sent to each peer, so transfers to several peers add up. With nil there is no
    /// limit.
    public var maximumSnapshotBytesPerSecond: Int?
    /// The size of the largest snapshot that this node accepts from a leader. It must be above zero. A snapshot whose
    /// declared size is larger is refused before anything is stored, and so is any data beyond the declared size. The
    /// leader then reports why the transfer fails, and tries again. This node's own snapshots may have any size.
    public var maximumSnapshotBytes = 1 << 40

    package var environment = NodeEnvironment()

    public init(id: NodeID, cluster: String = "raft") {
        self.id = id
        self.cluster = cluster
    }

    /// These settings, with the values that mean "no limit" lowered so that sums and multiples of them cannot overflow.
    ///
    /// Valid settings stay valid: times that must be in order have different limits.
    package var bounded: Configuration {
        var settings = self
        let longest = Duration(attoseconds: .max).bounded
        settings.electionTimeout = min(electionTimeout.lowerBound, longest / 2)...electionTimeout.upperBound.bounded
        settings.heartbeatInterval = min(heartbeatInterval, longest / 8)
        // Assigning the timers has marked them as the operator's choice.
        settings.environment.hasOwnTiming = environment.hasOwnTiming
        settings.steadyInterval = steadyInterval.bounded
        settings.preferenceInterval = preferenceInterval.bounded
        settings.minimumBackoff = minimumBackoff.bounded
        settings.maximumBackoff = maximumBackoff.bounded
        settings.sessionTimeout = min(sessionTimeout, longest * 2)
        settings.maximumApplyBytes = min(maximumApplyBytes, 1 << 40)
        settings.maximumInflightSnapshotPieces = min(maximumInflightSnapshotPieces, 1 << 30)
        return settings
    }

    /// Checks that the settings can work together.
    ///
    /// - Throws: ``RaftError/Code/invalidConfiguration``, naming the setting and its value.
    public func validate() throws(RaftError) {
        func refuse(_ message: String) -> RaftError { RaftError(.invalidConfiguration, message) }
        if let refusal = CompilerCheck.refusal { throw refuse(refusal) }
        guard id.rawValue > 0 else { throw refuse("node id 0; ids begin at 1") }
        guard !cluster.isEmpty, cluster.utf8.count <= 255 else {
            throw refuse("cluster name \"\(cluster)\" is empty or longer than 255 bytes")
        }
        for (node, address) in addresses.sorted(by: { $0.key < $1.key })
        where address.isEmpty || address.utf8.count > 1024 {
            throw refuse("addresses: node \(node) has an address of \(address.utf8.count) bytes; 1 to 1024 are allowed")
        }
        guard heartbeatInterval > .zero else { throw refuse("heartbeat \(heartbeatInterval) is not above zero") }
        guard electionTimeout.lowerBound > heartbeatInterval.bounded * 2 else {
            throw refuse(
                "election timeout \(electionTimeout.lowerBound) is not above 2 × heartbeat \(heartbeatInterval); raise electionTimeout or lower heartbeatInterval"
            )
        }
        guard electionTimeout.upperBound > electionTimeout.lowerBound else {
            throw refuse(
                "election timeout \(electionTimeout.lowerBound) to \(electionTimeout.upperBound) has no range to draw from, so nodes would campaign at the same time forever; raise the upper bound"
            )
        }
        if let timingBounds, timingBounds.lowerBound < .milliseconds(20) || timingBounds.upperBound > .seconds(600) {
            throw refuse("timingBounds are \(timingBounds); they must lie between 20 ms and 10 minutes")
        }
        if let reason = MemberText.fault(ofZone: zone) { throw refuse("zone: \(reason)") }
        guard (0...500_000).contains(maximumClockDrift) else {
            throw refuse("maximumClockDrift is \(maximumClockDrift); it is in millionths, 0 to 500000")
        }
        guard leaseLength(of: electionTimeout.lowerBound) > heartbeatInterval else {
            throw refuse(
                "with maximumClockDrift \(maximumClockDrift) and election timeout \(electionTimeout.lowerBound) a lease lasts \(leaseLength(of: electionTimeout.lowerBound)), which is not above the heartbeat \(heartbeatInterval); raise electionTimeout, or lower heartbeatInterval or maximumClockDrift"
            )
        }
        for (name, value) in [
            ("maximumCommandBytes", maximumCommandBytes), ("maximumAppendBytes", maximumAppendBytes),
            ("maximumInflightAppends", maximumInflightAppends), ("maximumInflightBytes", maximumInflightBytes),
            ("maximumWaitingCalls", maximumWaitingCalls), ("maximumUncommittedBytes", maximumUncommittedBytes),
            ("maximumApplyBytes", maximumApplyBytes), ("maximumReplicationLag", maximumReplicationLag),
            ("snapshotPieceBytes", snapshotPieceBytes), ("maximumSessions", maximumSessions),
            ("maximumSessionReplies", maximumSessionReplies), ("maximumSessionReplyBytes", maximumSessionReplyBytes),
            ("maximumInflightSnapshotPieces", maximumInflightSnapshotPieces),
            ("maximumForwardedCalls", maximumForwardedCalls), ("maximumForwardedBytes", maximumForwardedBytes),
            ("maximumSnapshotBytesPerSecond", maximumSnapshotBytesPerSecond ?? 1),
            ("maximumSnapshotBytes", maximumSnapshotBytes),
            ("snapshotPolicy.entryCount", snapshotPolicy.entryCount ?? 1),
            ("snapshotPolicy.logBytes", snapshotPolicy.logBytes ?? 1),
        ] where value <= 0 {
            throw refuse("\(name) is \(value); it must be above zero")
        }
        // One message of the transport is at most 4 MiB, and an append carries at least one whole entry.
        for (name, value) in [
            ("maximumCommandBytes", maximumCommandBytes), ("maximumAppendBytes", maximumAppendBytes),
        ] where value > 31 << 17 {
            throw refuse("\(name) is \(value); at most \(31 << 17) (3.875 MiB) fit in one message")
        }
        guard snapshotPieceBytes <= 3 << 20 else {
            throw refuse(
                "snapshotPieceBytes is \(snapshotPieceBytes); at most \(3 << 20) (3 MiB) fit in one message with the list of members"
            )
        }
        for (name, value) in [
            ("maximumKeptEntries", maximumKeptEntries), ("maximumKeptBytes", maximumKeptBytes),
            ("maximumHeldBytes", maximumHeldBytes), ("maximumSharedReplyBytes", maximumSharedReplyBytes),
        ] where value < 0 {
            throw refuse("\(name) is \(value); it must be 0 (keep nothing) or more")
        }
        for (name, value) in [
            ("steadyInterval", steadyInterval), ("preferenceInterval", preferenceInterval),
            ("keyLifetime", keyLifetime),
        ]
        where value <= .zero {
            throw refuse("\(name) is \(value); it must be above zero")
        }
        if let period = followsWritesAfter, !Self.followingPeriods.contains(period) {
            throw refuse("followsWritesAfter is \(period); it must be 10 seconds to a day")
        }
        guard scrubInterval >= .milliseconds(100) else {
            throw refuse("scrubInterval is \(scrubInterval); it must be at least 100 ms")
        }
        guard snapshotPolicy.interval.map({ $0 > .zero }) ?? true else {
            throw refuse("snapshotPolicy.interval is not above zero; set nil to build no snapshots by time")
        }
        for (name, value) in [
            ("maximumSessions", maximumSessions), ("maximumSessionReplies", maximumSessionReplies),
            ("maximumSessionReplyBytes", maximumSessionReplyBytes),
            ("maximumSharedReplyBytes", maximumSharedReplyBytes),
        ] where value > 1 << 30 {
            throw refuse("\(name) is \(value); at most \(1 << 30)")
        }
        guard sessionTimeout > electionTimeout.upperBound else {
            throw refuse(
                "sessionTimeout \(sessionTimeout) is not above the election timeout \(electionTimeout.upperBound); sessions would expire at each change of leaders. Raise sessionTimeout"
            )
        }
        guard maximumTailBytes >= 0 else {
            throw refuse("maximumTailBytes is \(maximumTailBytes); it must be 0 or more")
        }
        guard minimumBackoff > .zero, maximumBackoff >= minimumBackoff else {
            throw refuse(
                "minimumBackoff \(minimumBackoff) and maximumBackoff \(maximumBackoff) do not fit; minimumBackoff must be above zero and not above maximumBackoff"
            )
        }
        guard maximumForwardedBytes <= 12 << 20 else {
            throw refuse(
                "maximumForwardedBytes is \(maximumForwardedBytes); at most \(12 << 20) (12 MiB) fit in the buffer of a link to the leader"
            )
        }
        guard maximumUncommittedBytes <= 1 << 31, maximumInflightBytes <= 1 << 31, maximumAppendBytes <= 1 << 30 else {
            throw refuse(
                "maximumUncommittedBytes and maximumInflightBytes are at most 2 GiB, maximumAppendBytes at most 1 GiB")
        }
    }

    /// The reason why a lease window cannot work with these settings, or nil if it can.
    package func unfitness(ofLeaseWindow window: Duration) -> String? {
        guard window <= electionTimeout.lowerBound else {
            return
                "lease window \(window) is above the election timeout \(electionTimeout.lowerBound), so voters would refuse candidates that start an election on time; lower the window or raise electionTimeout"
        }
        guard leaseLength(of: window) > heartbeatInterval else {
            return
                "with lease window \(window) and maximumClockDrift \(maximumClockDrift) a lease lasts \(leaseLength(of: window)), which is not above the heartbeat \(heartbeatInterval); raise the window, or lower heartbeatInterval or maximumClockDrift"
        }
        return nil
    }
}
