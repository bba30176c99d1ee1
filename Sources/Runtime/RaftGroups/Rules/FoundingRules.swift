package import Raft

/// Decides whether a group may be founded, and with which first configuration.
///
/// That configuration binds each founder's incarnation, which follows from its host's directory. So repeated calls agree on
/// it, and a host that has lost its disk does not fit it. A host that has ever had a replica remembers the name.
///
/// Before any replica begins, the hosts agree on that configuration by one instance of Paxos. Its quorum is all founders, and a
/// majority of the hosts that the caller has met.
enum FoundingRules {
    enum Decision: Equatable {
        /// Get a quorum to promise this ballot, and then to accept the configuration.
        case claim(ClusterConfiguration, ballot: UInt64)
        /// Give this to its members that have no replica yet.
        case spread(ClusterConfiguration)
        case exists
        /// This host must answer first.
        case wait(for: NodeID)
        case refuse(RaftError)
    }

    static let maximumNameBytes = 128

    static func fault(ofName name: String) -> RaftError? {
        guard name.isEmpty || name.utf8.count > maximumNameBytes || name.utf8.contains(where: { $0 <= 32 || $0 > 126 })
        else { return nil }
        return RaftError(
            .invalidConfiguration,
            "\(name.cut(toBytes: 200).debugDescription) cannot name a group; use 1 to \(maximumNameBytes) ASCII letters, digits and signs, without spaces"
        )
    }

    static func incarnation(founding name: String, in directory: Incarnation) -> Incarnation {
        var mixed = directory.rawValue
        for byte in name.utf8 {
            var step = RandomSource(seed: mixed ^ UInt64(byte))
            mixed = step.next()
        }
        return Incarnation(rawValue: max(mixed, 1))
    }

    /// - Parameters:
    ///   - hosts: the founders and their addresses, in the order of their ids.
    ///   - reports: the answers of all hosts that have given one.
    static func decide(
        _ name: String, on hosts: [(id: NodeID, address: String)], reports: Reports,
        policy: ClusterConfiguration.Policy
    ) -> Decision {
        let (ids, known) = (hosts.map(\.id), EndingRules.living(in: reports).map(\.report))
        if EndingRules.isDeleted(reports) || known.contains(where: { $0.configuration?.hasEnded == true }) {
            return .refuse(deleted(name))
        }
        if let founding = known.compactMap(\.founding).first(where: { $0.voters == ids }) { return .spread(founding) }
        if known.contains(where: { $0.configuration?.voters == ids }) { return .exists }
        // Once every founder has left, nobody knows where the group has begun.
        if let other = known.compactMap(\.founding).first { return .refuse(conflict(name, other, ids)) }
        guard reports.allSatisfy({ $0.report.knowledge == .unknown }) else { return .exists }
        var members: [ClusterConfiguration.Member] = []
        for (id, address) in hosts {
            guard let report = reports.first(where: { $0.host == id })?.report else { return .wait(for: id) }
            members.append(.init(id: id, address: address, incarnation: report.incarnation))
        }
        let founding: ClusterConfiguration
        if let claimed = claimed(in: reports) {
            guard claimed.voters == ids else { return .refuse(conflict(name, claimed, ids)) }
            founding = claimed
        } else {
            do { founding = try ClusterConfiguration(voterSets: [ids], members: members, policy: policy) } catch {
                return .refuse(error)
            }
        }
        // A round, and a hash of the configuration. Callers that want the same share a ballot, and do not outbid each other.
        let (highest, round) = (reports.map(\.report.claim.promised).max() ?? 0, UInt64(1) << 40)
        let ballot = max(highest / round, 1) * round + founding.bootstrapID % round
        return .claim(founding, ballot: ballot >= highest ? ballot : ballot &+ round)
    }

    /// The accepted configuration with the highest ballot. One whose founders have all lost their disks does not count.
    static func claimed(in reports: Reports) -> ClusterConfiguration? {
        func isLost(_ member: ClusterConfiguration.Member) -> Bool {
            reports.contains { $0.host == member.id && $0.report.incarnation != member.incarnation }
        }
        return reports.map(\.report.claim).filter { $0.founding?.members.allSatisfy(isLost) == false }
            .max { $0.accepted < $1.accepted }?.founding
    }

    /// The versions with which a group begins.
    ///
    /// The first groups of a service begin with all that its hosts support, even under a hold, because there is no release to go
    /// back to. A later one begins with what the others use, so that it keeps their way back, and rises as they do.
    ///
    /// - Parameters:
    ///   - beats: those of the hosts that were heard, including this one.
    ///   - hosts: those that must be able to apply the group's commands.
    static func policy(among beats: [NodeID: HostBeat], runningProgram hosts: [NodeID]) -> ClusterConfiguration.Policy {
        let inUse = beats.values.compactMap(\.versionsInUse)
        let readable = beats.values.map(\.version).min() ?? .lowest
        let runnable = hosts.compactMap { beats[$0] }.map { $0.serviceVersion ?? 0 }.min() ?? 0
        return ClusterConfiguration.Policy(
            version: min(readable, inUse.map(\.cluster).max() ?? .newest),
            applicationVersion: min(runnable, inUse.map(\.application).max() ?? .max))
    }

    /// Why the answers to one phase of a claim do not suffice; nil if they do.
    static func obstacle(to founding: ClusterConfiguration, ballot: UInt64, _ reports: Reports, met: Set<NodeID>)
        -> String?
    {
        guard reports.allSatisfy({ $0.report.knowledge == .unknown && $0.report.claim.promised <= ballot }),
            claimed(in: reports) ?? founding == founding
        else { return "another call creates it" }
        let silent = met.union(founding.voters).subtracting(reports.map(\.host))
        guard !silent.isDisjoint(with: founding.voters) || silent.count * 2 >= met.count else { return nil }
        return
            "a new group needs its own hosts and a majority of all, but the hosts \(silent.sorted()) do not answer or cannot write; if one is gone for good, run `raft group forget-host`"
    }

    /// Why a group whose name is known cannot be used. One that has moved away may live on hosts that nobody has asked.
    static func obstacle(withoutLeader reports: Reports) -> String {
        let former = reports.filter { $0.report.knowledge == .left }.map(\.host)
        guard !former.isEmpty, !reports.contains(where: { $0.report.knowledge == .replica }) else {
            return "it has no leader"
        }
        return
            "it has moved away from the hosts \(former), and no host that answers has it. Start its hosts, or restore a backup. To create it again, empty, first retire the hosts \(former)"
    }

    /// The founders among the members that have never had their replica, and may begin it empty.
    ///
    /// One that any replica has met has had it, and may have voted. So all voters must have answered.
    static func absentees(of configuration: ClusterConfiguration, _ reports: Reports) -> [NodeID] {
        guard configuration.voters.allSatisfy({ voter in reports.contains { $0.host == voter } }) else { return [] }
        return reports.filter { host, report in
            report.knowledge == .unknown && configuration.member(host)?.incarnation == report.incarnation
                && !reports.contains { $0.report.met.contains(report.incarnation) }
        }.map(\.host)
    }

    /// What follows from a founder's answer to the first configuration; nil to continue with the next founder.
    static func decide(_ name: String, after report: GroupReport, to founding: ClusterConfiguration) -> Decision? {
        switch (report.knowledge, report.founding) {
        case (.deleted, _): .refuse(deleted(name))
        // It has lost its disk, and can only join.
        case (.unknown, _): nil
        case (.left, _), (.replica, nil): .exists
        case (.replica, let other?): other == founding ? nil : .refuse(conflict(name, other, founding.voters))
        }
    }

    static func deleted(_ name: String) -> RaftError {
        RaftError(.alreadyInitialized, "group \(name) was deleted, and a name is never used again; choose another one")
    }

    private static func conflict(_ name: String, _ other: ClusterConfiguration, _ ids: [NodeID]) -> RaftError {
        RaftError(
            .alreadyInitialized,
            "group \(name) exists: it was created on the hosts \(other.voters), not on \(ids); move it, or choose another name"
        )
    }
}

extension ClusterConfiguration {
    /// A learner that stands for no host. The entry that adds it is the end of a group, and is committed, kept in snapshots
    /// and seen by every member like any other change.
    package static let endMark = NodeID(.max)

    var hasEnded: Bool { contains(Self.endMark) }
}
