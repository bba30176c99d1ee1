internal import Raft
internal import RaftProtocol
internal import RaftStorage

/// A single node beneath ``SharedServices``.
struct NodeStore<Machine: StateMachine>: ServedStore {
    let member: NodeServer.Member<Machine>
    let own: MachineServices
    let log: SegmentedLog
    let snapshots: SnapshotDirectory
    let backups: (any BackupOrigin)?
    /// Nil for a witness, and for a state in files without sessions.
    let memory: MemoryMeter?
    private var node: RaftNode<Machine> { member.node }

    /// A healthy member answers a read within a few milliseconds. The check of Kubernetes waits for a few seconds.
    private static var patience: Duration { .seconds(1) }

    func makeScrubber() -> (scrubber: Scrubber, disk: any Loop) {
        (Scrubber(log, snapshots, member.peers, of: node, interval: node.settings.scrubInterval), member.disk)
    }

    var nodeStatus: NodeStatus? { node.status }
    var links: MemberLinks { node.status.links ?? MemberLinks() }
    var access: (any AccessSource)? { own.access }
    var differences: [HeldResponse.Item] {
        [HeldResponse.Item.difference(in: node.status, group: "")].compactMap(\.self)
    }
    var gauges: [String: Double] {
        let missing = node.withStatus { $0.configuration.map { $0.members.count(where: $0.awaitsVote) } ?? 0 }
        let common = ["unavailable": node.unavailableReason == nil ? 0 : 1, "votes_missing": Double(missing)]
        return own.gauges().merging(common) { own, _ in own }.merging(memory?.gauges ?? [:]) { own, _ in own }
    }

    func observeHealth(_ done: @escaping @Sendable (HealthObservation) -> Void) {
        @Sendable func report(_ failure: RaftError?) { done(.node(readFailure: failure, node.status)) }
        // A witness has no state to read. It does its work as soon as it follows a leader.
        guard !node.settings.environment.isWitness else {
            let status = node.status
            return report(
                status.leader == nil ? RaftError(.notLeader, status.noLeaderReason ?? "there is no leader") : nil)
        }
        let closure = node.withStatus { $0.difference?.isIntended == true && $0.leader != nil ? $0.closure : nil }
        if let closure { return done(.closedOnPurpose(closure)) }
        node.readState(.linearizable, timeout: Self.patience) { _ in
            report(nil)
        } failure: { error in
            if [.stopped, .unavailable].contains(error.code) {
                done(.unavailable(error.message))
            } else {
                report(error)
            }
        }
    }
}
