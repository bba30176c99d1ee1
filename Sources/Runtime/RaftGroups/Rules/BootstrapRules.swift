internal import Raft

/// Decides whether a host creates the groups of a new service.
///
/// An empty group in the place of a lost one would answer wrongly. So this begins only if all hosts answer and none has
/// ever had any of the groups, and only the directory that has begun it continues it.
struct BootstrapRules {
    enum Decision: Equatable {
        case create
        case wait(String)
        case askOperator(String)
        case leaveToOtherHost
    }

    struct Peer {
        var id: NodeID
        var beat: HostBeat?
    }

    var id: NodeID
    /// The other hosts, in the order of their ids.
    var peers: [Peer]
    /// Whether this host has begun the service, or is the one that may.
    var isFounder: Bool
    var isPlanner: Bool
    /// Whether hosts that this one does not know have had the time to call it.
    var hasAwaitedCalls: Bool

    /// - Parameter hasBegun: whether this host has begun to create the groups, and has not finished.
    static func isNewService(_ survey: LayoutSurvey, isRestored: Bool, hasBegun: Bool) -> Bool {
        // A restored service is never new, even if the hosts that should have its groups are empty.
        !isRestored && (hasBegun || survey.unknownIndexes.count == survey.reports.count)
    }

    /// What to tell the operator if groups of an existing service are lost.
    static func loss(of names: [String], _ survey: LayoutSurvey) -> String? {
        let missing = zip(names, survey.reports).filter { EndingRules.living(in: $1).isEmpty }.map(\.0)
        guard let first = missing.first, survey.silent.isEmpty else { return nil }
        return
            "no host has \(missing.count) of the groups, such as \(first); bring their hosts back, or restore a backup. To go on without their actors, use `raft group create`"
    }

    /// What to do about a service that is new.
    func decide(_ survey: LayoutSurvey) -> Decision {
        let reports = survey.reports
        for peer in peers {
            guard let count = peer.beat?.groupCount, count != reports.count else { continue }
            return .askOperator(
                "host \(peer.id) has a groupCount of \(count), and this one of \(reports.count); run the same service on all hosts"
            )
        }
        // A host that has called during the survey was not asked.
        let unheard = peers.filter { peer in
            peer.beat == nil || !reports.allSatisfy { $0.contains { $0.host == peer.id } }
        }
        let awaited = survey.silent.union(unheard.map(\.id)).sorted()
        guard awaited.isEmpty else {
            return .wait("waiting for the hosts \(awaited): no other host has the groups of actors")
        }
        guard isFounder else { return decideWithoutFounding() }
        if peers.isEmpty, !hasAwaitedCalls {
            // The service may have grown from this host, which has forgotten the others with its disk.
            return .wait("waiting a moment for calls from the hosts of an existing service")
        }
        return .create
    }

    private func decideWithoutFounding() -> Decision {
        // A lower host has answered during the survey, and may be about to create them.
        guard isPlanner else { return .leaveToOtherHost }
        // Just after their starts, the lowest host may not plan because its last beat names unreachable hosts.
        let lowest = peers.first { $0.id < id }
        if let lowest, let beat = lowest.beat, beat.isStalled || !beat.unreachable.isEmpty {
            return .wait("waiting until host \(lowest.id) reaches all others: no host has the groups of actors")
        }
        return .askOperator(
            "no host has the groups of actors; bring their disks back, or restore a backup. For a new service, start the host with the lowest id with bootstrap"
        )
    }
}
