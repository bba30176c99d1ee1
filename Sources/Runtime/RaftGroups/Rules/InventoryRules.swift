internal import Raft

/// Decides whether a group misses a replica on a host, or one of its links.
enum InventoryRules {
    /// Why a group needs a host that has no replica of it; nil if it does not.
    ///
    /// A voter counts if its replica is among the answers. That another host reaches it is not enough, because beats go on
    /// saying so for a while after it has stopped.
    ///
    /// - Parameters:
    ///   - isRequired: whether the group must exist.
    ///   - wantedCount: the host is due to get a replica while the group has fewer running voters than this.
    ///   - lastingBreaks: see ``LinkHistory/lasting``. A voter behind such a link cannot answer, but the others have reached
    ///     it for longer than an old beat lasts.
    static func claim(
        on host: NodeID, _ reports: Reports, isRequired: Bool, wantedCount: Int, lastingBreaks: Set<BrokenLink>
    ) -> String? {
        guard let leader = EndingRules.leader(in: reports), let configuration = leader.report.configuration else {
            let isNamed = EndingRules.living(in: reports).contains { $0.report.configuration?.isVoter(host) == true }
            return isRequired || isNamed ? "it has no replica, and finds no leader" : nil
        }
        if configuration.hasEnded { return nil }
        // Also a learner: it may have been a voter whose refill was cut short.
        if configuration.contains(host) || configuration.voters.count < wantedCount { return "it has no replica" }
        let answering = Set(EndingRules.living(in: reports).map(\.host))
        let silent = configuration.voters.filter {
            !answering.contains($0) && !lastingBreaks.contains(BrokenLink(from: host, to: $0))
        }
        guard let first = silent.first, configuration.voters.count - silent.count < wantedCount else { return nil }
        return
            "it has no replica, and that on host \(first) does not answer; start that host, or retire it with `raft group replace-host`"
    }

    /// Asks ``StopRules`` whether a broken link of a host keeps another member of a group from stopping.
    static func lackOfLinks(
        on host: NodeID, in group: StopRules.Group, _ broken: Set<BrokenLink>, isRunning: (NodeID) -> Bool
    ) -> String? {
        var group = group
        for at in group.members.indices {
            let id = group.members[at].id
            group.members[at].answers = isRunning(id)
            group.members[at].unreached = broken.filter { $0.from == id }.map(\.to)
        }
        return StopRules.unreadiness(of: host, in: group, noun: "host")
    }
}
