package import Raft

// Checks which nodes can continue without the others, and what a leader must know before it changes the voters.

extension SafetyChecker {
    /// The newest committed configuration, even if no node knows yet that it is committed.
    package var committedConfiguration: ClusterConfiguration? {
        configurations[committedMembers] ?? configurations[LogID(term: 0, index: 1)]
    }

    /// L13: whether these nodes must elect a leader when they are up and connected, whatever happens to the others.
    ///
    /// They must be a majority of the committed voters. Then one of them has all committed entries, and each of them
    /// votes for the one with the most complete log. That node uses the newest configuration in its log, which may not
    /// be committed. If these nodes are no majority in that configuration either, nobody is elected.
    ///
    /// A witness never campaigns, and votes for nobody who lacks an entry that it knows of. If it knows more than all
    /// voters with data among these nodes, they must be a majority without it. That excuse ends when no node is missing.
    /// It covers only entries that may be committed: a witness that stores any other has already broken I35.
    package func canElect(_ given: [NodeID]) -> Bool {
        let ids = witnesses.isEmpty || nodes.allSatisfy(given.contains) ? given : votersForData(among: given)
        func isDecided(_ configuration: ClusterConfiguration) -> Bool { configuration.isDecided { ids.contains($0) } }
        guard let committed = committedConfiguration, isDecided(committed) else { return false }
        let furthest = ids.map { logEnd(of: $0) }.max() ?? .zero
        // A first election needs all initial members.
        let isFirst = furthest.term == 0 && committed.members.allSatisfy { $0.incarnation == nil }
        if isFirst, !committed.voters.allSatisfy(given.contains) { return false }
        return ids.allSatisfy { id in
            // The result of an interrupted write is known only after the next start.
            let isOpen = mirrors[id]?.torn.isEmpty == false
            guard isOpen || logEnd(of: id) == furthest else { return true }
            return laterConfigurations(on: id).allSatisfy(isDecided)
        }
    }

    /// Whether these nodes can elect a leader, and also commit entries: the policy may ask for copies in several zones.
    package func canServe(_ ids: [NodeID]) -> Bool {
        guard canElect(ids), let committed = committedConfiguration else { return false }
        return ([committed] + ids.flatMap(laterConfigurations)).allSatisfy { configuration in
            let wanted = configuration.policy.durableZones
            return wanted == 1 || recordedZoneCount(in: configuration, where: ids.contains) >= wanted
        }
    }

    /// These nodes without the witnesses that may know of entries that no possible leader among them surely has.
    private func votersForData(among ids: [NodeID]) -> [NodeID] {
        let furthest =
            ids.filter { !witnesses.contains($0) && committedConfiguration?.isVoter($0) == true }.map { id in
                // An interrupted truncation may have reached the disk.
                torn(on: id).reduce(logEnd(of: id)) { end, operation in
                    if case .truncate(let last) = operation { min(end, last) } else { end }
                }
            }.max() ?? .zero
        return ids.filter { id in
            guard witnesses.contains(id) else { return true }
            let known = torn(on: id).reduce(logEnd(of: id)) { end, operation in
                if case .append(let batch) = operation { max(end, batch.last) } else { end }
            }
            return known <= furthest
        }
    }

    /// The writes whose result is open until the node starts again.
    private func torn(on node: NodeID) -> [LogOperation] { before[node] == nil ? mirrors[node]?.torn ?? [] : [] }

    /// The end of the node's log: in memory if the node runs, otherwise on disk.
    private func logEnd(of node: NodeID) -> LogID {
        if let look = before[node] { return look.last }
        guard let entries = mirrors[node]?.entries, let last = entries.last else { return .zero }
        return LogID(term: last.term, index: LogIndex(UInt64(entries.count)))
    }

    /// The configurations after the committed one that may be in force on this node.
    private func laterConfigurations(on node: NodeID) -> [ClusterConfiguration] {
        if let look = before[node] {
            guard look.configurationID.index > committedMembers.index else { return [] }
            return look.configuration.map { [$0] } ?? []
        }
        guard let mirror = mirrors[node] else { return [] }
        var found: [ClusterConfiguration] = []
        if let newest = mirror.configurations.last, newest.index > committedMembers.index {
            found = configurations[newest].map { [$0] } ?? []
        }
        for case .append(let batch) in mirror.torn {
            found += batch.configurations.compactMap { try? ClusterConfiguration(decoding: $0.payload) }
        }
        return found
    }

    /// Invariant I31: A change of voters starts only if a majority of each set has just answered. If enough zones for
    /// the copies answer before a change, enough answer after it.
    ///
    /// Without that majority, neither the change nor any later entry might ever be committed.
    func checkChange(_ status: NodeStatus) {
        let node = status.id
        guard status.role == .leader, let old = before[node], old.role == .leader,
            old.currentTerm == status.currentTerm, old.configurationID != status.configurationID,
            status.configurationID.term == status.currentTerm, let previous = old.configuration, !previous.isJoint,
            let configuration = status.configuration
        else { return }
        checkZonesOfChange(from: previous, to: configuration, by: node)
        guard configuration.isJoint, let unheard = elections?.unheardVoters(of: configuration, by: node, now: now())
        else { return }
        fail(
            "I31",
            "leader \(node) began a change to voters \(configuration.voterSets) without a majority: it has not heard from nodes \(unheard) recently"
        )
    }

    /// Invariant I34: A change reported as done is committed. One that changes nothing is answered only after a quorum
    /// confirms the leader.
    ///
    /// - Parameter count: The number of committed entries when the change was requested.
    func checkDone(_ request: ConfigurationRequest, since count: Int, by node: NodeID) {
        let ids = history(of: configurations, through: committed.last?.id ?? .zero)
        let first = ids.lastIndex { $0.index.rawValue <= UInt64(count) } ?? 0
        guard !ids[first...].contains(where: { id in configurations[id].map(request.isDone) ?? false }) else { return }
        fail(
            "I34", "node \(node) reported a change as complete, but no committed configuration contains it: \(request)")
    }
}

extension ConfigurationRequest {
    /// Whether this configuration shows the result of the request.
    fileprivate func isDone(in configuration: ClusterConfiguration) -> Bool {
        switch self {
        case .membership(let request): request.isDone(in: configuration)
        case .add(let id, _, _, let zone):
            configuration.member(id).map { $0.zone == zone ?? $0.zone } ?? false
        case .zone(let id, let zone): configuration.member(id).map { $0.zone == zone } ?? false
        case .preferredZone(let zone): configuration.policy.preferredZone == zone
        case .durableZones(let count): configuration.policy.durableZones == count
        case .version(let version): configuration.policy.version >= version
        case .programVersion(let version): configuration.policy.applicationVersion >= version
        case .standby(.mark(let id, let isOn)): configuration.member(id)?.isStandby == isOn
        case .standby(.delay(let delay)): configuration.policy.standbyDelay == delay
        case .standby(.pause(let isOn)): configuration.policy.areStandbysPaused == isOn
        }
    }
}

extension MembershipRequest {
    /// Whether these members show the result of the request.
    fileprivate func isDone(in members: ClusterConfiguration) -> Bool {
        switch self {
        case .add(let id, _, _): members.contains(id)
        case .promote(let id): members.isVoter(id) && !members.isJoint
        case .promoteWhenReady(let id, let isWanted):
            members.isVoter(id) || members.member(id)?.isPromotedWhenReady == isWanted
        case .prefer(let id, let preference): members.member(id)?.preference == preference
        case .demote(let id): members.contains(id) && !members.isVoter(id)
        case .remove(let id): !members.contains(id)
        case .replaceVoters(let ids, _), .redirect(let ids): members.voterSets == [ids.sorted()]
        case .changeAddress(let id, let address): members.address(of: id) == address
        case .allowLeases(let window): members.leaseWindow == window
        }
    }
}
