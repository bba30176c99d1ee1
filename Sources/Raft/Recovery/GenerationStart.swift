/// Where the log of a restored or recovered key-value store begins. Releases before 0.4.0 did not record it.
package struct GenerationStart: Hashable, Sendable {
    /// It is stored as a removed member with one of these ids, which every release keeps and passes on.
    fileprivate static let restoreMark = NodeID(.max - 2)
    fileprivate static let recoveryMark = NodeID(.max - 3)

    package let index: LogIndex
    package let isRestore: Bool

    package init(index: LogIndex, isRestore: Bool) {
        self.index = index
        self.isRestore = isRestore
    }
}

extension ClusterConfiguration.Removed {
    fileprivate var isStart: Bool { id == GenerationStart.restoreMark || id == GenerationStart.recoveryMark }
    /// Whether this describes the generation, and no member.
    var isOfGeneration: Bool { isStart || id == ClusterConfiguration.ancestorMark }
}

extension [ClusterConfiguration.Removed] {
    /// Forgets the oldest members beyond `limit`. The records of the generation go last.
    func limited(to limit: Int) -> Self {
        var excess = count - limit
        guard excess > 0 else { return self }
        return filter { record in
            if record.isOfGeneration { return true }
            excess -= 1
            return excess < 0
        }.suffix(limit)
    }
}

extension ClusterConfiguration {
    package var generationStart: GenerationStart? {
        guard let record = removed.last(where: \.isStart), let index = record.incarnation?.rawValue else { return nil }
        return GenerationStart(index: LogIndex(index), isRestore: record.id == GenerationStart.restoreMark)
    }

    /// - Parameter applicationVersion: The least version of the commands that the new generation needs.
    package func recording(
        _ start: GenerationStart, applicationVersion: UInt32
    ) throws(RaftError) -> ClusterConfiguration {
        let record = Removed(
            id: start.isRestore ? GenerationStart.restoreMark : GenerationStart.recoveryMark,
            incarnation: Incarnation(rawValue: start.index.rawValue))
        var policy = policy
        policy.applicationVersion = max(policy.applicationVersion, applicationVersion)
        return try ClusterConfiguration(
            voterSets: voterSets, members: members, leaving: leaving,
            removed: (removed + [record]).limited(to: Self.maximumRemovedCount), leaseWindow: leaseWindow,
            historyID: historyID, policy: policy)
    }
}
