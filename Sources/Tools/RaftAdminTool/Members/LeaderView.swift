/// Shows the leader, the members' preferences, and the progress of a leadership transfer.
struct LeaderView: Hashable {
    var cluster: String
    var leader: UInt64?
    var address: String?
    var term: UInt64
    var members: [MemberView.Row]
    var transfer: MemberStatus.Transfer?
    /// The zone in which the leader should be (`raft leader zone`).
    var preferredZone: String?

    init(_ status: ClusterStatus) {
        let view = MemberView(status)
        let leading = status.leading
        cluster = status.cluster
        leader = status.leader
        address = view.rows.first { $0.id == status.leader }?.address
        term = leading?.term.rawValue ?? status.term
        members = view.rows
        transfer = leading?.transfer
        preferredZone = view.policy.preferredZone
    }

    var table: Table {
        var table = Table(["NODE", "ADDRESS", "STATE", "PREFERENCE", "LAG", "STEADY"])
        for row in members {
            table.add([
                .init("\(row.id)"), .init(row.address), .init(row.state, row.isLeader ? .green : .plain),
                .init(row.isWitness ? "never" : row.preference.word), .init(row.lag.map { "\($0)" } ?? "?"),
                .init(row.isSteady.map { $0 ? "yes" : "no" } ?? "?"),
            ])
        }
        return table
    }

    /// The leader and its term, in one line.
    var headline: String {
        guard let leader else { return "no leader; the highest term seen is \(term)" }
        return "node \(leader)\(address.map { " at \(MemberText.escaped($0))" } ?? "") leads term \(term)"
    }

    /// The progress of a leadership transfer; nil when there is none.
    var progress: String? {
        transfer.map { transfer in
            transfer.isTold
                ? "the leader has asked node \(transfer.target) to start an election"
                : "node \(transfer.target) is catching up: \(transfer.lag) entries to go"
        }
    }

    /// Further lines below the table.
    var notes: [String] {
        var notes: [String] = []
        if let preferredZone {
            notes.append(
                MemberView.problem(ofPreferredZone: preferredZone, among: members)
                    ?? "the leader should be in zone \(preferredZone)")
        }
        if let progress { notes.append(progress) }
        return notes
    }

    var json: JSON {
        .object([
            .init("cluster", .string(cluster)), .init("leader", .number(leader)), .init("address", .string(address)),
            .init("term", .number(term)), .init("preferredZone", .string(preferredZone)),
            .init(
                "transfer",
                transfer.map {
                    .object([
                        .init("target", .number($0.target.rawValue)), .init("told", .bool($0.isTold)),
                        .init("lag", .number($0.lag)),
                    ])
                } ?? .null),
            .init(
                "members",
                .array(
                    members.map {
                        .object([
                            .init("id", .number($0.id)), .init("voter", .bool($0.isVoter)),
                            .init("leader", .bool($0.isLeader)), .init("preference", .string($0.preference.word)),
                            .init("lag", .number($0.lag)), .init("steady", $0.isSteady.map { .bool($0) } ?? .null),
                        ])
                    })),
        ])
    }
}
