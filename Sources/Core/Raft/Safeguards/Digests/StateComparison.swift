/// A leader's comparison of the members' states. Finds the members whose state differs from the others' after the same
/// entry.
///
/// It cannot tell which state is right, only which one most members have.
struct StateComparison: Sendable {
    private struct Row: Sendable {
        let index: LogIndex
        var digests: [(member: NodeID, value: UInt64)] = []

        func digest(of member: NodeID) -> UInt64? { digests.first { $0.member == member }?.value }

        /// The digest that a majority of `voters` has. One member alone is no majority.
        func majority(of voters: [NodeID]) -> UInt64? {
            digests.map(\.value).first { value in
                let group = digests.filter { $0.value == value }.map(\.member)
                return group.count > 1 && 2 * group.count(where: voters.contains) > voters.count
            }
        }
    }

    private static let maximumCount = 16
    /// In order of index. A member that lags reports digests of earlier entries than the others.
    private var rows: [Row] = []
    /// The members whose state differs from that of the largest group, ordered by id. Without a largest group, every
    /// compared member.
    private(set) var differing: [NodeID] = []
    /// For each member that differs from a largest group, the members of that group.
    private(set) var outvoted: [NodeID: [NodeID]] = [:]
    /// The last entry after which at least two members were compared.
    private(set) var comparedIndex: LogIndex = 0
    /// When each member was last sent a snapshot in place of its state.
    var repairedAt: [NodeID: Instant] = [:]

    /// The member's digest at the last entry on which a majority of `voters` agrees, if it has another one. One member alone
    /// outvotes nobody.
    func losingDigest(of member: NodeID, voters: [NodeID]) -> StateDigest? {
        for row in rows.reversed() {
            guard let own = row.digest(of: member), let majority = row.majority(of: voters) else { continue }
            return majority == own ? nil : StateDigest(index: row.index, value: own)
        }
        return nil
    }

    /// The members that differ from the leader, if no state has a majority. That is known only for an entry after which every
    /// voter has reported: a silent one might agree with anybody.
    func dissenters(from leader: NodeID, voters: [NodeID]) -> [TieBreak.Verdict] {
        for row in rows.reversed() {
            guard row.majority(of: voters) == nil else { return [] }
            guard row.digests.count > 1, voters.allSatisfy({ row.digest(of: $0) != nil }),
                let own = row.digest(of: leader)
            else { continue }
            return differing.compactMap { member in
                guard let value = row.digest(of: member), value != own else { return nil }
                return TieBreak.Verdict(member: member, digest: StateDigest(index: row.index, value: value))
            }
        }
        return []
    }

    /// Records a member's digest of its own state. The same digest may arrive more than once.
    ///
    /// - Returns: A message for the operator if another member is found to differ.
    mutating func note(_ digest: StateDigest, of member: NodeID) -> String? {
        var place = rows.count
        while place > 0, rows[place - 1].index > digest.index { place -= 1 }
        if place > 0, rows[place - 1].index == digest.index {
            place -= 1
        } else {
            // Older than every digest known of the others. The member will be compared again once it has caught up.
            if place == 0, rows.count >= Self.maximumCount { return nil }
            rows.insert(Row(index: digest.index), at: place)
            if rows.count > Self.maximumCount {
                rows.removeFirst()
                place -= 1
            }
        }
        guard !rows[place].digests.contains(where: { $0.member == member && $0.value == digest.value }) else {
            return nil
        }
        rows[place].digests.removeAll { $0.member == member }
        rows[place].digests.append((member, digest.value))
        guard rows[place].digests.count > 1 else { return nil }
        return compare(rows[place])
    }

    private mutating func compare(_ row: Row) -> String? {
        comparedIndex = max(comparedIndex, row.index)
        var groups: [[NodeID]] = []
        var values: [UInt64] = []
        for (member, value) in row.digests.sorted(by: { $0.member < $1.member }) {
            if let group = values.firstIndex(of: value) {
                groups[group].append(member)
            } else {
                values.append(value)
                groups.append([member])
            }
        }
        groups.sort { $0.count > $1.count }
        var agreeing = groups.count == 1 || groups[0].count > groups[1].count ? groups[0] : []
        if agreeing.isEmpty {
            // A member that was outvoted earlier does not cast doubt on the others. An earlier tie proves nothing.
            let trusted = groups.filter { group in group.contains { outvoted[$0] == nil } }
            if trusted.count == 1 { agreeing = trusted[0] }
        }
        let others = row.digests.map(\.member).filter { !agreeing.contains($0) }.sorted()
        for member in agreeing { outvoted[member] = nil }
        for member in others where !agreeing.isEmpty { outvoted[member] = agreeing }
        let now = (differing.filter { !agreeing.contains($0) && !others.contains($0) } + others).sorted()
        guard now != differing else { return nil }
        let isNew = now.contains { !differing.contains($0) }
        differing = now
        guard isNew else { return nil }
        let what =
            !agreeing.isEmpty
            ? "the state of \(Self.names(others)) differs from that of \(Self.names(agreeing))"
            : "\(Self.names(others)) have different states, and it is unknown which one is right"
        return
            "\(what), although all have applied the same entries through \(row.index). Check that they run the same build; see \"State divergence\" in docs/operations/repair.md"
    }

    private static func names(_ members: [NodeID]) -> String {
        (members.count == 1 ? "node " : "nodes ") + members.map { "\($0)" }.joined(separator: " and ")
    }
}
