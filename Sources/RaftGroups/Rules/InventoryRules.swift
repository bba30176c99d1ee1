internal import Raft

/// Decides whether a group misses a host that has no replica of it.
enum InventoryRules {
    /// Why a group needs a host that has no replica of it; nil if it does not.
    ///
    /// - Parameters:
    ///   - isRequired: whether the group must exist.
    ///   - wantedCount: the host is due to get a replica while the group has fewer voters than this.
    static func claim(on host: NodeID, _ reports: Reports, isRequired: Bool, wantedCount: Int) -> String? {
        guard let leader = EndingRules.leader(in: reports), let configuration = leader.report.configuration else {
            let isNamed = EndingRules.living(in: reports).contains { $0.report.configuration?.isVoter(host) == true }
            return isRequired || isNamed ? "it has no replica, and finds no leader" : nil
        }
        if configuration.hasEnded { return nil }
        // Also a learner: it may have been a voter whose refill was cut short.
        return configuration.contains(host) || configuration.voters.count < wantedCount ? "it has no replica" : nil
    }
}
