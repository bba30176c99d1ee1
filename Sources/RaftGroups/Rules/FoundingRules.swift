package import Raft

/// Decides whether a group may be founded, and with which first configuration.
///
/// That configuration binds each founder's incarnation, which follows from its host's directory. So repeated calls agree on
/// it, and a host that has lost its disk does not fit it. A host that has ever had a replica remembers the name.
enum FoundingRules {
    enum Decision: Equatable {
        /// Give this to its members in the order of their ids. Two calls with different hosts then stop at a common one.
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
        _ name: String, on hosts: [(id: NodeID, address: String)], reports: [(host: NodeID, report: GroupReport)]
    ) -> Decision {
        let (ids, known) = (hosts.map(\.id), reports.map(\.report).filter { $0.knowledge != .unknown })
        if known.contains(where: { $0.knowledge == .deleted || $0.configuration?.hasEnded == true }) {
            return .refuse(deleted(name))
        }
        if let founding = known.compactMap(\.founding).first(where: { $0.voters == ids }) { return .spread(founding) }
        if known.contains(where: { $0.configuration?.voters == ids }) { return .exists }
        // Once every founder has left, nobody knows where the group has begun.
        if let other = known.compactMap(\.founding).first { return .refuse(conflict(name, other, ids)) }
        guard known.isEmpty else { return .exists }
        var members: [ClusterConfiguration.Member] = []
        for (id, address) in hosts {
            guard let report = reports.first(where: { $0.host == id })?.report else { return .wait(for: id) }
            members.append(.init(id: id, address: address, incarnation: report.incarnation))
        }
        do { return .spread(try ClusterConfiguration(voters: members)) } catch { return .refuse(error) }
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
