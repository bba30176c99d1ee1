package import Raft

// Checks on which disks and in which zones committed entries are.
//
// The promises come from the configuration. The facts never come from a node: disks are the mirrors, witnesses and zones are
// those of the run, and who answers is what the network has delivered.

extension SafetyChecker {
    // MARK: What happens

    /// Notes the status of a leader, before it is checked.
    func watchAnswers(to status: NodeStatus, pausedUntil: Int64) {
        guard !witnesses.isEmpty || status.configuration?.policy.durableZones != 1 else {
            answers[status.id] = nil
            return
        }
        let now = now()
        // Answers that waited during a pause are handled in an order that the network does not show.
        leadersAwakeAt[status.id] = pausedUntil + 2_000_000
        if answers[status.id]?.term != status.currentTerm {
            let isNew = before[status.id]?.role != .leader || before[status.id]?.currentTerm != status.currentTerm
            answers[status.id] = AnswerLog(term: status.currentTerm, since: isNew ? now : 0)
        }
        let own = ownLimits[status.id] ?? limits
        let timeout = configurations(of: status).map {
            own.timing(recorded: $0.policy.timing).electionTimeout.lowerBound
        }.min()
        answers[status.id]!.look(last: status.last.index, among: nodes, timeout: timeout ?? .zero, now: now)
        let isAwake = now >= leadersAwakeAt[status.id] ?? 0
        let unseen = nodes.filter { id in !isAwake || configurations(of: status).contains { !canRead($0, id) } }
        answers[status.id]!.noteReturns(committed: status.commitIndex, among: nodes, unseen: unseen, now: now)
    }

    /// Records a reply that has arrived at `node`.
    ///
    /// - Parameter isOnOpenLink: False if it has slipped through after its link was closed.
    package func arrived(_ reply: PeerReply, from sender: NodeID, at node: NodeID, isOnOpenLink: Bool) {
        if case .vote(let vote) = reply { elections?.answered(round: vote.round, of: node, isOnOpenLink: isOnOpenLink) }
        if isOnOpenLink { answers[node]?.arrived(reply, from: sender, now: now()) }
    }

    /// Records what an operator asks for. A wrong name of a zone is the operator's mistake, so the member may count for it.
    package func asked(_ request: ConfigurationRequest) {
        switch request {
        case .zone(let id, let zone?), .add(let id, _, _, let zone?): namedZones[id, default: []].insert(zone)
        case .durableZones(let count): fewestCopies = min(fewestCopies, count)
        case .membership, .zone, .add, .preferredZone, .version, .programVersion, .standby: break
        }
    }

    /// The configurations that a node may have used in its last step: it may commit entries and change the configuration in
    /// one.
    private func configurations(of status: NodeStatus) -> [ClusterConfiguration] {
        [status.configuration, before[status.id]?.configuration].compactMap(\.self)
    }

    /// In how many zones these nodes keep data. Each counts for its true zone, or for one that an operator has named.
    func zoneCount(of ids: some Sequence<NodeID>) -> Int {
        func count(_ choices: ArraySlice<Set<String>>, _ taken: Set<String>) -> Int {
            guard let first = choices.first else { return taken.count }
            return first.subtracting(taken).map { count(choices.dropFirst(), taken.union([$0])) }.max()
                .map { first.count == 1 ? $0 : max($0, count(choices.dropFirst(), taken)) }
                ?? count(choices.dropFirst(), taken)
        }
        let choices = ids.filter { !witnesses.contains($0) }.map { id in
            Set((namedZones[id] ?? []).union([ownLimits[id]?.zone].compactMap(\.self)).map { $0.lowercased() })
        }
        // Those without a choice first, so that the others take what is left.
        return count(choices.sorted { $0.count < $1.count }[...], [])
    }

    /// How many zones the configuration records for those of its members with data that meet a condition.
    func recordedZoneCount(in configuration: ClusterConfiguration, where isGiven: (NodeID) -> Bool) -> Int {
        let members = configuration.members.filter { !witnesses.contains($0.id) && isGiven($0.id) }
        return Set(members.filter { !hasMoved($0) }.compactMap { $0.zone?.lowercased() }).count
    }

    /// Whether a member runs in another zone than the one that is recorded, and no operator has chosen that record.
    func hasMoved(_ member: ClusterConfiguration.Member) -> Bool {
        guard let recorded = member.zone, let zone = ownLimits[member.id]?.zone else { return false }
        return recorded.lowercased() != zone.lowercased() && namedZones[member.id]?.contains(recorded) != true
    }

    /// Whether a node has this committed entry on its disk, or had it when it lost the disk.
    package func holds(_ node: NodeID, committed index: LogIndex) -> Bool {
        guard index > 0, index > snapshotEnd(of: node) else { return true }
        return counted(node, at: index).prefix(at: index) == committed[Int(index.rawValue) - 1].prefix
    }

    // MARK: Commits

    /// Invariant I36: Commits are on as many voters with data as make a majority, or on all that are neither absent, slow
    /// to sync, nor catching up afterwards.
    /// `docs/internals/safety/zones-and-witnesses.md` says when a voter is absent.
    func checkDataCopies(of index: LogIndex, heldBy holders: [NodeID], by status: NodeStatus) {
        guard !witnesses.isEmpty, status.role == .leader, let log = answers[status.id],
            now() >= leadersAwakeAt[status.id] ?? 0
        else { return }
        func shortfall(_ configuration: ClusterConfiguration) -> String? {
            for set in configuration.voterSets {
                let data = set.filter { !witnesses.contains($0) }
                let present = data.filter { id in
                    id == status.id || (log.isPresent(id, now: now()) && canRead(configuration, id))
                }
                let copies = data.filter(holders.contains)
                guard !data.isEmpty, copies.count < max(1, min(set.count / 2 + 1, present.count)) else { continue }
                return "only on the disks of \(copies) among the voters with data \(data), although \(present) answer"
            }
            return nil
        }
        let found = configurations(of: status).map(shortfall)
        guard found.allSatisfy({ $0 != nil }), let text = found.first ?? nil else { return }
        fail("I36", "leader \(status.id) committed entry \(index), which is \(text)")
    }

    private func canRead(_ configuration: ClusterConfiguration, _ id: NodeID) -> Bool {
        let own = ownLimits[id] ?? limits
        return own.environment.supportedVersion >= configuration.policy.version
            && own.applicationVersion >= configuration.policy.applicationVersion
    }

    /// Invariant I37: Commits are on members with data in as many zones as the policy requires.
    func checkZones(of index: LogIndex, heldBy holders: [NodeID], by status: NodeStatus) {
        guard status.role == .leader, status.configuration?.policy.durableZones != 1 else { return }
        let isPlaced = configurations(of: status).contains { configuration in
            let wanted = configuration.policy.durableZones
            return wanted == 1 || zoneCount(of: holders.filter(configuration.contains)) >= wanted
        }
        guard !isPlaced else { return }
        let places = holders.map { "\($0) (\(witnesses.contains($0) ? "witness" : ownLimits[$0]?.zone ?? "no zone"))" }
        fail(
            "I37",
            "leader \(status.id) committed entry \(index), which is only on the disks of \(places.joined(separator: ", ")), but the policy asks for \(status.configuration?.policy.durableZones ?? 0) zones"
        )
    }

    // MARK: Reports and changes

    /// Invariant I39: A leader reports no copy that does not exist, and no failure tolerance that could lose committed
    /// entries.
    func checkReport(_ status: NodeStatus) {
        guard !witnesses.isEmpty, status.peers != before[status.id]?.peers, let configuration = status.configuration,
            case let index = status.commitIndex, index.rawValue <= committed.count
        else { return }
        func isHolder(_ id: NodeID) -> Bool { holds(id, committed: index) || withoutMemory.contains(id) }
        if let missing = status.copies?.holders.first(where: { !isHolder($0) || witnesses.contains($0) }) {
            return fail(
                "I39", "leader \(status.id) reports a copy of entry \(index) on node \(missing), which has none")
        }
        for set in configuration.voterSets where set.contains(where: witnesses.contains) {
            let holders = set.filter { !witnesses.contains($0) && isHolder($0) }
            guard let tolerance = status.failureTolerance, tolerance > 0, tolerance >= holders.count else { continue }
            fail(
                "I39",
                "leader \(status.id) reports that \(tolerance) more may fail, but the committed entry \(index) is only on the disks of \(holders)"
            )
        }
    }

    /// I31: a leader begins no change after which too few of the zones answer, while enough of them do.
    func checkZonesOfChange(from old: ClusterConfiguration, to new: ClusterConfiguration, by leader: NodeID) {
        let wanted = new.policy.durableZones
        guard wanted > 1, let elections, let log = answers[leader], now() >= leadersAwakeAt[leader] ?? 0,
            recordedZoneCount(in: old, where: { $0 == leader || log.answers($0, now: now()) }) >= wanted
        else { return }
        let count = recordedZoneCount(in: new) { !new.leaving.contains($0) && elections.hears(leader, $0, now: now()) }
        guard count < wanted else { return }
        fail("I31", "leader \(leader) began a change after which only \(count) of \(wanted) zones answer: \(new)")
    }
}
