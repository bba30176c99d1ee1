/// A leader's comparison of the members' states. Finds the members whose state differs from the others' after the same
/// entry.
///
/// It cannot tell which state is right; a ``Jury`` chooses one.
struct StateComparison: Sendable {
    private struct Row: Sendable {
        let index: LogIndex
        var digests: [(member: NodeID, value: UInt64)] = []

        func digest(of member: NodeID) -> UInt64? { digests.first { $0.member == member }?.value }

        /// The digest that a majority of `voterCount` voters has, of which only `counted` count. One member alone is no majority.
        func majority(among counted: [NodeID], of voterCount: Int) -> UInt64? {
            digests.map(\.value).first { value in
                let group = digests.filter { $0.value == value }.map(\.member)
                return group.count > 1 && 2 * group.count(where: counted.contains) > voterCount
            }
        }

        /// Nil while that is not decided.
        func winner(_ jury: Jury) -> UInt64? {
            if let majority = majority(among: jury.ofLeadersBuild, of: jury.voters.count) { return majority }
            guard let own = digest(of: jury.leader) else { return nil }
            if majority(among: jury.voters, of: jury.voters.count) == own { return own }
            return jury.awaited?.allSatisfy { digest(of: $0) != nil } == true ? own : nil
        }
    }

    /// Who decides between different digests. A majority with the leader's build wins, because the leader's memory may be faulty.
    /// Otherwise the leader does, because it has answered.
    struct Jury {
        /// Those with a state.
        let voters: [NodeID]
        let leader: NodeID
        var ofLeadersBuild: [NodeID]
        /// The leader wins alone once these have reported, and so can no longer outvote it. Nil if it never does.
        var awaited: [NodeID]?

        init(voters: [NodeID], leader: NodeID) {
            self.voters = voters
            self.leader = leader
            ofLeadersBuild = voters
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

    /// The member's digest at the last entry for which the jury has decided, if it has lost there.
    func losingDigest(of member: NodeID, _ jury: Jury) -> StateDigest? {
        for row in rows.reversed() {
            guard let own = row.digest(of: member), let winner = row.winner(jury) else { continue }
            return winner == own ? nil : StateDigest(index: row.index, value: own)
        }
        return nil
    }

    mutating func forget(_ member: NodeID) {
        for at in rows.indices { rows[at].digests.removeAll { $0.member == member } }
        outvoted[member] = nil
        // Without a largest group, the others were in doubt only because of this member.
        differing.removeAll { id in
            id == member
                || !rows.contains { row in
                    row.digest(of: id).map { own in row.digests.contains { $0.value != own } } ?? false
                }
        }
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
