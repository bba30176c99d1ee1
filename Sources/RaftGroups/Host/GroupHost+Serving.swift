internal import Logging
internal import Raft
internal import RaftStorage

// Answers the requests of hosts, this one among them: begins and ends replicas, and takes a leader's steps.

extension GroupHost {
    func serve(_ request: GroupRequest, _ name: String, answer: @escaping HostConnections.Answer) {
        if case .listDeleted(let position) = request { return answer(.success(listDeletedNames(from: position))) }
        if case .retire = request {
            retireItself()
            return answer(.success(GroupReport(.unknown, directory)))
        }
        if let fault = FoundingRules.fault(ofName: name) { return answer(.failure(fault)) }
        guard !isStopping else { return answer(.failure(RaftError(.transport, "host \(id) is stopping"))) }
        guard changing[name] == nil else {
            guard !connections.beat.isStalled else {
                return answer(.failure(RaftError(.transport, "the log of host \(id) completes no write")))
            }
            changing[name]?.append { [self] in serve(request, name, answer: answer) }
            return
        }
        let replica = replicas[name]
        switch request {
        case .inquire, .listDeleted, .retire: break
        case .claim(let ballot, let founding):
            var claim = memory[claim: name]
            guard replica == nil, tombstones[name] == nil, ballot >= claim.promised else { break }
            // The caller may have been added after a restore, and know nothing of the name.
            if let doubt = doubt(aboutCreating: name, without: connections.beat.unreachable) {
                return answer(.failure(RaftError(.transport, doubt)))
            }
            claim.promised = ballot
            if let founding { (claim.accepted, claim.founding) = (ballot, founding) }
            memory[claim: name] = claim
            return memory.flush { [granted = report(name)] in answer(.success(granted)) }
        case .supersede(let lineage):
            guard tombstones[name] != .deleted, report(name).lineage.first.map(lineage.dropFirst().contains) == true
            else { break }
            end(name, .superseded, lineage: lineage)
        case .campaign: replica?.node?.campaignFirst()
        case .found(let founding):
            let incarnation = FoundingRules.incarnation(founding: name, in: directory)
            guard replica == nil, tombstones[name] == nil, founding.member(id)?.incarnation == incarnation else {
                break
            }
            guard founding.policy.applicationVersion <= template.applicationVersion else {
                let text =
                    "group \(name) begins with version \(founding.policy.applicationVersion), and host \(id) has \(template.applicationVersion); update its program"
                return answer(.failure(RaftError(.invalidConfiguration, text)))
            }
            let founder = Replica(name, incarnation, founding: founding, connections)
            (founder.soundAt, founder.isCaughtUp) = (loop.now, true)
            return begin(founder, answer)
        case .catchUp:
            guard replica == nil, tombstones[name] == nil else { break }
            let incarnation = FoundingRules.incarnation(founding: name, in: directory)
            return begin(Replica(name, incarnation, founding: nil, connections), answer)
        case .join(let replaced, let move):
            guard tombstones[name] != .deleted else {
                let text =
                    "host \(id) has deleted a group \(name), and takes none of that name again; choose another host"
                return answer(.failure(RaftError(.invalidConfiguration, text)))
            }
            let own = report(name)
            if let move, own.generation ?? move.generation != move.generation {
                return answer(.failure(RaftError(.transport, "host \(id) still has another group \(name)")))
            }
            let needsNoRepair =
                move?.source == id && own.stopReason == nil && own.configuration?.isVoter(id) == true && replaced == nil
            if !needsNoRepair {
                memory[move: name] = move
                replica?.move = move
            }
            guard let replica else {
                return begin(
                    Replica(name, Incarnation(rawValue: max(random.next(), 1)), founding: nil, connections), answer)
            }
            replica.joinCount += 1
            replica.reconciledAt = loop.now
            // The leader's next step may remove a voter, and the move must outlive a crash after that.
            guard replica.incarnation == replaced else {
                return memory.flush { [self] in serve(.inquire, name, answer: answer) }
            }
            return end(name, as: .left, keepsMove: true) { [self] error in
                if let error { answer(.failure(error)) } else { serve(request, name, answer: answer) }
            }
        case .bury(let lineage):
            let own = report(name)
            if own.isStarting {
                return answer(.failure(RaftError(.transport, "the replica on host \(id) is starting")))
            }
            guard own.knowledge != .deleted, let ending = EndingRules.ending(of: own, deleting: lineage, isLikely: true)
            else { break }
            return end(name, ending, lineage: lineage) { [self] in
                answer($0.map { .failure($0) } ?? .success(report(name)))
            }
        case .confirm: return confirm(name, answer)
        case .move(let source, let target):
            replica?.yieldsUntil = loop.now + patience
            return move(name, from: source, to: target, answer)
        case .place(let change, let voters): return place(name, change, voters: voters, answer)
        case .end:
            let mark = MembershipRequest.add(
                ClusterConfiguration.endMark, address: "deleted:1", promotedWhenReady: false)
            return change(name, .membership(mark), since: nil, answer)
        }
        answer(.success(report(name)))
    }

    func report(_ name: String) -> GroupReport {
        guard let replica = replicas[name] else {
            let knowledge: GroupReport.Knowledge = tombstones[name].map { $0 == .left ? .left : .deleted } ?? .unknown
            var report = GroupReport(knowledge, FoundingRules.incarnation(founding: name, in: directory))
            if knowledge == .unknown { report.claim = memory[claim: name] } else { report.ended = memory[ended: name] }
            report.wasDeleted = deletedNames.contains(name)
            return report
        }
        var report = GroupReport(.replica, replica.incarnation)
        (report.founding, report.generation) = (replica.founding, replica.node?.clusterGenerationID)
        (report.stopReason, report.isRecovering) = (stopReason(of: name)?.message, replica.recoveryCount > 0)
        report.isDamaged = stopReason(of: name)?.code == .corrupt
        report.isStarting = report.stopReason == nil && replica.node?.withStatus { $0.role == .stopped } != false
        replica.node?.withStatus { status in
            (report.configuration, report.last) = (status.configuration, status.last)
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
        (report.last, report.generation) = (
            stored.last, report.generation ?? first?.bootstrapID ?? memory[generationOf: replica.incarnation]
        )
        report.configuration = report.configuration ?? configurations.last
        return report
    }

    private func progress(towards learners: [NodeID], of replica: Replica) -> UInt64 {
        learners.reduce(0) { sum, learner in
            if let delivery = replica.transport.deliveries[learner] { return sum + delivery.progress }
            // Waiting behind other snapshots is not the learner's fault.
            return sum + (connections.isQueued(replica.transport, for: learner) ? UInt64(connections.beatCount) : 0)
        }
    }

    // MARK: The life of a replica

    private func begin(_ replica: Replica, _ answer: @escaping HostConnections.Answer) {
        let name = replica.name
        changing[name] = []
        log.begin(replica.incarnation, of: name, founding: replica.founding) { [self] outcome in
            if case .failure(let error) = outcome { return finishChange(name) { answer(.failure(error)) } }
            replicas[name] = replica
            (tombstones[name], memory[ended: name], memory[claim: name]) = (nil, [], Claim())
            guard !isStopping else { return finishChange(name) { answer(.success(report(name))) } }
            start(replica) { [self] in
                loop.post(Block { [self] in finishChange(name) { answer(.success(report(name))) } })
            }
        }
    }

    func finishChange(_ name: String, _ first: () -> Void) {
        let waiting = changing.removeValue(forKey: name) ?? []
        first()
        // In later passes, because after a failure of the disk each would begin the same change again.
        for request in waiting { loop.post(Block(request)) }
    }

    // MARK: A leader's steps

    private func notLeader(_ name: String) -> RaftError {
        RaftError(.notLeader, "host \(id) does not lead group \(name), or its members are changing")
    }

    /// Answers with a committed configuration that is at least as new as the request.
    private func confirm(_ name: String, _ answer: @escaping HostConnections.Answer) {
        guard let node = replicas[name]?.node, node.withStatus({ $0.role == .leader }) else {
            return answer(.failure(notLeader(name)))
        }
        node.look(.linearizable, timeout: longestTimeout) { [self] _ in
            loop.post(
                Block { [self] in
                    let isSettled = node.withStatus {
                        $0.role == .leader && $0.configurationID.index <= $0.commitIndex
                            && $0.configuration?.isJoint == false
                    }
                    answer(
                        isSettled && replicas[name]?.node === node ? .success(report(name)) : .failure(notLeader(name)))
                })
        } failure: { [loop] error in
            loop.post(Block { answer(.failure(error)) })
        }
    }

    private func change(
        _ name: String, _ request: ConfigurationRequest, since entry: LogID?, _ answer: @escaping HostConnections.Answer
    ) {
        guard let node = replicas[name]?.node else { return answer(.failure(notLeader(name))) }
        node.membership.perform(request, ifUnchangedSince: entry, timeout: longestTimeout * 2) {
            [self] result in
            loop.post(Block { [self] in answer(result.map { report(name) }) })
        }
    }

    private func place(
        _ name: String, _ step: PlacementChange, voters: [NodeID], _ answer: @escaping HostConnections.Answer
    ) {
        guard replicas[name]?.yieldsUntil ?? .zero <= loop.now else {
            return answer(.failure(RaftError(.changeInProgress, "an operator moves group \(name)")))
        }
        switch step {
        case .move(let source, let target): move(name, from: source, to: target, ifVoters: voters, answer)
        case .keep(let kept):
            let (current, entry) =
                replicas[name]?.node?.withStatus { ($0.configuration, $0.configurationID) } ?? (nil, .zero)
            guard current?.voterSets == [voters], kept.allSatisfy(voters.contains) else {
                return answer(.failure(notLeader(name)))
            }
            change(name, .membership(.replaceVoters(kept, keepingOthers: false)), since: entry, answer)
        }
    }

    private func move(
        _ name: String, from source: NodeID, to target: NodeID, ifVoters voters: [NodeID]? = nil,
        _ answer: @escaping HostConnections.Answer
    ) {
        guard let address = address(of: target) else { return answer(.failure(unknown(target))) }
        confirm(name) { [self] result in
            guard case .success(let confirmed) = result, let configuration = confirmed.configuration,
                let entry = replicas[name]?.node?.withStatus(\.configurationID)
            else { return answer(result) }
            guard voters ?? configuration.voters == configuration.voters else {
                return answer(.failure(notLeader(name)))
            }
            if !configuration.contains(target), let refusal = refusal(ofRetired: [target]) {
                return answer(.failure(refusal))
            }
            if !configuration.contains(target) { replicas[name]?.transport.deliveries[target] = nil }
            @Sendable func step(_ replica: GroupReport?) {
                switch MoveRules.next(
                    configuration, from: source, to: target, at: address, replica: replica?.incarnation,
                    stopReason: replica?.stopReason)
                {
                case .done:
                    var done = confirmed
                    done.isDone = true
                    answer(.success(done))
                case .refuse(let error): answer(.failure(error))
                case .change(.add) where configuration.policy.durableZones > 1:
                    // Its zone may be the only one left for a copy of the entry that adds it.
                    let zone = beat(of: target)?.zone
                    change(
                        name, .add(target, address: address, promotedWhenReady: false, zone: zone, isWitness: false),
                        since: entry, answer)
                case .change(let request): change(name, .membership(request), since: entry, answer)
                case .join(let replaced):
                    let move = Move(
                        of: confirmed.generation ?? 0, from: source,
                        beside: configuration.learners.contains(target)
                            ? [] : configuration.voters.filter { $0 != target })
                    connections.ask(target, .join(replacing: replaced, for: move), name) { joined in
                        guard case .success(let report) = joined, report.knowledge == .replica,
                            report.incarnation != replaced
                        else { return answer(joined) }
                        step(report)
                    }
                }
            }
            step(nil)
        }
    }

    func address(of host: NodeID) -> String? {
        host == id ? connections.beat.address : connections.peers[host]?.address
    }

    /// Nil unless one of the hosts is retired.
    func refusal(ofRetired hosts: [NodeID]) -> RaftError? {
        hosts.first { beat(of: $0)?.isRetired == true }.map {
            RaftError(
                .invalidConfiguration,
                "host \($0) is retired, and gets no replicas; choose another, or run `raft group drain \($0) --end`")
        }
    }

    func unknown(_ host: NodeID) -> RaftError {
        let known = ([id] + connections.peers.keys).sorted()
        return RaftError(
            .invalidConfiguration,
            "host \(id) knows the hosts \(known), but not \(host); start that one with the others among its `hosts`")
    }
}
