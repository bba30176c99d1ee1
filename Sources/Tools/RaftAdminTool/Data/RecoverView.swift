/// Shows what `raft recover` is about to do, for the operator to confirm.
struct RecoverView {
    let plan: RecoveryPlan
    let data: String
    var damage: [String] = []
    var isDrill = false
    /// Nil if nobody was asked.
    var answers: [OldMember]?
    /// The losses that the operator has accepted.
    var losses: [String] = []

    private var survivor: Survivor { plan.survivor }

    /// The number of log entries that may not have been committed.
    private var uncertainCount: UInt64 {
        survivor.last.index.rawValue - (survivor.snapshot?.index.rawValue ?? 0)
    }

    private static func life(_ incarnation: Incarnation?) -> String {
        incarnation.map { "incarnation \($0)" } ?? "incarnation unknown"
    }

    var text: String {
        var rows: [(String, String)] = [
            ("node", "\(survivor.node) of cluster \(survivor.cluster), \(Self.life(survivor.incarnation)), in \(data)"),
            ("log", "ends at \(survivor.last)"),
            ("term", "\(survivor.hardState)"),
            ("committed", committed),
        ]
        for other in plan.others { rows.append(("compared", "node \(other.node): its log ends at \(other.last)")) }
        rows += asked.map { ("asked", $0) }
        rows += damage.map { ("damage", $0) }
        rows += losses.map { ("accepted loss", $0) }
        rows += [
            ("old members", "\(survivor.configuration), entry \(survivor.configurationID)"),
            ("new members", "\(plan.configuration), entry \(plan.id)"),
            (
                "new incarnation",
                "\(plan.incarnation) of node \(survivor.node); the result is a new cluster with the same name"
            ),
            ("supersedes", plan.configuration.successionText),
            ("may be lost", "acknowledged writes after \(survivor.last) that only the lost members hold"),
        ]
        if uncertainCount > 0 {
            rows.append(("may appear", "writes in these \(uncertainCount) entries that were never acknowledged"))
        }
        let lost = plan.lost.map { "node \($0.id) (\(Self.life($0.incarnation)))" }
        let ended = (Succession.isDrill(plan.mark) ? [] : lost) + ["node \(survivor.node) in \(data)"]
        if !isDrill { rows.append(("never start again", "\(ended.joined(separator: ", ")), on their old data")) }
        return Table(rows: rows.map { [$0, $1] }).text(color: false)
    }

    private var asked: [String] {
        guard let answers else {
            return [isDrill ? "nobody, in a drill" : "nobody yet; the program asks when it starts"]
        }
        let lines = answers.map { member in
            member.last.map { "node \(member.node): its log ends at \($0)" } ?? "node \(member.node): it runs"
        }
        return silent.isEmpty ? lines : lines + ["nodes \(silent): no answer, so they count as lost"]
    }

    private var silent: [NodeID] {
        guard let answers else { return [] }
        let heard = answers.map(\.node) + plan.others.map(\.node) + [survivor.node]
        return survivor.configuration.members.map(\.id).filter { !heard.contains($0) }
    }

    private var committed: String {
        let certain = survivor.snapshot.map { "through \($0), proved by a snapshot" } ?? "nothing proved by a snapshot"
        return uncertainCount == 0
            ? certain : "\(certain); the other \(uncertainCount) entries are treated as committed"
    }

    var json: JSON {
        func id(_ id: LogID) -> JSON { .string("\(id)") }
        func members(_ configuration: ClusterConfiguration) -> JSON {
            .array(
                configuration.members.map {
                    .object([
                        .init("id", .number($0.id.rawValue)), .init("address", .string($0.address)),
                        .init("voter", .bool(configuration.isVoter($0.id))),
                    ])
                })
        }
        return .object([
            .init("node", .number(survivor.node.rawValue)), .init("cluster", .string(survivor.cluster)),
            .init("data", .string(data)), .init("incarnation", .string("\(survivor.incarnation)")),
            .init("term", .number(survivor.hardState.currentTerm.rawValue)), .init("last", id(survivor.last)),
            .init("committed", survivor.snapshot.map(id) ?? .null), .init("uncertain", .number(uncertainCount)),
            .init("members", members(survivor.configuration)), .init("entry", id(survivor.configurationID)),
            .init("newMembers", members(plan.configuration)), .init("newEntry", id(plan.id)),
            .init(
                "supersedes",
                .array(
                    plan.configuration.ancestors.map {
                        .string(String($0, radix: 16))
                    })),
            .init("copies", .number(UInt64(survivor.configuration.policy.durableZones))),
            .init("newCopies", .number(UInt64(plan.configuration.policy.durableZones))),
            .init("damage", .array(damage.map { .string($0) })),
            .init("acceptedLosses", .array(losses.map { .string($0) })),
            .init("silent", .array(silent.map { .number($0.rawValue) })),
            .init(
                "lost",
                .array(
                    plan.lost.map {
                        .object([
                            .init("id", .number($0.id.rawValue)),
                            .init("incarnation", $0.incarnation.map { .string("\($0)") } ?? .null),
                        ])
                    })),
        ])
    }
}
