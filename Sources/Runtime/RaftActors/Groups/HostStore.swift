internal import RaftStorage

/// The replicas of a host beneath ``SharedServices``.
struct HostStore<Engine: ServingEngine>: ServedStore {
    let host: GroupHost<Engine.Replicated>
    let replicas: LocalReplicas<Engine>
    let memory: MemoryMonitor<Engine>?
    let disk: any Loop
    let backups: (any BackupOrigin)?

    func makeScrubber() -> (scrubber: Scrubber, disk: any Loop) { (host.makeScrubber(), disk) }

    var nodeStatus: NodeStatus? { nil }
    var links: MemberLinks { MemberLinks(unreached: host.status.unreachableHosts) }
    var access: (any AccessSource)? { nil }

    /// A bug may hit thousands of groups, and `raft group list` has them all.
    var differences: [HeldResponse.Item] {
        host.status.differingGroups.sorted().prefix(100).compactMap { name in
            host.group(name).flatMap { HeldResponse.Item.difference(in: $0.node.status, group: name) }
        }
    }

    var gauges: [String: Double] {
        let status = host.status
        var differingCount = 0
        var stopCount = 0
        var closedCount = 0
        var overloadCounts: [Overload: Int] = [:]
        for group in host.allGroups.values {
            group.node.withStatus { node in
                differingCount += node.differingMembers.count
                if node.leadsStoppedGroup { stopCount += 1 }
                if let cause = node.overload { overloadCounts[cause, default: 0] += 1 }
                if node.leadsWhileClosed { closedCount += 1 }
            }
        }
        let own: [String: Int] = [
            "groups": status.groupCount, "groups_led": status.leaderCount, "groups_resting": status.restingCount,
            "groups_leaderless": status.leaderlessCount, "groups_stopped": status.stoppedCount,
            "hosts_unreachable": status.unreachableHosts.count, "host_is_draining": status.isDraining ? 1 : 0,
            "groups_stalled": status.stalledGroups.count, "groups_moving": status.moves.count,
            "replicas_missing": status.missingCount, "host_is_stalled": status.problem == nil ? 0 : 1,
            "groups_misplaced": status.misplaced.count, "host_memory_bytes": status.memoryBytes,
            "log_live_bytes": status.liveLogBytes, "members_differing": differingCount, "write_stops": stopCount,
            "closed_leaders": closedCount, "overloaded_by_apply": overloadCounts[.apply] ?? 0,
            "overloaded_by_replication": overloadCounts[.replication] ?? 0,
        ]
        let timeout = ["host_election_timeout_seconds": status.electionTimeout / .seconds(1)]
        return replicas.gauges.merging(own.mapValues(Double.init)) { $1 }.merging(timeout) { $1 }
            .merging(memory?.gauges ?? [:]) { $1 }
    }

    func observeHealth(_ done: @escaping @Sendable (HealthObservation) -> Void) {
        let status = host.status
        done(.host(problem: status.problem, stalledGroups: status.stalledGroups, lack: status.lack))
    }
}
