internal import Raft

extension SimulatedNode {
    /// A line about the node's state, for reports.
    var line: String {
        guard let status = node?.status else {
            return "node \(id): down\(stopReason.map { ", because \($0)" } ?? "")\(isRotten ? ", rotten" : "")"
        }
        let peers = status.peers.map {
            " [\($0.id): match \($0.matchIndex), next \($0.nextIndex), \($0.inflightCount) out, \($0.isProbing ? "probing, " : $0.isReceivingSnapshot ? "snapshot, " : "")\($0.isReachable ? "reachable" : "lost"), heard \($0.sinceHeard)]"
        }
        return
            "node \(id): \(status.role) term \(status.currentTerm) log \(status.last) durable \(status.durableIndex) commit \(status.commitIndex) applied \(status.lastApplied) purged \(status.purged) snapshot \(status.snapshot.map { "\($0.last)" } ?? "none")\(isPaused ? ", paused" : "")\(peers.joined())"
    }
}

extension SimulatedNode {
    /// I15: a node that joined must store its incarnation before it stores any data. Otherwise, after the loss of its
    /// disk, the next incarnation could pass for the first.
    func checkJoining(_ status: NodeStatus) {
        let holds = members == nil && !isRecovered && (status.durableIndex > 0 || status.snapshot != nil)
        guard holds, peers?.incarnation(of: id) != status.incarnation else { return }
        checker.fail(
            "I15",
            "node \(id) joined with incarnation \(status.incarnation), but stored data before it stored the incarnation"
        )
    }

    /// The timers in force: those of the cluster's configuration, or the node's own.
    var timing: ClusterTiming {
        node?.withStatus { $0.configuration?.policy.timing }
            ?? ClusterTiming(
                heartbeatInterval: settings.heartbeatInterval, electionTimeout: settings.electionTimeout)
    }

    /// Whether the disk has had room, and has responded, long enough for the node to notice. The node checks once a
    /// second.
    var hasHadRoom: Bool {
        let enough: Int64 = 3_000_000_000
        let since = max(roomSince, pausedUntil, hungUntil)
        return !fileSystem.isLimited && !isWriting && scheduler.nanoseconds - since > enough
    }
}
