package import Raft
package import RaftTransport

extension MemberStatus {
    /// What a node has done since it started. The difference of two of them gives rates.
    package struct Activity: Hashable, Sendable {
        /// The time since the node started. It is shorter than before only if the node has started again.
        package var uptime: Duration
        /// Clients' calls that were answered: those that may change the state, and all others.
        package var writeCount: UInt64 = 0
        package var readCount: UInt64 = 0
        /// Clients' calls that the node could not serve.
        package var failureCount: UInt64 = 0
        /// The latencies of a part of these calls, and of all syncs of the log.
        package var writes = LatencyCounts()
        package var reads = LatencyCounts()
        package var syncs = LatencyCounts()
        package var connectionCount: UInt64 = 0
        package var logBytes: UInt64 = 0
        /// The size and free space of the file system with the data directory; 0 if they are unknown.
        package var diskBytes: UInt64 = 0
        package var freeDiskBytes: UInt64 = 0
        /// How often log and snapshots were reread, and how much of the damage that was found is not repaired yet.
        package var scrubCount: UInt64 = 0
        package var damageCount: UInt64 = 0
        package var space = Space()
        /// Empty on a node without keys, and on one that does not serve yet.
        package var encodedPermissions: [UInt8] = []

        package init(uptime: Duration) { self.uptime = uptime }
    }

    /// How much of its budget a key-value state uses. All is 0 on other nodes.
    package struct Space: Hashable, Sendable {
        /// The size that counts for the quota.
        package var stateBytes: UInt64 = 0
        package var historyBytes: UInt64 = 0
        /// The lowest quota in the log and its member; 0 if there is none.
        package var quotaBytes: UInt64 = 0
        package var quotaMember: UInt64 = 0
        /// The quota of this node, and what a learner needs to become a voter.
        package var ownQuotaBytes: UInt64 = 0
        package var neededQuotaBytes: UInt64 = 0
        /// The files in the data directory that were set aside.
        package var leftoverBytes: UInt64 = 0

        package init() {}
    }

    /// A node's regular backups.
    package struct Backups: Hashable, Sendable {
        /// The newest complete backup of the cluster in the node's folder.
        package struct Newest: Hashable, Sendable {
            /// The last entry that it includes.
            package var index: LogIndex
            package var age: Duration
            package init(index: LogIndex, age: Duration) {
                self.index = index
                self.age = age
            }
        }

        /// The time between two backups of the cluster.
        package var interval: Duration
        package var count: UInt64
        package var newest: Newest?
        package var isWriting: Bool
        /// Why the last attempt failed; nil if it succeeded or there was none.
        package var problem: String?

        package init(interval: Duration, count: UInt64, newest: Newest?, isWriting: Bool, problem: String?) {
            self.interval = interval
            self.count = count
            self.newest = newest
            self.isWriting = isWriting
            self.problem = problem
        }
    }
}
