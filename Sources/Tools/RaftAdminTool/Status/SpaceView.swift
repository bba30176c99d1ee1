/// How much of its quota a cluster uses, and whose quota that is.
struct SpaceView {
    private let newest: MemberStatus.Space
    private let quota: (byteCount: UInt64, member: UInt64)
    private let nodes: [(id: UInt64, isLearner: Bool, space: MemberStatus.Space)]

    /// Nil if no node reports a quota.
    init?(_ statuses: [MemberStatus]) {
        let reporting = statuses.filter { !$0.isRemoved && $0.activity?.space.ownQuotaBytes ?? 0 > 0 }
        nodes = reporting.map { ($0.id.rawValue, $0.role == "learner", $0.activity?.space ?? .init()) }
        let source = reporting.first { $0.role == "leader" } ?? reporting.max { $0.applied < $1.applied }
        guard let newest = source?.activity?.space else { return nil }
        // A large quota is not in the log until the state grows, and a voter in the log may be down.
        var quotas = nodes.filter { !$0.isLearner }.map { ($0.space.ownQuotaBytes, $0.id) }
        if newest.quotaBytes > 0 { quotas.append((newest.quotaBytes, newest.quotaMember)) }
        guard let lowest = quotas.min(by: { $0 < $1 }) else { return nil }
        (self.newest, quota) = (newest, lowest)
    }

    var json: JSON {
        .object([
            .init("usedBytes", .number(newest.stateBytes)), .init("historyBytes", .number(newest.historyBytes)),
            .init("quotaBytes", .number(quota.byteCount)), .init("quotaNode", .number(quota.member)),
        ])
    }

    /// Why a learner cannot become a voter; nil if it is large enough.
    func lackOfRoom(of id: UInt64) -> String? {
        guard let own = nodes.first(where: { $0.id == id && $0.isLearner })?.space.ownQuotaBytes,
            own < newest.neededQuotaBytes
        else { return nil }
        return
            "is too small to vote: its quota is \(Self.size(own)), and it needs \(Self.size(newest.neededQuotaBytes))"
    }

    var notes: [String] {
        var notes = [
            "\(Self.size(newest.stateBytes)) used of \(Self.size(quota.byteCount)), the quota of node \(quota.member); "
                + (newest.stateBytes >= quota.byteCount
                    ? "puts are refused" : "\(Self.size(newest.historyBytes)) of history")
        ]
        for (id, isLearner, space) in nodes {
            let own = Self.size(space.ownQuotaBytes)
            if let reason = lackOfRoom(of: id) {
                notes.append("node \(id) \(reason)")
            } else if isLearner, space.ownQuotaBytes < quota.byteCount / 16 * 15 {
                notes.append("node \(id) would lower the quota to \(own) as a voter")
            }
            if space.leftoverBytes >= 1 << 20 {
                notes.append(
                    "node \(id): \(Self.size(space.leftoverBytes)) of .broken files lower its default quota")
            }
        }
        return notes
    }

    static func size(_ byteCount: UInt64) -> String {
        let (shift, unit) = byteCount >= 1 << 30 ? (30, "GiB") : byteCount >= 1 << 20 ? (20, "MiB") : (10, "KiB")
        let tenths = (byteCount >> (shift - 10) & 1023) * 10 / 1024
        return "\(byteCount >> shift)\(tenths > 0 ? ".\(tenths)" : "") \(unit)"
    }
}

extension ClusterStatus {
    var space: SpaceView? { SpaceView(nodes.compactMap(\.status)) }
}
