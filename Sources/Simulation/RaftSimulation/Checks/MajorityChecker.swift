internal import Raft

/// Invariant L13: A connected majority of the committed voters elects a leader within ten election timeouts, and
/// commits if it has the required zones, also while other members answer but store nothing. These voters must also be a
/// majority of the newest configuration in the most recent of their logs; `docs/internals/architecture.md` has the
/// exceptions. While a node is missing, a witness counts only if one of these voters has all entries that the witness
/// knows. No change of members that a leader accepts stops a cluster whose data is intact.
///
/// This is checked from time to time while faults go on. The same majority must be connected all the time, each node
/// with each other one. ``SafetyChecker/canElect(_:)`` has the other conditions. What the nodes think of their leader
/// counts for nothing: a witness remembers one for ever.
package final class MajorityChecker {
    /// Whether the network and the disks are good enough for elections to complete in the usual time.
    package var isFit: Bool
    /// A member of an older release may get no entries.
    private let hasOlderNodes: Bool
    private var majority: [NodeID] = []
    private var since: Int64 = 0
    /// When a running node was last seen with a fault.
    private var unsoundAt: Int64 = -1
    /// At the last check: the committed entries, the shortest log in the majority, the copies of committed entries on all
    /// nodes, and the pieces of snapshots.
    private var progress = (committed: 0, shortestLog: 0, copies: 0, pieces: 0)

    init(_ profile: ClusterProfile) {
        let layout = profile.layout
        // Timers that are derived from round trips are long enough for the distances.
        let timeout = layout.zoneCount > 0 ? layout.timingBounds : profile.configuration.electionTimeout
        let shortest = timeout.lowerBound.nanoseconds
        isFit =
            max(profile.network.lossPerMille, layout.lossPerMille) <= 10 && layout.bytesPerSecond == 0
            && profile.network.delay.upperBound * 6 < shortest && profile.diskLatency.upperBound * 6 < shortest
        hasOlderNodes = profile.ids.contains { profile.settings(of: $0).environment.supportedVersion != .newest }
    }

    /// - Parameter timeout: The longest election timeout of any node.
    func violation(
        _ nodes: [SimulatedNode], _ network: SimulatedNetwork, _ checker: SafetyChecker, timeout: Duration, now: Int64
    ) -> Violation? {
        guard isFit else { return nil }
        func node(_ id: NodeID) -> SimulatedNode { nodes[Int(id.rawValue) - 1] }
        func isSound(_ id: NodeID) -> Bool { node(id).isSound && node(id).checker === checker }
        let earlier = progress
        progress = (
            checker.committed.count, majority.map { checker.mirrors[$0]?.entries.count ?? 0 }.min() ?? 0,
            nodes.reduce(0) { $0 + min(checker.mirrors[$1.id]?.entries.count ?? 0, checker.committed.count) },
            network.snapshotPieceCount
        )
        let leaders = nodes.filter { $0.role == .leader && $0.checker === checker }
        let isIdle = leaders.contains { $0.node?.withStatus(\.last) == checker.committed.last?.id }
        // A commit may have to wait for a member that catches up.
        if isIdle || progress.committed != earlier.committed || (!leaders.isEmpty && progress != earlier) {
            since = now
            return nil
        }
        let isWhole =
            !majority.isEmpty && majority.allSatisfy(isSound) && checker.canElect(majority)
            && majority.allSatisfy { a in majority.allSatisfy { a == $0 || network.carries(a, $0) } }
        // A node may have restarted between two checks.
        since = majority.reduce(since) { max($0, node($1).startedAt) }
        guard isWhole, let configuration = checker.committedConfiguration else {
            let voters = (checker.committedConfiguration?.voters ?? []).filter(isSound)
            let groups = voters.map { first in
                voters.reduce(into: [first]) { found, next in
                    if !found.contains(next), found.allSatisfy({ network.carries($0, next) }) { found.append(next) }
                }
            }
            majority = groups.first(where: checker.canServe) ?? groups.first(where: checker.canElect) ?? []
            since = now
            return nil
        }
        let mustCommit = !hasOlderNodes && checker.canServe(majority)
        // A leader outside the majority may depend on a member that answers but stores nothing, and needs time to notice.
        if nodes.contains(where: { $0.isUp && !isSound($0.id) }) { unsoundAt = now }
        let noticing =
            leaders.isEmpty || unsoundAt < since ? 0 : Self.shortestStall + Self.reconnection + timeout.nanoseconds * 6
        if !mustCommit, !leaders.isEmpty { since = now }
        // A member with the preference `never` waits three times as long, and may be the only one that can win.
        let isPatient = configuration.members.contains { $0.preference == .never }
        let factor = (isPatient ? 3 : 1) * (checker.elections?.longestPace(among: majority) ?? 1)
        guard
            now - since > (timeout.nanoseconds * 10 + 1_000_000_000) * Int64(factor)
                + (leaders.isEmpty ? 0 : Self.reconnection) + noticing
        else {
            return nil
        }
        return Violation(
            invariant: "L13",
            text:
                "nodes \(majority) are a majority of \(configuration.voterSets), up and connected, but \(leaders.isEmpty ? "have had no leader" : "nothing was committed") for \((now - since) / 1_000_000) ms"
                + nodes.map { "\n  " + $0.line }.joined())
    }

    /// How long a leader waits at least for a member that answers, in nanoseconds.
    private static let shortestStall: Int64 = 10_000_000_000
    /// The longest pause of a leader before it connects to a member again, in nanoseconds.
    private static let reconnection = Configuration(id: 1).maximumBackoff.nanoseconds
}

extension SimulatedNode {
    /// Whether the node runs with intact data on a responsive disk.
    fileprivate var isSound: Bool {
        guard !isRotten, !isPaused, !fileSystem.isLimited, !fileSystem.hasStopped, diskLatency.upperBound < 100_000_000,
            max(hungUntil, pausedUntil) < scheduler.nanoseconds
        else { return false }
        return node?.withStatus { $0.role != .stopped && !$0.isRemoved } ?? false
    }
}
