internal import Raft
package import RaftStorage

extension GroupHost {
    /// Returns a scrubber for the log and the snapshots of all groups. Stop it before the host.
    package func makeScrubber() -> Scrubber {
        Scrubber(log, interval: template.scrubInterval) { [self] in
            var members: [Incarnation: Scrubber.Member] = [:]
            if case let failures = failures, !failures.isEmpty {
                for (replica, header) in log.contents.replicas where failures[header.name] != nil {
                    members[replica] = .init(node: nil, snapshots: log.snapshots(of: replica))
                }
            }
            for group in allGroups.values {
                members[group.incarnation] = .init(node: group.node, snapshots: group.snapshots)
            }
            return members
        }
    }
}
