/// Shows the members of a cluster and their progress.
struct MemberView: Hashable {
    struct Row: Hashable {
        var id: UInt64
        var address: String
        var isVoter: Bool
        var isLeader: Bool
        /// How many entries the member is behind the leader; nil without a leader, or while the leader does not know.
        var lag: UInt64?
        /// Whether the leader reaches the member; nil without a leader.
        var isReachable: Bool?
        /// The time since the member last answered the leader; nil without a leader.
        var heardBefore: Duration?
        /// Whether the member has answered and kept up for the steady interval; nil without a leader.
        var isSteady: Bool?
        var preference: LeadershipPreference
        var isPromotedWhenReady: Bool
        var incarnation: String?
        /// Why the leader cannot reach the member; nil while it can, or without a leader.
        var failure: String?
        /// Why the member gets no entries although the leader reaches it; nil if it gets them, or without a leader.
        var incompatibility: String?
        var zone: String?
        /// The shortest recent round trip from the leader; nil if none was measured.
        var roundTrip: Duration?
        var isWitness = false
        /// Why the member does not catch up although it answers; nil if it does, or without a leader.
        var stall: String?
        var isStandby = false
        var peerAddress: String?
        /// The member's new setting, if that contradicts ``zone``.
        var changedZone: String?

        var countedZone: String? { changedZone == nil ? zone : nil }

        var state: String {
            if isLeader { return "leader" }
            if isVoter { return isWitness ? "witness" : "voter" }
            if isStandby, !isPromotedWhenReady { return isWitness ? "standby witness" : "standby" }
            return (isWitness ? "witness without a vote" : "learner")
                + (isPromotedWhenReady ? ", voter when ready" : "")
        }

        /// Whether the member can become the leader while ordinary members are available.
        var mayLead: Bool { isVoter && !isWitness && preference != .never }
    }

    /// How long a command waits for the first report of a new leader.
    static let reportTimeout = Duration.seconds(2)

    var cluster: String
    var leader: UInt64?
    /// The log entry with this configuration.
    var entry: LogID
    var isJoint: Bool
    var rows: [Row]
    var policy: ClusterConfiguration.Policy
    /// The time for which a leader gets its lease; nil if leases are forbidden.
    var leaseWindow: Duration?
    /// How many more voters may fail before writes stop; nil until a leader reports it. Only the leader knows which
    /// members hold the writes.
    var failureTolerance: Int?
    /// On which disks the acknowledged writes are; nil without a leader or a witness.
    var copies: CopyStatus?
    /// See ``ClusterStatus/leaderNote``.
    private var leaderNote: String?

    init(_ status: ClusterStatus) {
        cluster = status.cluster
        leader = status.leader
        leaderNote = status.leaderNote
        let statuses = status.nodes.compactMap(\.status)
        let leading = status.leading
        // Without a leader, use the node that is most up to date.
        let source = leading ?? statuses.max { ($0.commit, $0.last) < ($1.commit, $1.last) }
        entry = source?.configuration ?? .zero
        isJoint = source?.isJoint ?? false
        policy = source?.policy ?? .init()
        leaseWindow = source?.leaseWindow
        failureTolerance = leading?.failureTolerance
        copies = leading?.copies
        rows = (source?.members ?? []).map { member in
            let peer = leading?.peers.first { $0.id == member.id }
            let isLeader = member.id == leading?.id
            return Row(
                id: member.id.rawValue, address: member.address, isVoter: member.isVoter,
                isLeader: member.id.rawValue == status.leader,
                lag: isLeader
                    ? 0
                    : leading.flatMap { leading in
                        // 0 means unknown: the connection is new or broken, and the member may hold the whole log.
                        peer.flatMap { $0.matchIndex > 0 ? $0.matchIndex : nil }
                            .map { leading.last.index.rawValue - min(leading.last.index, $0).rawValue }
                    },
                isReachable: isLeader ? true : peer?.isReachable,
                heardBefore: isLeader ? .zero : peer?.heardBefore,
                isSteady: isLeader ? true : peer.map { $0.steadyFor != nil }, preference: member.preference,
                isPromotedWhenReady: member.isPromotedWhenReady,
                incarnation: member.incarnation.map { "\($0)" }, failure: peer?.failure,
                incompatibility: peer?.incompatibility, zone: member.zone, roundTrip: peer?.roundTrip,
                isWitness: member.isWitness, stall: peer?.stall, isStandby: member.isStandby,
                peerAddress: member.peerAddress, changedZone: member.changedZone)
        }
    }

    var table: Table {
        let hasZones = rows.contains { $0.zone != nil }
        var table = Table(
            ["NODE", "ADDRESS", "STATE", "LAG", "HEARD", "STEADY", "REACHABLE"] + (hasZones ? ["ZONE"] : []))
        for row in rows {
            let zone: [Table.Cell] = hasZones ? [.init(row.zone ?? "-")] : []
            table.add(
                [
                    .init("\(row.id)"), .init(row.address + (row.peerAddress.map { "+" + $0 } ?? "")),
                    .init(row.state, row.isLeader ? .green : .plain),
                    .init(row.lag.map { "\($0)" } ?? "?"),
                    .init(row.isLeader ? "-" : row.heardBefore.map { "\(Self.age($0)) ago" } ?? "?"),
                    .init(row.isSteady.map { $0 ? "yes" : "no" } ?? "?"),
                    row.isReachable == false ? .init("no", .red) : .init(row.isReachable == nil ? "?" : "yes"),
                ] + zone)
        }
        return table
    }

    private static func age(_ time: Duration) -> String {
        time < .seconds(10) ? time.formatted : ClusterStatus.age(time)
    }

    /// What holds for the cluster as a whole, where it differs from a new cluster.
    var policyNotes: [String] {
        var notes: [String] = []
        if policy.durableZones > 1 {
            notes.append("a write is acknowledged when it is on disk in \(policy.durableZones) zones")
        }
        if let count = policy.dormantZones {
            notes.append("writes need copies in \(count) zones again once the members span that many")
        }
        if policy.hasStandbySettings || rows.contains(where: \.isStandby) {
            let pause = policy.areStandbysPaused ? ", but standbys are paused" : ""
            notes.append(
                "a standby replaces a voter after \(ClusterStatus.age(policy.standbyDelay)) of silence\(pause)")
        }
        if let leaseWindow {
            notes.append("reads with --lease are allowed: the leader's lease lasts \(leaseWindow.formatted)")
        }
        return notes
    }

    /// Further lines below the table.
    var notes: [String] {
        var notes = ["members as of entry \(entry)\(isJoint ? "; a change of voters is in progress" : "")"]
        if let leaderNote { notes.append(leaderNote) }
        notes += policyNotes
        if let timeout = policy.timing?.electionTimeout.lowerBound {
            notes.append(
                "the election timeout is \(timeout.formatted), derived from round trips and pauses; timers that a node is started with win"
            )
        }
        if let failureTolerance {
            notes.append(ClusterStatus.note(ofTolerance: failureTolerance, zones: policy.durableZones))
        }
        return notes + zoneRisks.map { MemberText.escaped($0) } + problems()
    }

    /// Writes that are on too few disks; the members that the leader cannot reach or send entries to, and why; those that
    /// share an address; and the ``zoneProblems``.
    ///
    /// - Parameter moved: a member whose address has just changed, so that the reason is still about the old one.
    func problems(besides moved: NodeID? = nil) -> [String] {
        let disks: [String] = copies?.warning.map { [$0] } ?? []
        let unreached: [String] = rows.filter { $0.id != moved?.rawValue }.flatMap { row in
            [
                row.failure.map { "node \(row.id) cannot be reached: \($0)" },
                row.incompatibility.map { "node \(row.id) gets no entries: it \($0)" },
                row.stall.map { "node \(row.id) answers but does not catch up: it \($0)" },
            ].compactMap(\.self)
        }
        let shared: [String] = rows.compactMap { row in
            rows.first { $0.id < row.id && $0.address == row.address }.map {
                "nodes \($0.id) and \(row.id) both have the address \(row.address); move or remove one of them"
            }
        }
        return (disks + unreached + shared + zoneProblems).map { MemberText.escaped($0) }
    }

    /// Names each zone without which the other voters are no majority.
    var zoneRisks: [String] {
        // During a change, the rows mix two sets of voters.
        guard !isJoint else { return [] }
        return ZoneRisk.among(rows.filter(\.isVoter).map(\.zone)).map(\.warningForNodes)
    }

    /// Zones that are probably not what the operator meant.
    var zoneProblems: [String] {
        var problems = rows.compactMap { row in
            row.changedZone.map { MemberText.problem(of: NodeID(row.id), recordedIn: row.zone ?? "", setTo: $0) }
        }
        if let zone = policy.preferredZone, let problem = Self.problem(ofPreferredZone: zone, among: rows) {
            problems.append(problem)
        }
        if let problemOfUnplaced { problems.append(problemOfUnplaced) }
        return problems
    }

    /// Names the members that count for no zone while writes need several. Earlier releases counted them as one more zone.
    private var problemOfUnplaced: String? {
        let wanted = policy.durableZones
        let data = rows.filter { !$0.isWitness }
        let unplaced = data.filter { $0.zone == nil }.map { NodeID($0.id) }
        let count = ZoneID.count(of: data.compactMap(\.countedZone))
        guard wanted > 1 else { return nil }
        let stop = "writes stop: each needs copies in \(wanted) zones, but the members with data are in \(count)"
        guard !unplaced.isEmpty else {
            return count < wanted ? "\(stop); correct their zones, or lower `raft member copies`" : nil
        }
        let fact =
            unplaced.named
            + (unplaced.count == 1 ? " has no recorded zone and counts" : " have no recorded zone and count")
            + " for none"
        guard count < wanted else { return "\(fact); record it with `raft member zone`" }
        return
            "\(stop); \(fact). Run `raft member copies 1`, then `raft member zone` for each, then `raft member copies \(wanted)`"
    }

    /// Why the leader cannot be in its preferred zone; nil if it can.
    static func problem(ofPreferredZone zone: String, among rows: [Row]) -> String? {
        let there = rows.filter { ZoneID.areSame($0.zone, zone) }
        guard !there.contains(where: \.mayLead) else { return nil }
        let reason = there.isEmpty ? "no member is there" : "no voter there may lead"
        return "the leader should be in zone \(zone), but \(reason); choose another with `raft leader zone`"
    }

    var json: JSON {
        .object([
            .init("cluster", .string(cluster)), .init("leader", .number(leader)),
            .init("entry", .string("\(entry)")),
            .init("changing", .bool(isJoint)), .init("durableZones", .number(UInt64(policy.durableZones))),
            .init("dormantZones", .number(policy.dormantZones.map { UInt64($0) })),
            .init("preferredZone", .string(policy.preferredZone)),
            .init("leaseMilliseconds", .number(leaseWindow.map(\.milliseconds))),
            .init("mayFail", failureTolerance.map { $0 < 0 ? .null : .number(UInt64($0)) } ?? .null),
            .init(
                "members",
                .array(
                    rows.map { row in
                        let peer: [JSON.Field] = row.peerAddress.map { [.init("peerAddress", .string($0))] } ?? []
                        return .object(
                            [
                                .init("id", .number(row.id)), .init("address", .string(row.address)),
                                .init("voter", .bool(row.isVoter)), .init("witness", .bool(row.isWitness)),
                                .init("leader", .bool(row.isLeader)),
                                .init("lag", .number(row.lag)),
                                .init("reachable", row.isReachable.map { .bool($0) } ?? .null),
                                .init("incarnation", .string(row.incarnation)),
                                .init("heardMillisecondsAgo", .number(row.heardBefore.map(\.milliseconds))),
                                .init("steady", row.isSteady.map { .bool($0) } ?? .null),
                                .init("preference", .string(row.preference.word)),
                                .init("promotedWhenReady", .bool(row.isPromotedWhenReady)),
                                .init("failure", .string(row.failure)),
                                .init("incompatibility", .string(row.incompatibility)),
                                .init("zone", .string(row.zone)), .init("changedZone", .string(row.changedZone)),
                                .init(
                                    "roundTripMicroseconds",
                                    .number(row.roundTrip.map { UInt64($0 / .microseconds(1)) })),
                                .init("standby", .bool(row.isStandby)),
                            ] + peer)
                    })),
            .init("standbyMilliseconds", .number(policy.standbyDelay.milliseconds)),
            .init("standbysPaused", .bool(policy.areStandbysPaused)),
            .init("copies", copies?.json ?? .null),
        ])
    }
}

extension LeadershipPreference {
    /// The preference as the program prints and parses it.
    var word: String {
        switch self {
        case .ordinary: "ordinary"
        case .preferred: "preferred"
        case .never: "never"
        }
    }
}

extension [MemberView.Row] {
    /// Whether the leader has reported the progress of the other voters. It does so once per heartbeat.
    var hasLeaderReport: Bool {
        let followers = filter { $0.isVoter && !$0.isLeader }
        return followers.isEmpty || followers.contains { $0.lag != nil }
    }
}
