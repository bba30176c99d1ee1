extension GroupList {
    private static let pageCount = 4000
    /// Of the texts about differences, which are not cut.
    private static let pageBytes = 1 << 20

    /// What a host says about itself, and about the replicas whose names follow `after`.
    package init<Engine>(of host: GroupHost<Engine.Replicated>, _ nodes: LocalReplicas<Engine>, after: String) {
        let groups = host.allGroups
        let failures = host.failures
        let status = host.status
        let names = Set(groups.keys).union(failures.keys).filter { $0 > after }.sorted()
        self.init(host: host.id)
        hasMore = names.count > Self.pageCount
        addresses = status.addresses.map { MemberAddress($0).client }
        unreachableHosts = status.unreachableHosts
        problem = status.problem
        zone = host.template.zone
        placesGroups = host.placesGroups
        knownHosts = status.knownHosts
        fixedGroupCount = UInt64(host.fixedGroupCount)
        isDraining = status.isDraining
        isRetired = status.isRetired
        var textBytes = 0
        for name in names.prefix(Self.pageCount) {
            guard textBytes < Self.pageBytes else {
                hasMore = true
                break
            }
            let node = groups[name]?.node
            var replica = Replica(of: name)
            replica.generation = node?.clusterGenerationID ?? 0
            replica.movingFrom = status.moves[name]
            replica.isLacking = status.lackingGroups.contains(name)
            replica.problem = failures[name]?.message
            node?.withStatus { replica.add($0) }
            textBytes += (replica.closure ?? replica.writeStop)?.utf8.count ?? 0
            if replica.problem == nil, let closure = replica.closure {
                replica.problem = "host \(host.id) serves nothing: \(closure)"
            }
            if status.stalledGroups.contains(name) {
                replica.problem = "the state machine on host \(host.id) applies nothing"
            }
            replica.problem = node?.traps?.obstacles.first ?? replica.problem
            if replica.problem == nil {
                // The replica serves despite these problems, so they keep no other host from stopping.
                var notice: String? = replica.writeStop ?? node?.snapshotFailure
                notice = notice ?? nodes[name]?.problem ?? status.misplaced[name]
                if notice == nil, replica.leader == host.id {
                    notice = host.memoryPressure.shortage(among: replica.voters + replica.learners)?.reason
                }
                replica.problem = notice ?? node?.traps?.problems.first ?? node?.withStatus { $0.overload?.description }
                replica.onlyHolds = replica.problem != nil
            }
            replica.isTrapped = node?.traps?.isWaiting == true
            if host.template.environment.traps?.keepsFromStarting(group: name) == true { replica.isTrapped = true }
            replica.problem = replica.problem?.cut(toBytes: 300)
            replicas.append(replica)
        }
    }
}

extension RaftNode {
    /// Nil also while snapshots are quarantined after a trap, because that says more.
    fileprivate var snapshotFailure: String? {
        guard traps?.refusal(of: .savingState) == nil else { return nil }
        return withStatus { status in status.snapshotProblem.map { "host \(status.id) makes no snapshots: \($0)" } }
    }
}

extension GroupList.Replica {
    fileprivate mutating func add(_ node: NodeStatus) {
        role = node.role.rawValue
        term = node.currentTerm.rawValue
        applied = node.lastApplied.rawValue
        leader = node.role == .leader ? node.id : node.leader?.id
        isResting = node.isResting
        voters = node.configuration?.voters ?? []
        learners = node.configuration?.learners.filter { $0 != ClusterConfiguration.endMark } ?? []
        durableZones = UInt64(clamping: node.configuration?.policy.durableZones ?? 1)
        isJoint = node.configuration?.isJoint == true
        clusterVersion = UInt64(node.configuration?.policy.version.rawValue ?? 0)
        recordedZone = node.configuration?.zone(of: node.id)
        writeStop = node.currentWriteStop
        closure = node.closure
        differsOnPurpose = node.difference?.isIntended == true
        problem = Self.problem(of: node)
        if node.role == .stopped, node.stopReason == nil {
            role = "starting"
            problem = "the replica on host \(node.id) is starting or ending"
        }
    }

    private static func problem(of node: NodeStatus) -> String? {
        if let error = node.stopReason ?? node.logShortage { return "host \(node.id): \(error.message)" }
        if let peer = node.peers.first(where: { !$0.isReachable }) {
            return "host \(peer.id) cannot be reached\(peer.lastFailure.map { ": \($0)" } ?? "")"
        }
        if let id = node.differingMembers.first { return "the state on host \(id) differs" }
        return node.peers.lazy.compactMap { peer in
            (peer.incompatibility ?? peer.stall).map { "host \(peer.id): \($0)" }
        }.first
    }
}
