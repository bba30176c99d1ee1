internal import Raft
internal import RaftStorage

extension ReplicaManager {
    /// What this host knows of a group.
    nonisolated func report(_ name: String) -> GroupReport {
        guard let replica = self[name] else { return report(withoutReplica: name) }
        let failure = stopReason(of: name)
        var report = GroupReport(.replica, replica.incarnation)
        report.founding = replica.founding
        report.generation = replica.node?.clusterGenerationID
        report.stopReason = failure?.message
        report.isDamaged = failure?.code == .corrupt
        report.isOutvoted = replica.node?.gate.isOutvoted == true
        report.isRecovering = replica.recoveryCount > 0
        report.isStarting = report.stopReason == nil && replica.node?.withStatus { $0.role == .stopped } != false
        replica.node?.withStatus { status in
            report.configuration = status.configuration
            report.last = status.last
            report.leader = status.role == .leader ? id : status.leader?.id
            report.stalled = status.peers.filter { $0.stall != nil }.map(\.id)
        }
        if report.leader == id {
            report.progress = progress(towards: report.configuration?.learners ?? [], of: replica)
        }
        if replica.transport.isStopped { report.leader = nil }
        guard let stored = log.header(of: replica.incarnation) else { return report }
        // The other two keys hold facts about the replica itself.
        report.met = stored.peers.filter { $0.key != 0 && $0.key != id }.sorted { $0.key < $1.key }.map(\.value)
        guard report.isStarting || report.stopReason != nil else { return report }
        // A replica that does not run still holds what is on its disk.
        let configurations = stored.configurations.compactMap { try? ClusterConfiguration(decoding: $0.payload) }
        let first = replica.founding ?? (stored.configurations.first?.id.index == 1 ? configurations.first : nil)
        report.last = stored.last
        report.endBeforeDamage = log.endBeforeDamage(of: replica.incarnation)
        report.generation = report.generation ?? first?.bootstrapID ?? memory[generationOf: replica.incarnation]
        report.configuration = report.configuration ?? configurations.last
        return report
    }

    private nonisolated func progress(towards learners: [NodeID], of replica: Replica<Machine>) -> UInt64 {
        learners.reduce(0) { sum, learner in
            if let delivery = replica.transport.deliveries[learner] { return sum + delivery.progress }
            // Waiting behind other snapshots is not the learner's fault.
            return sum + (connections.isQueued(replica.transport, for: learner) ? UInt64(connections.beatCount) : 0)
        }
    }

    private nonisolated func report(withoutReplica name: String) -> GroupReport {
        let knowledge: GroupReport.Knowledge = tombstone(of: name).map { $0 == .left ? .left : .deleted } ?? .unknown
        var report = GroupReport(knowledge, FoundingRules.incarnation(founding: name, in: context.disk))
        if knowledge == .unknown { report.claim = memory[claim: name] } else { report.ended = memory[ended: name] }
        report.wasDeleted = deletedNames.contains(name)
        return report
    }
}
