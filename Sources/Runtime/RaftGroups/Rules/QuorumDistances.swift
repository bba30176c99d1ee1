internal import Raft

/// Compares the voters of a group by their round trips to a quorum.
///
/// A host is *near* within one margin of the best one, and *far* beyond two. Between them it gets no group and may keep
/// those that it has, so that a round trip that wavers moves nothing back and forth.
struct QuorumDistances {
    /// Differences up to this arise within one data center, or on one busy machine.
    static let noise = Duration.milliseconds(4)

    /// Whether a round trip will soon be known that could undo a decision.
    private(set) var isMeasuring = false
    private var times: [NodeID: Duration] = [:]

    init(of voters: [NodeID], _ links: HostLinks) {
        // A host before 0.6.0 would hand groups to far hosts again, so beside it all count as near.
        guard links.areReported(by: voters) else { return }
        isMeasuring = links.isMeasuring(among: voters)
        for voter in voters { times[voter] = links.roundTripToQuorum(from: voter, of: voters) }
    }

    /// Includes the hosts whose distance is not known.
    func nearest(of hosts: [BalanceRules.Host]) -> [BalanceRules.Host] {
        hosts.filter { !exceeds($0, bestOf: hosts, marginCount: 1) }
    }

    func isFar(_ host: BalanceRules.Host, comparedWith others: [BalanceRules.Host]) -> Bool {
        exceeds(host, bestOf: others, marginCount: 2)
    }

    private func exceeds(_ host: BalanceRules.Host, bestOf hosts: [BalanceRules.Host], marginCount: Int) -> Bool {
        guard let time = times[host.id], let best = hosts.compactMap({ times[$0.id] }).min() else { return false }
        let margin = best / 4 + Self.noise
        return time > best + margin * marginCount
    }
}
