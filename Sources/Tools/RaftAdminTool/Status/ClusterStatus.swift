/// The status of the whole cluster, assembled from each node's own answer. Needs no leader.
package struct ClusterStatus: Hashable {
    package struct Node: Hashable {
        /// Nil when no answer says which node listens at the address.
        package var id: UInt64?
        var address: String
        /// The node's answer; nil when there was none.
        package var status: MemberStatus?
        /// Why it did not answer.
        var problem: String?
        var zone: String?
        var isWitness = false
        /// The endpoint at which it answered; nil if it did not.
        var answeredAt: String?
        /// The answer of a node of another generation. It is shown, but otherwise the node counts as silent.
        var outsider: MemberStatus?

        var role: String {
            guard let status else { return "unreachable" }
            if status.isRemoved { return "removed" }
            return isWitness && status.role == "follower" ? "witness" : status.role
        }
    }

    var cluster: String
    /// The leader that has answered, or else the one that its followers hear.
    package var leader: UInt64?
    /// The highest term that any node has seen.
    package var term: UInt64
    package var nodes: [Node]
    /// See ``GenerationChoice/conflict``.
    var conflict: String?
    /// How many more voters may fail before writes stop, as reported by the leader; nil without a leader.
    package var failureTolerance: Int? { leading?.failureTolerance }

    /// The members whose state differs from that of the others, as reported by the leader.
    package var differing: [UInt64] { leading?.differingMembers.map(\.rawValue) ?? [] }

    /// The broken links between the nodes that have answered. A node with a full disk is silent on a sound network
    /// too, because its answers to other members wait until it has stored their term.
    var brokenLinks: [BrokenLink] {
        let statuses = nodes.compactMap(\.status)
        let full = statuses.filter { $0.logShortage != nil }.map(\.id)
        return BrokenLink.among(statuses.map { ($0.id, $0.links?.unreached ?? []) }).filter { !full.contains($0.to) }
    }

    /// The leader's answer.
    package var leading: MemberStatus? {
        nodes.compactMap(\.status).first { $0.id.rawValue == leader && $0.role == "leader" }
    }

    /// - Parameter answers: one for each endpoint that was asked.
    init(
        cluster: String, answers all: [(endpoint: String, result: Result<MemberStatus, RaftClientError>)],
        choice: GenerationChoice = GenerationChoice()
    ) {
        self.cluster = cluster
        conflict = choice.conflict
        let answers = all.map { (endpoint: $0.endpoint, result: choice.screening($0.result, of: $0.endpoint)) }
        let statuses = answers.compactMap { try? $0.result.get() }
        term = statuses.map(\.term.rawValue).max() ?? 0
        // A term has at most one leader. An older leader that has not seen the newer term yet does not count.
        leader = statuses.filter { $0.role == "leader" }.max { $0.term < $1.term }?.id.rawValue
        // Take the members from the node that is most up to date.
        let members = statuses.max { ($0.commit, $0.last) < ($1.commit, $1.last) }?.members ?? []
        leader = Self.heardLeader(statuses, members) ?? leader
        nodes = zip(answers, all).map { answer, original in
            switch answer.result {
            case .success(let status):
                let address = members.first { $0.id == status.id }?.address ?? answer.endpoint
                return Node(id: status.id.rawValue, address: address, status: status, answeredAt: answer.endpoint)
            case .failure(let error):
                let id = members.first { $0.address == answer.endpoint }?.id.rawValue
                return Node(
                    id: id, address: answer.endpoint, status: nil, problem: error.message,
                    outsider: try? original.result.get())
            }
        }
        for member in members where !nodes.contains(where: { $0.id == member.id.rawValue }) {
            guard let other = nodes.first(where: { $0.answeredAt == member.address })?.id else { continue }
            let problem = "\(member.address): node \(other) answers there"
            nodes.append(Node(id: member.id.rawValue, address: member.address, status: nil, problem: problem))
        }
        for at in nodes.indices {
            guard let member = members.first(where: { $0.id.rawValue == nodes[at].id }) else { continue }
            (nodes[at].zone, nodes[at].isWitness) = (member.zone, member.isWitness)
        }
        nodes.sort { ($0.id ?? .max, $0.address) < ($1.id ?? .max, $1.address) }
    }

    /// The nodes as they have answered, with those of other generations.
    var shownNodes: [Node] {
        let shown = nodes.map { node in
            guard let status = node.outsider else { return node }
            return Node(
                id: status.id.rawValue, address: node.address, status: status, problem: node.problem, zone: node.zone)
        }
        return shown.sorted { ($0.id ?? .max, $0.address) < ($1.id ?? .max, $1.address) }
    }

    /// The leader that has not answered, but that enough voters of the newest term hear to make a majority with it.
    private static func heardLeader(_ statuses: [MemberStatus], _ members: [MemberStatus.Member]) -> UInt64? {
        let term = statuses.map(\.term).max()
        let voters = Set(members.filter(\.isVoter).map(\.id))
        let followers = statuses.filter { $0.term == term && $0.role == "follower" && $0.leader != nil }
        guard let id = followers.first?.leader?.id, !statuses.contains(where: { $0.id == id }) else { return nil }
        return voters.intersection(followers.map(\.id) + [id]).count * 2 > voters.count ? id.rawValue : nil
    }

    /// What to say about a leader that has not answered; nil if one has.
    var leaderNote: String? {
        guard leading == nil else { return nil }
        if let leader { return "node \(leader) leads, as its followers say, but does not answer this client" }
        let silent = nodes.filter { $0.status == nil }.compactMap(\.id)
        for status in nodes.compactMap(\.status) where status.term.rawValue == term {
            guard let heard = status.leader?.id, silent.contains(heard.rawValue) else { continue }
            return
                "node \(status.id) hears node \(heard) as leader, but too few members answer this client to confirm that"
        }
        return "no leader"
    }

    /// Says who runs which program, if they differ.
    private var releaseNote: String? {
        let releases = Dictionary(grouping: nodes.compactMap(\.status)) { $0.release ?? "an unnamed one" }
        guard releases.count > 1 else { return nil }
        let parts = releases.sorted { $0.key < $1.key }.map { "\($0.key) on \($0.value.map(\.id).named)" }
        return "the programs differ: \(parts.joined(separator: "; "))"
    }

    var safeguards: SafeguardView {
        SafeguardView(members: shownNodes.compactMap(\.status).map { ($0.id, $0.safeguards) })
    }

    /// The backups of another generation do not count.
    var missingBackupsLine: String? {
        SafeguardView(members: nodes.compactMap(\.status).map { ($0.id, $0.safeguards) }).missingBackupsLine
    }

    /// The members that raise the versions only on request.
    var holders: [NodeID] { nodes.compactMap(\.status).filter(\.holdsVersion).map(\.id) }

    /// Warns of members that would end a hold as soon as they lead; nil if all or none hold the versions.
    var partialHoldNote: String? {
        let statuses = nodes.compactMap(\.status)
        let raisers = statuses.filter { status in
            !status.holdsVersion && status.members.contains { $0.id == status.id && !$0.isWitness }
        }
        guard !holders.isEmpty, !raisers.isEmpty else { return nil }
        return
            "the versions are not held by \(raisers.map(\.id).named), and rise when such a node leads; to keep the way back, set RAFT_HOLD_CLUSTER_VERSION=1 there too"
    }

    /// Says who holds the versions; nil if nobody does.
    static func note(ofHolders holders: [NodeID]) -> String? {
        holders.isEmpty
            ? nil
            : "the versions are held by \(holders.named) (--hold-cluster-version): while such a node leads, only `raft cluster version N` raises that of the cluster, and only `raft program version N` that of the program"
    }

    /// The addresses of members that the answers name and that were not asked themselves.
    static func missing(
        _ answers: [(endpoint: String, result: Result<MemberStatus, RaftClientError>)]
    ) -> [String] {
        let statuses = answers.compactMap { try? $0.result.get() }
        let asked = Set(answers.map(\.endpoint))
        var addresses: [String] = []
        for status in statuses {
            // Another generation may use the same ids.
            let own = status.safeguards?.generation
            let answered = statuses.filter { own == nil || $0.safeguards?.generation ?? own == own }.map(\.id)
            for member in status.members
            where !answered.contains(member.id) && !asked.contains(member.address)
                && !addresses.contains(member.address)
            {
                addresses.append(member.address)
            }
        }
        return addresses
    }

    var json: JSON {
        let mayFail: UInt64? = failureTolerance.flatMap { UInt64(exactly: $0) }
        let repairs: [String] = leading?.repairs ?? []
        let fields: [JSON.Field] = [
            .init("cluster", .string(cluster)), .init("leader", .number(leader)), .init("term", .number(term)),
            .init("mayFail", .number(mayFail)),
            .init("differing", .array(differing.map { .number($0) })),
            .init("nodes", .array(shownNodes.map(Self.json(of:)))),
            .init("differences", .array(safeguards.notes.map { .string($0) })),
            .init("repairs", .array(repairs.map { .string($0) })),
            .init("space", space?.json ?? .null),
            .init("permissions", permissions?.json ?? .null),
            .init("copies", leading?.copies?.json ?? .null),
            .init("brokenLinks", .array(brokenLinks.map(\.json))),
            .init("zoneRisks", .array(MemberView(self).zoneRisks.map { .string($0) })),
            .init("writeStop", .string(differences.writeStop)), .init("closed", differences.closedIDs),
            .init("overload", .string(leading?.overload)),
        ]
        return .object(fields + (leading?.application?.fields ?? []))
    }

    private static func json(of node: Node) -> JSON {
        .object([
            .init("id", .number(node.id)), .init("address", .string(node.address)),
            .init("role", .string(node.status?.role)),
            .init("term", .number(node.status?.term.rawValue)),
            .init("last", .number(node.status?.last.index.rawValue)),
            .init("commit", .number(node.status?.commit.rawValue)),
            .init("applied", .number(node.status?.applied.rawValue)),
            .init("snapshot", .number(node.status?.snapshot.rawValue)),
            .init("reachable", .bool(node.status != nil)),
            .init("diskFull", node.status.map { .bool($0.logShortage != nil) } ?? .null),
            .init(
                "certificateDaysLeft",
                .number(node.status?.certificates.map { UInt64(clamping: $0.daysLeft) })),
            .init(
                "backupSecondsAgo",
                .number(
                    node.status?.backups?.newest.map { UInt64(clamping: $0.age.components.seconds) }
                )
            ),
            .init("backupProblem", .string(node.status?.backups?.problem)),
            .init("snapshotProblem", .string(node.status?.snapshotProblem)),
            .init("noLeaderReason", .string(node.status?.noLeaderReason)),
            .init("unavailableReason", .string(node.status?.unavailableReason)),
            .init("release", .string(node.status?.release)),
            .init("generation", SafeguardView.json(ofGeneration: node.status?.safeguards?.generation)),
            .init("zone", .string(node.zone)),
        ])
    }

    var table: Table {
        let hasZones = nodes.contains { $0.zone != nil }
        var table = Table(
            ["NODE", "ADDRESS", "ROLE"] + (hasZones ? ["ZONE"] : []) + ["TERM", "LAST", "COMMIT", "APPLIED", "CERT"])
        for node in shownNodes {
            let id = node.id.map(String.init) ?? "?"
            let zone: [Table.Cell] = hasZones ? [.init(node.zone ?? "-")] : []
            guard let status = node.status else {
                table.add([.init(id), .init(node.address), .init(node.role, .red)] + zone)
                continue
            }
            let style: Table.Style =
                switch status.role {
                case "leader": .green
                case "stopped": .red
                default: .plain
                }
            var cells: [Table.Cell] = [.init(id), .init(node.address), .init(node.role, style)]
            cells += zone
            cells += [
                .init("\(status.term)"), .init("\(status.last.index)"), .init("\(status.commit)"),
                .init("\(status.applied)"),
                .init(
                    status.certificates?.timeLeft() ?? "?",
                    status.certificates?.problem == nil ? .plain : .red),
            ]
            table.add(cells)
        }
        return table
    }

    /// - Parameter zones: in how many zones each write must be on disk.
    static func note(ofTolerance count: Int, zones: Int) -> String {
        guard count < 0 else { return "\(count) more voter\(count == 1 ? "" : "s") may fail" }
        return zones > 1
            ? "the leader does not reach enough members: a write needs a majority of the voters, and copies in \(zones) zones; to go on without a lost zone, lower the number with `raft member copies`"
            : "the leader does not reach a majority of the voters"
    }

    /// The age and place of the newest regular backup; nil if no node makes any.
    private var backupNote: String? {
        let makers = nodes.filter { $0.status?.backups != nil }
        guard !makers.isEmpty else { return nil }
        let ages = makers.compactMap { node in node.status?.backups?.newest.map { (age: $0.age, node.id ?? 0) } }
        guard let newest = ages.min(by: { $0.age < $1.age }) else { return "there is no regular backup yet" }
        return "the newest backup is \(Self.age(newest.age)) old, on node \(newest.1)"
    }

    /// A time in a unit that suits it, such as `25 h`.
    static func age(_ time: Duration) -> String {
        let (seconds, minutes) = (time.components.seconds, time.components.seconds / 60)
        if seconds < 120 { return "\(seconds) s" }
        return minutes < 120 ? "\(minutes) min" : minutes < 2880 ? "\(minutes / 60) h" : "\(minutes / 1440) days"
    }

    /// Says which leaders cannot work with a node that answers here, and why. Two clusters of one name have two leaders.
    private func leadersWithout(_ node: Node) -> [String] {
        guard let status = node.status, !status.isRemoved else { return [] }
        return nodes.compactMap(\.status).filter { $0.role == "leader" }.flatMap { leader in
            leader.peers.filter { $0.id == status.id }.flatMap { peer in
                [
                    peer.failure.map { "node \(leader.id) leads, but cannot reach node \(peer.id): \($0)" },
                    peer.incompatibility.map { "node \(peer.id) gets no entries from node \(leader.id): it \($0)" },
                    peer.stall.map { "node \(peer.id) answers but does not catch up: it \($0)" },
                ].compactMap(\.self)
            }
        }
    }

    /// Names the broken links, and the voters that are needed meanwhile: the leader's tolerance counts only its own links.
    private var linkNotes: [String] {
        let notes = BrokenLink.sentences(brokenLinks, noun: "node")
        guard !notes.isEmpty, let leading, failureTolerance ?? 0 > 0 else { return notes }
        let needed = leading.members.filter { $0.isVoter && refusal(ofStopping: [$0.id]) != nil }.map(\.id)
        return needed.isEmpty ? notes : notes + ["until that is repaired, \(needed.named) must not stop or fail"]
    }

    /// Further lines below the table.
    var notes: [String] {
        var notes = [conflict, leaderNote, differences.writeStop, leading?.overload].compactMap(\.self)
        if let leading, let count = leading.failureTolerance {
            let isFull = count < 0 && nodes.contains { $0.status?.logShortage != nil }
            notes.append(
                isFull
                    ? "too few voters can store entries"
                    : Self.note(ofTolerance: count, zones: leading.policy.durableZones))
        }
        notes += linkNotes + (leading?.handicaps ?? [])
        if let warning = leading?.copies?.warning { notes.append(warning) }
        // A closed member gives its own reason below.
        let closed = differences.closed.map(\.id.rawValue)
        let unexplained = differing.filter { !closed.contains($0) }
        if !unexplained.isEmpty {
            let list = unexplained.map { "node \($0)" }.joined(separator: ", ")
            notes.append("\(list): the state differs from that of the other members; see the leader's log")
        }
        notes += leading?.application?.notes ?? []
        notes += leading?.repairs ?? []
        let members = MemberView(self)
        notes += members.zoneRisks + members.zoneProblems
        if let held = Self.note(ofHolders: holders) { notes.append(held) }
        if let partialHoldNote { notes.append(partialHoldNote) }
        if let releaseNote { notes.append(releaseNote) }
        if let backupNote { notes.append(backupNote) }
        notes += space?.notes ?? []
        notes += permissions?.notes ?? []
        for node in shownNodes {
            let name = node.id.map { "node \($0)" } ?? node.address
            // The client's message already begins with the address.
            if let problem = node.problem {
                let isStranger = node.id == nil && nodes.contains { $0.status?.members.isEmpty == false }
                notes.append(
                    (problem.hasPrefix("\(name): ") ? problem : "\(name): \(problem)")
                        + (isStranger
                            ? "; no member has this address: if one has moved, correct the context file" : ""))
            }
            notes += leadersWithout(node)
            if node.status?.isRemoved == true {
                notes.append(
                    "\(name) was removed from the cluster; stop it, or add it again with an empty data directory")
            }
            if let shortage = node.status?.logShortage { notes.append("\(name): its disk is full: \(shortage)") }
            if let problem = node.status?.certificates?.problem { notes.append("\(name): \(problem)") }
            if node.status?.activity?.damageCount ?? 0 > 0 {
                notes.append("\(name) is repairing damaged files; see its log")
            }
            if let problem = node.status?.backups?.problem { notes.append("\(name) makes no backups: \(problem)") }
            if let problem = node.status?.snapshotProblem { notes.append("\(name) makes no snapshots: \(problem)") }
            if let reason = node.status?.noLeaderReason { notes.append("\(name) finds no leader: \(reason)") }
            if let reason = node.status?.unavailableReason, node.status?.isRemoved == false {
                notes.append("\(name) serves no clients: \(reason)")
            }
            if let reason = node.status?.stopReason { notes.append("\(name) has stopped: \(reason)") }
        }
        return notes.map { MemberText.escaped($0) }
    }
}
