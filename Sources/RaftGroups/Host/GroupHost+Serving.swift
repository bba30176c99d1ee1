internal import Logging
internal import Raft
internal import RaftStorage

// Answers the requests of hosts, this one among them: begins and ends replicas, and takes a leader's steps.

extension GroupHost {
    func serve(_ request: GroupRequest, _ name: String, answer: @escaping Switchboard.Answer) {
        if let fault = FoundingRules.fault(ofName: name) { return answer(.failure(fault)) }
        guard !isStopping else { return answer(.failure(RaftError(.transport, "host \(id) is stopping"))) }
        guard changing[name] == nil else {
            changing[name]?.append { [self] in serve(request, name, answer: answer) }
            return
        }
        let replica = replicas[name]
        switch request {
        case .inquire: break
        case .campaign: replica?.node?.campaignFirst()
        case .found(let founding):
            let incarnation = FoundingRules.incarnation(founding: name, in: directory)
            guard replica == nil, tombstones[name] == nil, founding.member(id)?.incarnation == incarnation else {
                break
            }
            return begin(Replica(name, incarnation, founding: founding, board), answer)
        case .catchUp:
            guard replica == nil, tombstones[name] == nil else { break }
            let incarnation = FoundingRules.incarnation(founding: name, in: directory)
            return begin(Replica(name, incarnation, founding: nil, board), answer)
        case .join(let replaced):
            guard tombstones[name] != .deleted else { break }
            guard let replica else {
                return begin(Replica(name, Incarnation(rawValue: max(random.next(), 1)), founding: nil, board), answer)
            }
            replica.joinCount += 1
            replica.tendedAt = loop.now
            guard replica.incarnation == replaced else { break }
            end(name, .left)
            return serve(request, name, answer: answer)
        case .bury:
            guard tombstones[name] != .deleted else { break }
            end(name, .deleted)
            return serve(request, name, answer: answer)
        case .confirm: return confirm(name, answer)
        case .move(let source, let target): return move(name, from: source, to: target, answer)
        case .end:
            let mark = MembershipRequest.add(
                ClusterConfiguration.endMark, address: "deleted:1", promotedWhenReady: false)
            return change(name, mark, since: nil, answer)
        }
        answer(.success(report(name)))
    }

    func report(_ name: String) -> GroupReport {
        guard let replica = replicas[name] else {
            let knowledge: GroupReport.Knowledge = tombstones[name].map { $0 == .left ? .left : .deleted } ?? .unknown
            return GroupReport(knowledge, FoundingRules.incarnation(founding: name, in: directory))
        }
        var report = GroupReport(.replica, replica.incarnation)
        (report.founding, report.generation) = (replica.founding, replica.node?.clusterGenerationID)
        report.stopReason = stopReason(of: name)?.message
        report.isStarting = report.stopReason == nil && replica.node?.withStatus { $0.role == .stopped } != false
        replica.node?.withStatus { status in
            (report.configuration, report.last) = (status.configuration, status.last)
            report.leader = status.role == .leader ? id : status.leader?.id
        }
        return report
    }

    // MARK: The life of a replica

    private func begin(_ replica: Replica, _ answer: @escaping Switchboard.Answer) {
        let name = replica.name
        changing[name] = []
        log.begin(replica.incarnation, of: name, founding: replica.founding) { [self] outcome in
            if case .failure(let error) = outcome { return finishChange(name) { answer(.failure(error)) } }
            replicas[name] = replica
            tombstones[name] = nil
            guard !isStopping else { return finishChange(name) { answer(.success(report(name))) } }
            start(replica) { [self] in
                loop.post(Block { [self] in finishChange(name) { answer(.success(report(name))) } })
            }
        }
    }

    /// Stops the replica, if there is one, and replaces it by a tombstone. After a crash before that, it starts again and
    /// learns its end once more.
    func end(_ name: String, _ kind: Tombstone) {
        changing[name] = []
        let replica = replicas[name]
        let stopped = Countdown(on: loop) { [self] in
            log.end(replica?.incarnation, of: name, kind) { [self] outcome in
                if case .success = outcome { forget(name, kind) }
                finishChange(name) {}
            }
        }
        // Without links, a leader does not look for a successor.
        let reason = kind == .deleted ? "group \(name) was deleted" : "host \(id) has left group \(name)"
        replica?.port.close(LinkEnd(reason, kind == .deleted ? .groupDeleted : .ordinary))
        if let node = replica?.node {
            let done = stopped.add()
            node.stop { _ in done() }
        }
        stopped.begin()
    }

    func forget(_ name: String, _ kind: Tombstone) {
        tombstones[name] = kind
        startFailures.withLock { $0[name] = nil }
        guard let replica = replicas.removeValue(forKey: name) else { return }
        groups.withLock { $0.removeValue(forKey: name) }?.reads.post(
            Block { [log, logger] in
                do { try log.removeSnapshots(of: replica.incarnation) } catch {
                    logger.warning("the snapshots of group \(name) stay until the next start: \(error)")
                }
            })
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
    private func confirm(_ name: String, _ answer: @escaping Switchboard.Answer) {
        guard let node = replicas[name]?.node, node.withStatus({ $0.role == .leader }) else {
            return answer(.failure(notLeader(name)))
        }
        node.look(.linearizable, timeout: template.electionTimeout.upperBound) { [self] _ in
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
        _ name: String, _ request: MembershipRequest, since entry: LogID?, _ answer: @escaping Switchboard.Answer
    ) {
        guard let node = replicas[name]?.node else { return answer(.failure(notLeader(name))) }
        node.membership.perform(request, ifUnchangedSince: entry, timeout: template.electionTimeout.upperBound * 2) {
            [self] result in
            loop.post(Block { [self] in answer(result.map { report(name) }) })
        }
    }

    private func move(_ name: String, from source: NodeID, to target: NodeID, _ answer: @escaping Switchboard.Answer) {
        guard let address = address(of: target) else { return answer(.failure(unknown(target))) }
        confirm(name) { [self] result in
            guard case .success(let confirmed) = result, let configuration = confirmed.configuration,
                let entry = replicas[name]?.node?.withStatus(\.configurationID)
            else { return answer(result) }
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
                case .change(let request): change(name, request, since: entry, answer)
                case .join(let replaced):
                    board.ask(target, .join(replacing: replaced), name) { joined in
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

    func address(of host: NodeID) -> String? { host == id ? board.beat.address : board.peers[host]?.address }

    func unknown(_ host: NodeID) -> RaftError {
        let known = ([id] + board.peers.keys).sorted()
        return RaftError(
            .invalidConfiguration,
            "host \(id) knows the hosts \(known), but not \(host); start that one with the others among its `hosts`")
    }
}
