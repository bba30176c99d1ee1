/// Compares the voters of a cluster, or of one group on hosts, by their round trips to a quorum. Pure.
///
/// A voter is *near* within one margin of the best one, and *far* beyond two. Between them it gets no leadership and may keep
/// one that it has, so that a round trip that wavers moves nothing back and forth.
package struct QuorumDistances {
    /// The round trips from one member to those that it reaches; zero until they are measured. Empty until it reports.
    package typealias Report = [NodeID: Duration]

    /// Differences up to this arise within one data center, or on one busy machine.
    package static let noise = Duration.milliseconds(4)

    /// Whether a round trip will soon be known that could undo a decision.
    package private(set) var isMeasuring = false
    private var times: [NodeID: Duration] = [:]

    /// - Parameter report: Returns nil for a voter that is not heard.
    package init(of voters: [NodeID], report: (NodeID) -> Report?) {
        for voter in voters {
            var roundTrips = [Duration.zero]
            for other in voters where other != voter {
                // The lower of what the two ends report counts, so that all members use the same value.
                let reported = [report(voter)?[other], report(other)?[voter]].compactMap(\.self)
                if let time = reported.filter({ $0 > .zero }).min() {
                    roundTrips.append(time)
                } else if !reported.isEmpty {
                    isMeasuring = true
                }
            }
            times[voter] = roundTrips.sorted().dropFirst(voters.count / 2).first
        }
    }

    /// Also true if the distance is not known.
    package func isNear(_ voter: NodeID, comparedWith others: [NodeID]) -> Bool {
        !exceeds(voter, bestOf: others, marginCount: 1)
    }

    package func isFar(_ voter: NodeID, comparedWith others: [NodeID]) -> Bool {
        exceeds(voter, bestOf: others, marginCount: 2)
    }

    private func exceeds(_ voter: NodeID, bestOf others: [NodeID], marginCount: Int) -> Bool {
        guard let time = times[voter], let best = others.compactMap({ times[$0] }).min() else { return false }
        let margin = best / 4 + Self.noise
        return time > best + margin * marginCount
    }
}
