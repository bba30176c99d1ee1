internal import Raft

/// Decides whether a host may continue a group from its own replica, by what the other hosts answer.
///
/// Two hosts that reach each other must never both recover a group, and no recovery may leave behind a replica that holds
/// more. `RecoveryPlan` makes the last comparison with the running replicas, once this host's own has stopped.
struct RecoveryRules {
    enum Decision: Equatable {
        case recover(comparing: [Survivor])
        /// This host is the only voter.
        case alreadyRecovered
        case wait(because: String)
        case refuse(RaftError)
    }

    var name: String
    var cluster: String
    /// The host that is asked to recover.
    var id: NodeID
    var own: GroupReport
    var reports: Reports
    /// The hosts that run and can be reached, but have not answered.
    var busyHosts: [NodeID] = []
    /// Whether neither the host nor its replica is starting or ending.
    var isSettled = true
    /// See ``HostMemory/subscript(isOutdated:)``.
    var isOutdated = false

    func decide() -> Decision {
        // It may be busy with its own recovery.
        if let busy = busyHosts.first { return .wait(because: "host \(busy) has not answered") }
        // It may hold more, complete the majority, or be the recovered group.
        if let late = reports.first(where: \.report.isStarting)?.host {
            return .wait(because: "the replica on host \(late) is starting")
        }
        guard isSettled else { return .wait(because: "its replica is starting or ending") }
        guard own.knowledge == .replica else {
            return .refuse(RaftError(.unknownNode, "host \(id) has no replica of group \(name) to recover from"))
        }
        if own.configuration?.isSoleVoter(id) == true, !isOutdated { return .alreadyRecovered }
        let evidence = EndingRules.ending(of: (id, own), in: reports)
        if evidence?.by.report.knowledge == .deleted || own.configuration?.hasEnded == true {
            return .refuse(FoundingRules.deleted(name))
        }
        if let leader = reports.first(where: { $0.host == $0.report.leader })?.host {
            return refuse("host \(leader) leads group \(name)")
        }
        if let other = evidence?.by.host {
            return refuse("group \(name) was recovered on host \(other)")
        }
        if let (host, better) = EndingRules.stoppedReplica(holdingMoreThan: (id, own), in: reports) {
            return refuse(
                "host \(host) holds more of group \(name): its log ends at \(better.last), that of host \(id) at \(own.last). Its replica has stopped: restart that host, or recover there. To go on without it, set it aside with `raft group delete \(name) --on \(host)`"
            )
        }
        let others = survivors
        // Of the hosts with the longest log, only the one with the lowest id may recover.
        if let equal = others.first(where: { $0.last == own.last && $0.node < id }),
            !others.contains(where: { $0.last > own.last })
        {
            return refuse(
                "host \(equal.node) holds as much of group \(name), and has a lower id; if a majority is lost, recover there"
            )
        }
        // That does not cover stopped replicas, or a log that has grown since its answer.
        if let rival = reports.first(where: { $0.host != id && $0.report.isRecovering })?.host {
            if rival < id { return refuse("group \(name) is being recovered on host \(rival)") }
            return .wait(because: "host \(rival) recovers it too")
        }
        return .recover(comparing: others)
    }

    /// The other running replicas of the same generation.
    private var survivors: [Survivor] {
        reports.compactMap { host, report in
            guard host != id, report.stopReason == nil, let configuration = report.configuration,
                own.generation == nil || report.generation == own.generation
            else { return nil }
            return Survivor(
                cluster: cluster, node: host, incarnation: report.incarnation, hardState: HardState(),
                last: report.last, snapshot: nil, configuration: configuration, configurationID: .zero)
        }
    }

    private func refuse(_ reason: String) -> Decision {
        .refuse(RaftError(.invalidConfiguration, "recovery refused: \(reason)"))
    }

    /// Whether an operator may set a replica aside: it has stopped, or another group of its name has a leader.
    static func mayDiscard(_ own: GroupReport, _ reports: Reports) -> Bool {
        if own.stopReason != nil { return true }
        guard let generation = own.generation else { return false }
        return reports.contains { $0.host == $0.report.leader && $0.report.generation != generation }
    }
}
