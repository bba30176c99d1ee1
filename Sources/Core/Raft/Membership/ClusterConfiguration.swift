/// The members of the cluster, and which of them vote. This is the content of a configuration entry.
///
/// A configuration takes effect when its entry is appended, not when it is committed. It stops applying when the entry
/// is truncated (§6).
public struct ClusterConfiguration: Hashable, Sendable {
    /// One node of the cluster, a voter or a learner.
    public struct Member: Hashable, Sendable {
        /// The id of the node.
        public let id: NodeID
        /// The address on which the node listens, as `host:port`.
        public var address: String
        /// The only incarnation of the node that is this member, or nil if none has been bound to it yet (see
        /// `docs/internals/safety/incarnations.md`).
        public var incarnation: Incarnation?
        /// Whether the node should lead, may lead, or must not.
        public var preference: LeadershipPreference
        /// Whether a learner is promoted to a voter automatically, once it has caught up and is steady; see
        /// ``Configuration/steadyInterval``. Always false for a voter.
        public var isPromotedWhenReady: Bool
        /// The data center, rack or cloud zone in which the node runs: members of one zone may fail together, and reach
        /// each other quickly. Nil if it is not known. 1 to 64 bytes.
        public var zone: String?
        /// Whether the node is a witness: it votes, but keeps no data and never leads (``WitnessMachine``).
        public var isWitness: Bool
        /// Whether a learner replaces a voter of its zone that is silent for ``Policy/standbyDelay``. A voter has this mark
        /// only while the voters change.
        public var isStandby = false
        public init(
            id: NodeID, address: String, incarnation: Incarnation? = nil, preference: LeadershipPreference = .ordinary,
            isPromotedWhenReady: Bool = false, zone: String? = nil, isWitness: Bool = false
        ) {
            self.isWitness = isWitness
            self.zone = zone
            self.id = id
            self.address = address
            self.incarnation = incarnation
            self.preference = preference
            self.isPromotedWhenReady = isPromotedWhenReady
        }
    }

    /// A node that used to be a member.
    package struct Removed: Hashable, Sendable {
        package let id: NodeID
        /// The removed incarnation, or nil if it was not known at the time.
        package let incarnation: Incarnation?
        package init(id: NodeID, incarnation: Incarnation?) {
            self.id = id
            self.incarnation = incarnation
        }
    }

    /// What holds for the cluster as a whole.
    public struct Policy: Hashable, Sendable {
        /// The timers that the leader has derived from round trips and pauses. Nil while every node uses those of its own
        /// ``Configuration``.
        public var timing: ClusterTiming?
        /// The zone in which the cluster should be led, if a member there is steady. Nil for any zone.
        public var preferredZone: String?
        /// In how many zones an entry must be on disk, by a majority of the voters besides, before it counts as
        /// committed. 1 is the plain rule of Raft.
        public var durableZones: Int
        /// The ``durableZones`` from before a restore or a recovery, until the members span that many zones again.
        package var dormantZones: Int?
        /// Oldest first. A new generation has none.
        var termStarts: [TermStart] = []
        /// What the members may write.
        public var version: ClusterVersion
        /// The newest version of the program's commands that every member can apply; see
        /// ``Configuration/applicationVersion``.
        public var applicationVersion: UInt32
        /// How long a leader must have had no answer from a voter before a standby replaces it. 1 second to 30 days.
        public var standbyDelay = Duration.seconds(600)
        /// Whether an operator has forbidden standbys to replace voters.
        public var areStandbysPaused = false
        package init(
            timing: ClusterTiming? = nil, preferredZone: String? = nil, durableZones: Int = 1,
            version: ClusterVersion = .first, applicationVersion: UInt32 = 0
        ) {
            self.version = version
            self.applicationVersion = applicationVersion
            self.timing = timing
            self.preferredZone = preferredZone
            self.durableZones = durableZones
        }
    }

    /// The maximum number of members. It is more than any cluster needs, and limits the cost of a hostile member list.
    package static let maximumMemberCount = 255
    /// The maximum number of removed members that are remembered. The newest ones are kept.
    package static let maximumRemovedCount = 1024

    /// All properties, behind one reference. A step reads the current configuration many times, so a copy must cost no
    /// more than one reference count.
    private final class Contents: Sendable {
        let voterSets: [[NodeID]]
        let members: [Member]
        let leaving: [NodeID]
        let records: [Removed]
        let removed: [Removed]
        let leaseWindow: Duration?
        let historyID: UInt64?
        let policy: Policy
        let hasWitnesses: Bool
        /// The zone of each of `members`.
        let zoneIDs: [ZoneID?]
        let preferredZoneID: ZoneID?
        let voters: [NodeID]
        let learners: [NodeID]

        init(
            voterSets: [[NodeID]], members: [Member], leaving: [NodeID], removed: [Removed], leaseWindow: Duration?,
            historyID: UInt64?, policy: Policy
        ) {
            self.policy = policy
            hasWitnesses = members.contains(where: \.isWitness)
            zoneIDs = members.map { $0.zone.map(ZoneID.init) }
            preferredZoneID = policy.preferredZone.map(ZoneID.init)
            self.voterSets = voterSets
            self.members = members
            self.leaving = leaving
            records = removed
            self.removed = removed.filter { !$0.isOfGeneration }
            self.leaseWindow = leaseWindow
            self.historyID = historyID
            let ids = members.map(\.id)
            voters = ids.filter { id in voterSets.contains { $0.contains(id) } }
            learners = ids.filter { id in !voterSets.contains { $0.contains(id) } }
        }
    }
    private let contents: Contents

    /// The set of voters, or two sets while a change of voters is under way (joint consensus, §6). Decisions then need
    /// a majority of each. Each set is sorted and not empty.
    package var voterSets: [[NodeID]] { contents.voterSets }
    /// All members, sorted by id: the voters of every set, and the learners.
    public var members: [Member] { contents.members }
    /// The nodes of the first of two voter sets that are removed from the cluster when the change is complete, sorted.
    /// Other nodes that lose their vote stay as learners.
    package var leaving: [NodeID] { contents.leaving }
    /// The removed members, in order of removal. An id that is in use again can be listed here, with its earlier
    /// incarnations.
    package var removed: [Removed] { contents.removed }
    /// ``removed`` as it is stored, and as the next configuration inherits it: see GenerationRecords.swift.
    var records: [Removed] { contents.records }
    /// How long a voter that has heard from a leader votes for nobody else, measured by its own clock. This allows the
    /// leader to serve reads by a lease (``ReadConsistency/lease``).
    ///
    /// Nil if there are no leases. In whole nanoseconds; above zero, and at most any node's
    /// ``Configuration/electionTimeout``.
    public var leaseWindow: Duration? { contents.leaseWindow }
    /// Distinguishes the history of this cluster from that of a cluster that began with the same members, for example
    /// this one after it was bootstrapped again.
    ///
    /// The first configuration that binds a member to its incarnation sets it, and all later ones keep it. Nil until
    /// then.
    package var historyID: UInt64? { contents.historyID }
    /// What holds for the cluster as a whole.
    public var policy: Policy { contents.policy }
    /// All nodes that vote in any set, sorted.
    public var voters: [NodeID] { contents.voters }
    /// All other members, sorted.
    public var learners: [NodeID] { contents.learners }

    /// - Throws: If there are more than ``maximumMemberCount`` members, a set is empty, two members have the same id,
    ///   an id is zero, an address is empty, a voter is not a member, a node is leaving that does not lose its vote, no
    ///   voter of a set may lead, a voter is marked for promotion, the lease window is not above zero or is above an
    ///   hour, the history id is zero, the timers cannot work, entries are to be durable in more zones than there are, or
    ///   this program does not support the cluster's version.
    package init(
        voterSets: [[NodeID]], members: [Member], leaving: [NodeID] = [], removed: [Removed] = [],
        leaseWindow: Duration? = nil, historyID: UInt64? = nil, policy: Policy = Policy()
    ) throws(RaftError) {
        func refuse(_ reason: String, what: String = "member list") -> RaftError {
            RaftError(.invalidConfiguration, "\(what) refused: \(reason)")
        }
        guard (1...2).contains(voterSets.count) else {
            throw refuse("\(voterSets.count) voter sets; it must be one, or two during a change")
        }
        guard members.count <= Self.maximumMemberCount else {
            throw refuse("\(members.count) members; at most \(Self.maximumMemberCount) can belong to a cluster")
        }
        let sorted = members.sorted { $0.id < $1.id }
        for (a, b) in zip(sorted, sorted.dropFirst()) where a.id == b.id {
            throw refuse("node \(a.id) is named twice, at \(a.address) and at \(b.address)")
        }
        for member in sorted {
            guard member.id.rawValue > 0 else { throw refuse("node id 0; ids begin at 1") }
            guard !member.address.isEmpty, member.address.utf8.count <= 1024 else {
                throw refuse("node \(member.id) has no address, or one of more than 1024 bytes")
            }
            guard member.incarnation?.rawValue != 0 else {
                throw refuse("node \(member.id) has incarnation 0; incarnations are above zero")
            }
            if let reason = Self.fault(ofZone: member.zone) { throw refuse("node \(member.id): \(reason)") }
        }
        var sets: [[NodeID]] = []
        for set in voterSets {
            let ids = set.sorted()
            guard !ids.isEmpty else { throw refuse("a set of voters is empty") }
            for (a, b) in zip(ids, ids.dropFirst()) where a == b { throw refuse("voter \(a) is named twice") }
            for id in ids where !sorted.contains(where: { $0.id == id }) {
                throw refuse("voter \(id) is not a member")
            }
            guard ids.contains(where: { id in sorted.contains { $0.id == id && !$0.isWitness } }) else {
                throw Self.refusal(ofOnlyWitnesses: ids)
            }
            guard ids.contains(where: { id in sorted.contains { $0.id == id && $0.mayLead } }) else {
                throw RaftError(
                    .invalidConfiguration, "none of the voters \(ids) may ever lead; allow at least one of them to")
            }
            sets.append(ids)
        }
        for member in sorted where member.isPromotedWhenReady && sets.contains(where: { $0.contains(member.id) }) {
            throw refuse("node \(member.id) is marked for promotion, but votes already")
        }
        let going = leaving.sorted()
        for (a, b) in zip(going, going.dropFirst()) where a == b {
            throw refuse("node \(a) is listed twice as leaving")
        }
        for id in going where sets.count != 2 || !sets[0].contains(id) || sets[1].contains(id) {
            throw refuse("node \(id) is listed as leaving, but does not lose its vote")
        }
        guard removed.count <= Self.maximumRemovedCount,
            removed.allSatisfy({ $0.id != 0 && $0.incarnation?.rawValue != 0 })
        else {
            throw refuse("\(removed.count) removed members; at most \(Self.maximumRemovedCount) are remembered")
        }
        if let leaseWindow, leaseWindow <= .zero || leaseWindow > .seconds(3600) {
            throw refuse("it must be above zero and at most an hour", what: "lease window \(leaseWindow)")
        }
        guard historyID != 0 else { throw refuse("history id 0; it must be above zero") }
        guard (ClusterVersion.first...(.newest)).contains(policy.version) else {
            throw refuse(
                "this release supports 1 to \(ClusterVersion.newest); run a newer one",
                what: "cluster version \(policy.version)")
        }
        var policy = policy
        policy.version = policy.storedVersion(with: sorted)
        if policy.hasStandbySettings {
            guard (.seconds(1)...(.seconds(30 * 86_400))).contains(policy.standbyDelay) else {
                throw refuse("it must be 1 second to 30 days", what: "standby delay of \(policy.standbyDelay)")
            }
            policy.standbyDelay = .nanoseconds(policy.standbyDelay.wholeNanoseconds)
        }
        if let reason = policy.timing?.fault { throw refuse(reason, what: "timers") }
        if let reason = Self.fault(ofZone: policy.preferredZone) { throw refuse(reason, what: "preferred zone") }
        // Members without a zone count for none, but logs of earlier releases hold configurations that counted them as one,
        // and each spelling as another. So the leader checks new changes more strictly.
        let zoneCount = Set(sorted.filter { !$0.isWitness && !going.contains($0.id) }.map(\.zone)).count
        guard (1...max(zoneCount, 1)).contains(policy.durableZones) else {
            throw refuse(
                "each write needs copies in \(policy.durableZones) zones, and the members with data would be in \(zoneCount) zone\(zoneCount == 1 ? "" : "s"); ask for \(zoneCount > 1 ? "1 to \(zoneCount) copies" : "1 copy") (`raft member copies`), or name the zones of more members (`raft member zone`)",
                what: "change")
        }
        // Each of these is encoded in the place of one removed member: see `encoded`.
        let reservedCount = (historyID == nil ? 0 : 1) + (policy.dormantZones == nil ? 0 : 1)
        contents = Contents(
            voterSets: sets, members: sorted, leaving: going,
            removed: removed.limited(to: Self.maximumRemovedCount - reservedCount),
            leaseWindow: leaseWindow.map { Duration.nanoseconds($0.wholeNanoseconds) }, historyID: historyID,
            policy: policy)
    }

    /// The reason why this cannot be the name of a zone, or nil if it can.
    package static func fault(ofZone name: String?) -> String? {
        guard let name else { return nil }
        guard (1...64).contains(name.utf8.count), name.unicodeScalars.allSatisfy({ $0.value >= 32 }) else {
            return "a zone has a name of 1 to 64 bytes without control characters, not \(name.debugDescription)"
        }
        // Names that differ by an invisible character or an outer space look the same in a list, but would count as
        // two zones for a write that needs two.
        if let hidden = name.unicodeScalars.first(where: \.properties.isDefaultIgnorableCodePoint) {
            let shown = hidden.escaped(asASCII: true)
            return "the name of the zone contains the invisible character \(shown); type the name again"
        }
        guard name.first?.isWhitespace == true || name.last?.isWhitespace == true else { return nil }
        return "the name of a zone cannot begin or end with a space, as \(name.debugDescription) does"
    }

    /// Creates a configuration in which every member votes.
    public init(voters: [Member], leaseWindow: Duration? = nil) throws(RaftError) {
        try self.init(voterSets: [voters.map(\.id)], members: voters, leaseWindow: leaseWindow)
    }

    /// Whether a change of voters is under way. Decisions then need a majority of each of two sets.
    public var isJoint: Bool { voterSets.count > 1 }
    /// Whether the node votes in any of the sets.
    public func isVoter(_ id: NodeID) -> Bool { voters.contains(id) }
    /// Whether the node is a member, voter or learner.
    public func contains(_ id: NodeID) -> Bool { position(of: id) != nil }
    /// Returns the member with this id, or nil if there is none.
    public func member(_ id: NodeID) -> Member? { position(of: id).map { members[$0] } }
    /// The incarnation to which a member is bound.
    func incarnation(of id: NodeID) -> Incarnation? { position(of: id).flatMap { members[$0].incarnation } }
    /// Finds a member without copying the others.
    private func position(of id: NodeID) -> Int? { members.indices.first { members[$0].id == id } }
    /// Returns the address of a member, or nil if the node is not a member.
    public func address(of id: NodeID) -> String? { position(of: id).map { members[$0].address } }
    /// Returns the leadership preference of a member, or `ordinary` if the node is not a member. An ordinary member in
    /// the preferred zone is preferred.
    public func preference(of id: NodeID) -> LeadershipPreference {
        guard let at = position(of: id) else { return .ordinary }
        let own = members[at].mayLead ? members[at].preference : .never
        guard own == .ordinary, let zone = contents.preferredZoneID, contents.zoneIDs[at] == zone else { return own }
        return .preferred
    }
    /// The zones of all members, sorted. Of several spellings of a name, it has the first.
    public var zones: [String] {
        var seen: Set<ZoneID> = []
        return members.compactMap(\.zone).sorted().filter { seen.insert(ZoneID($0)).inserted }
    }
    /// Whether the node is a member without data.
    public func isWitness(_ id: NodeID) -> Bool {
        contents.hasWitnesses && position(of: id).map { members[$0].isWitness } == true
    }
    var hasWitnesses: Bool { contents.hasWitnesses }
    static func refusal(ofOnlyWitnesses voters: [NodeID]) -> RaftError {
        RaftError(
            .invalidConfiguration,
            "the voters \(voters) are only witnesses, which never lead; keep a member with data among the voters")
    }
    /// Returns the zone of a member; nil if it is not known, or if the node is not a member.
    public func zone(of id: NodeID) -> String? { position(of: id).flatMap { members[$0].zone } }
    package func zoneID(of id: NodeID) -> ZoneID? { position(of: id).flatMap { contents.zoneIDs[$0] } }
    /// Whether `id` can decide alone: it is the only voter of every set. To be the only voter of one set is not enough
    /// (R12).
    package func isSoleVoter(_ id: NodeID) -> Bool { voterSets.allSatisfy { $0 == [id] } }

    /// Whether this incarnation of the node was removed. A removal with an unknown incarnation applies to all of them.
    package func isRemoved(_ id: NodeID, _ incarnation: Incarnation) -> Bool {
        !contains(id) && removed.contains { $0.id == id && ($0.incarnation == nil || $0.incarnation == incarnation) }
    }

    /// Whether both configurations have the same members, votes, addresses and lease window. Ignores the members'
    /// incarnations, leadership preferences and zones, which learners are to be promoted, and the policy.
    package func hasSameMembers(as other: ClusterConfiguration) -> Bool {
        voterSets == other.voterSets && leaving == other.leaving && members.count == other.members.count
            && leaseWindow == other.leaseWindow
            && zip(members, other.members).allSatisfy { $0.id == $1.id && $0.address == $1.address }
    }

    public static func == (a: ClusterConfiguration, b: ClusterConfiguration) -> Bool {
        a.contents === b.contents
            || (a.voterSets == b.voterSets && a.members == b.members && a.leaving == b.leaving
                && a.records == b.records && a.leaseWindow == b.leaseWindow && a.historyID == b.historyID
                && a.policy == b.policy)
    }

    public func hash(into hasher: inout Hasher) {
        hasher.combine(voterSets)
        hasher.combine(members)
        hasher.combine(leaving)
        hasher.combine(records)
        hasher.combine(leaseWindow)
        hasher.combine(historyID)
        hasher.combine(policy)
    }

    /// Returns this configuration with its members bound to the given incarnations. Members that are bound already do
    /// not change.
    func binding(_ incarnation: (NodeID) -> Incarnation?) -> ClusterConfiguration {
        let bound = members.map { member in
            var member = member
            if member.incarnation == nil { member.incarnation = incarnation(member.id) }
            return member
        }
        return
            (try? ClusterConfiguration(
                voterSets: voterSets, members: bound, leaving: leaving, removed: records, leaseWindow: leaseWindow,
                historyID: historyID, policy: policy)) ?? self
    }

    /// Returns this configuration as the successor of `previous`: with the same history id, or with a new one if there
    /// is none yet and a member is bound to an incarnation.
    ///
    /// A new id is a checksum over incarnations, which are drawn at random. Members that are bootstrapped again with
    /// the same list therefore get a different one.
    package func continuing(_ previous: ClusterConfiguration?) -> ClusterConfiguration {
        let isBound = members.contains { $0.incarnation != nil }
        guard let id = previous?.historyID ?? historyID ?? (isBound ? max(1, bootstrapID) : nil), id != historyID
        else { return self }
        return
            (try? ClusterConfiguration(
                voterSets: voterSets, members: members, leaving: leaving, removed: records, leaseWindow: leaseWindow,
                historyID: id, policy: policy)) ?? self
    }
}

extension ClusterConfiguration.Member {
    package var mayLead: Bool { preference != .never && !isWitness }
}

extension ClusterConfiguration: CustomStringConvertible {
    /// A one-line description for logs, such as `voters 1, 2; learners 7 (1=a:7001, 2=b:7001, 7=c:7001)`. During a
    /// change of voters it begins with both sets: `voters 1, 2 and 2, 3`.
    public var description: String {
        func list(_ ids: [NodeID]) -> String { ids.map(\.description).joined(separator: ", ") }
        let voters = "voters " + voterSets.map(list).joined(separator: " and ")
        let others =
            (learners.isEmpty ? "" : "; learners " + list(learners))
            + (leaving.isEmpty ? "" : "; leaving " + list(leaving))
            + (leaseWindow.map { "; leases of \($0)" } ?? "")
            + policy.description
            + (hasWitnesses ? "; witnesses " + list(members.filter(\.isWitness).map(\.id)) : "")
            + LeadershipPreference.nonDefault.map { preference in
                let ids = members.filter { $0.preference == preference }.map(\.id)
                return ids.isEmpty ? "" : "; \(preference.adjective) \(list(ids))"
            }.joined()
        let places = members.map { "\($0.id)=\($0.address)\($0.zone.map { " in \($0)" } ?? "")" }
        let marked = members.filter(\.isStandby).map(\.id)
        let standbys = marked.isEmpty ? "" : "; standbys \(list(marked))"
        return "\(voters)\(others)\(standbys) (" + places.joined(separator: ", ") + ")"
    }
}

extension ClusterConfiguration.Policy {
    /// What a cluster keeps that continues with the state of this one: the versions, which that state may need, and the copies.
    var inherited: Self {
        var policy = Self(version: version, applicationVersion: applicationVersion)
        policy.dormantZones = durableZones > 1 ? durableZones : dormantZones
        return policy
    }

    mutating func raise(to versions: SupportedVersions) {
        version = max(version, versions.cluster)
        applicationVersion = max(applicationVersion, versions.application)
    }

    package var hasStandbySettings: Bool { areStandbysPaused || standbyDelay != Self().standbyDelay }
}

extension ClusterConfiguration.Policy: CustomStringConvertible {
    /// What differs from the default, for the description of a configuration.
    public var description: String {
        let standbys =
            areStandbysPaused ? "; standbys paused" : hasStandbySettings ? "; standbys after \(standbyDelay)" : ""
        let dormant = dormantZones.map { "; durable in \($0) zones once the members span them" } ?? ""
        return (version > .first ? "; cluster version \(version)" : "")
            + (applicationVersion > 0 ? "; version \(applicationVersion) of the program's commands" : "")
            + (timing.map { "; election timeout \($0.electionTimeout.lowerBound)" } ?? "")
            + (preferredZone.map { "; preferably led from \($0)" } ?? "")
            + (durableZones > 1 ? "; durable in \(durableZones) zones" : "") + dormant + standbys
    }
}
