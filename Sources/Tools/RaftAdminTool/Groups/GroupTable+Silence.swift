// What the hosts that answer tell about those that do not.

extension GroupTable {
    var silentEndpoints: [String] { hosts.filter { $0.result.failure != nil }.map(\.endpoint) }

    private var knownHosts: Set<NodeID> {
        let members: [NodeID] = rows.flatMap { $0.replica.voters + $0.replica.learners }
        return Set(members).union(lists.map(\.host)).union(lists.flatMap(\.knownHosts))
    }

    /// A host that is starting names no others, so silent ones can then merely be counted.
    private var namesAllHosts: Bool { silentEndpoints.isEmpty || lists.allSatisfy { !$0.knownHosts.isEmpty } }

    /// How many groups have no replica on a host that answers; nil unless the hosts run actors.
    var unseenGroupCount: Int? {
        guard let count = lists.map(\.fixedGroupCount).max(), count > 0 else { return nil }
        return max(Int(clamping: count) - rows.count, 0)
    }

    /// Refuses an id that no host knows.
    func checkExistence(of ids: [NodeID]) throws(Failure) {
        let known = knownHosts
        guard namesAllHosts, let unknown = ids.first(where: { !known.contains($0) }) else { return }
        throw Failure(
            .absent, "there is no host \(unknown), or it is forgotten already; the hosts are \(known.sorted())")
    }

    /// Says which hosts are silent, unless all of them are expected to be.
    func silence(besides expected: [NodeID]) -> String? {
        let answering = lists.map(\.host)
        let others = knownHosts.subtracting(answering).subtracting(expected).sorted()
        if !others.isEmpty { return "\(Self.name(others)) did not answer" }
        if namesAllHosts || silentEndpoints.count <= Set(expected).subtracting(answering).count { return nil }
        return "\(silentEndpoints.joined(separator: ", ")) did not answer"
    }

    /// The same, but nil if the silent hosts cannot hide a group or a member: all groups are known, and their leaders answer.
    func doubtAboutGroups(besides expected: [NodeID]) -> String? {
        let isComplete = unseenGroupCount == 0 && rows.allSatisfy { $0.replica.role == NodeRole.leader.rawValue }
        return isComplete ? nil : silence(besides: expected)
    }

    /// Such as "host 1" or "hosts 1, 4".
    static func name(_ ids: [NodeID]) -> String {
        (ids.count == 1 ? "host " : "hosts ") + ids.map { "\($0)" }.joined(separator: ", ")
    }
}
