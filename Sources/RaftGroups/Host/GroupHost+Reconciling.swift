internal import Raft
internal import RaftStorage

// Reconciles a replica that the scan has found out of order: ends it on evidence, or completes what was interrupted.

extension GroupHost {
    private typealias Progress = (term: Term, last: LogID, joinCount: Int)

    func reconcile(_ replica: Replica) {
        let name = replica.name
        guard changing[name] == nil else { return }
        (replica.reconciledAt, replica.isUrgent) = (loop.now, false)
        if replica.node?.withStatus({ ReplicaSummary($0).hasEnded }) == true { return end(name, .deleted) }
        (replica.isChecking, replica.announcedAt) = (true, connections.openedCount)
        replica.vainCheck.count += 1
        let before = progress(of: replica)
        // The old group may have moved to hosts that never call this replica.
        let lineage = report(name).lineage
        connections.askAll(lineage.count > 1 ? .supersede(lineage) : .inquire, name) { [self] reports, failures in
            replica.isChecking = false
            if reports.contains(where: \.report.isStarting)
                || failures.keys.contains(where: { connections.peers[$0]?.connection?.isOpen == true })
            {
                replica.announcedAt = nil
            }
            let own = report(name)
            guard isUndisturbed(replica), !own.isStarting else { return }
            if let (ending, other) = EndingRules.ending(of: (id, own), in: reports) {
                return end(name, ending, lineage: other.report.lineage)
            }
            if !own.hasData, EndingRules.isDeleted(reports) { return end(name, as: .left) }
            completeFounding(own, name, reports)
            for (host, report) in reports where host == report.leader && host != id {
                // Another group of the same name has no say: this may be the only copy of its data.
                guard own.generation ?? report.generation == report.generation else { continue }
                // Wake the leader only if this replica is moving or may have been removed.
                if replica.move != nil || hasLeft(replica, report, since: before) {
                    consult(host, about: replica, since: before)
                } else if own.isDamaged, settings.rejoins, !isPlanned(name), report.configuration?.isVoter(id) == true {
                    // The replica ends only once that leader has committed its removal.
                    connections.ask(host, .move(from: id, to: id), name) { _ in }
                }
            }
        }
    }

    private func isUndisturbed(_ replica: Replica) -> Bool {
        replicas[replica.name] === replica && changing[replica.name] == nil && !isStopping
    }

    private func completeFounding(_ own: GroupReport, _ name: String, _ reports: Reports) {
        guard let configuration = own.configuration else { return }
        for host in FoundingRules.absentees(of: configuration, reports) {
            connections.ask(host, own.founding.map(GroupRequest.found) ?? .catchUp, name) { _ in }
        }
    }

    /// Continues a replica's move, or removes the replica, by the committed configuration of its leader.
    private func consult(_ leader: NodeID, about replica: Replica, since before: Progress) {
        let name = replica.name
        connections.ask(leader, .confirm, name) { [self] result in
            let own = report(name)
            guard let confirmed = try? result.get(), let configuration = confirmed.configuration,
                isUndisturbed(replica),
                own.generation ?? confirmed.generation == confirmed.generation, replica.joinCount == before.joinCount
            else { return }
            if let move = replica.move, move.generation == confirmed.generation, !isPlanned(name),
                MoveRules.resumes(move, to: id, in: configuration)
            {
                return connections.ask(leader, .move(from: move.source, to: id), name) { [self] result in
                    guard isUndisturbed(replica), replica.move == move else { return }
                    switch result {
                    case .success(let report):
                        if report.isDone { endMove(of: replica) } else { replica.isUrgent = true }
                    case .failure(let error): if MoveRules.isFinal(error) { endMove(of: replica) }
                    }
                }
            }
            if hasLeft(replica, confirmed, since: before) {
                let isNamed = configuration.removed.contains {
                    $0.id == id && $0.incarnation ?? own.incarnation == own.incarnation
                }
                end(name, as: .left, keepingBecause: isNamed ? nil : "its leader does not know it")
            }
        }
    }

    func hasArrived(_ replica: Replica, _ move: Move) -> Bool {
        // A replica that is to be replaced may not have heard of its removal yet.
        guard move.source != id || move.others.isEmpty || isPlanned(replica.name) else { return false }
        return replica.node?.withStatus { status in
            guard let members = status.configuration, status.role != .stopped,
                status.configurationID.index <= status.commitIndex
            else { return false }
            return members.isVoter(id) && !members.isJoint && members.member(id)?.incarnation == replica.incarnation
        } ?? false
    }

    func endMove(of replica: Replica) { (replica.move, memory[move: replica.name]) = (nil, nil) }

    private func progress(of replica: Replica) -> Progress {
        let (term, last) = replica.node?.withStatus { ($0.currentTerm, $0.last) } ?? (0, .zero)
        return (term, last, replica.joinCount)
    }

    private func hasLeft(_ replica: Replica, _ leader: GroupReport, since before: Progress) -> Bool {
        // A leader that is behind one of its replicas runs on an old copy, or leads an earlier generation.
        guard let configuration = leader.configuration, leader.last >= report(replica.name).last else { return false }
        return MoveRules.hasLeft(
            id, replica.incarnation, confirmed: configuration, hasChanged: progress(of: replica) != before)
    }
}
