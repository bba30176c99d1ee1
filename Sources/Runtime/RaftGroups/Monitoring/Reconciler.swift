internal import Raft
internal import RaftStorage

/// Reconciles a replica that a scan has found out of order with what the other hosts know. It ends the replica on
/// evidence, or completes a creation or a move that was interrupted.
struct Reconciler<Machine: StateMachine>: HostPart {
    /// If this changes while the hosts are asked, a leader may have added the replica after their answers.
    private struct Progress: Equatable {
        var term: Term = 0
        var last = LogID.zero
        var joinCount: Int
    }

    let context: HostContext
    private let replicas: ReplicaManager<Machine>

    init(_ context: HostContext, replicas: ReplicaManager<Machine>) {
        self.context = context
        self.replicas = replicas
    }

    func reconcile(_ name: String) {
        guard let replica = replicas[name], !replicas.isChanging(name) else { return }
        replica.schedule.begin(at: loop.now)
        if replica.summary.hasEnded { return replicas.send(.end(name, ReplicaEnd(.deleted))) }
        replica.schedule.noteQuestion(openedCount: connections.openedCount)
        let before = progress(of: replica)
        // The old group may have moved to hosts that never call this replica.
        let lineage = replicas.report(name).lineage
        connections.askAll(lineage.count > 1 ? .supersede(lineage) : .inquire, name) { reports, failures in
            let isAnyStarting = reports.contains(where: \.report.isStarting)
            let isAnyBusy = failures.keys.contains { connections.peers[$0]?.connection?.isOpen == true }
            replica.schedule.noteAnswers(areComplete: !isAnyStarting && !isAnyBusy)
            act(on: reports, about: replica, since: before)
        }
    }

    private func act(on reports: Reports, about replica: Replica<Machine>, since before: Progress) {
        let name = replica.name
        let own = replicas.report(name)
        guard isUndisturbed(replica), !own.isStarting else { return }
        if let (ending, other) = EndingRules.ending(of: (id, own), in: reports) {
            return replicas.send(.end(name, ReplicaEnd(ending, lineage: other.report.lineage)))
        }
        if !own.hasData, EndingRules.isDeleted(reports) {
            return replicas.send(.end(name, ReplicaEnd(tombstone: .left)))
        }
        completeFounding(own, name, reports)
        for (host, report) in reports where host == report.leader && host != id {
            // Another group of the same name has no say: this may be the only copy of its data.
            guard own.generation ?? report.generation == report.generation else { continue }
            // Wake the leader only if this replica is moving or may have been removed.
            if replica.move != nil || hasLeft(replica, report, since: before) {
                consult(host, about: replica, since: before)
            } else if own.isDamaged, settings.rejoins, !context.isPlanned(name),
                report.configuration?.isVoter(id) == true
            {
                // The replica ends only once that leader has committed its removal.
                connections.ask(host, .move(from: id, to: id), name) { _ in }
            }
        }
    }

    private func isUndisturbed(_ replica: Replica<Machine>) -> Bool {
        replicas[replica.name] === replica && !replicas.isChanging(replica.name) && !phase.isStopping
    }

    private func completeFounding(_ own: GroupReport, _ name: String, _ reports: Reports) {
        guard let configuration = own.configuration else { return }
        for host in FoundingRules.absentees(of: configuration, reports) {
            connections.ask(host, own.founding.map(GroupRequest.found) ?? .catchUp, name) { _ in }
        }
    }

    /// Continues a replica's move, or removes the replica, by the committed configuration of its leader.
    private func consult(_ leader: NodeID, about replica: Replica<Machine>, since before: Progress) {
        let name = replica.name
        connections.ask(leader, .confirm, name) { result in
            let own = replicas.report(name)
            guard let confirmed = try? result.get(), let configuration = confirmed.configuration,
                isUndisturbed(replica),
                own.generation ?? confirmed.generation == confirmed.generation,
                replica.schedule.joinCount == before.joinCount
            else { return }
            if let move = replica.move, move.generation == confirmed.generation, !context.isPlanned(name),
                MoveRules.resumes(move, to: id, in: configuration)
            {
                return resume(move, of: replica, at: leader)
            }
            if hasLeft(replica, confirmed, since: before) {
                let isNamed = configuration.removed.contains {
                    $0.id == id && $0.incarnation ?? own.incarnation == own.incarnation
                }
                let manner = ReplicaEnd(tombstone: .left, reasonToKeep: isNamed ? nil : "its leader does not know it")
                replicas.send(.end(name, manner))
            }
        }
    }

    private func resume(_ move: Move, of replica: Replica<Machine>, at leader: NodeID) {
        connections.ask(leader, .move(from: move.source, to: id), replica.name) { result in
            guard isUndisturbed(replica), replica.move == move else { return }
            switch result {
            case .success(let report) where report.isDone: replicas.send(.setMove(replica.name, nil))
            case .success: replica.schedule.isUrgent = true
            case .failure(let error): if MoveRules.isFinal(error) { replicas.send(.setMove(replica.name, nil)) }
            }
        }
    }

    /// Whether the target of a move is a voter in a committed configuration.
    func hasArrived(_ replica: Replica<Machine>, _ move: Move) -> Bool {
        // A replica that is to be replaced may not have heard of its removal yet.
        guard move.source != id || move.others.isEmpty || context.isPlanned(replica.name) else { return false }
        return replica.node?.withStatus { status in
            guard let members = status.configuration, status.role != .stopped,
                status.configurationID.index <= status.commitIndex
            else { return false }
            return members.isVoter(id) && !members.isJoint && members.member(id)?.incarnation == replica.incarnation
        } ?? false
    }

    private func progress(of replica: Replica<Machine>) -> Progress {
        var progress = Progress(joinCount: replica.schedule.joinCount)
        replica.node?.withStatus { status in
            progress.term = status.currentTerm
            progress.last = status.last
        }
        return progress
    }

    private func hasLeft(_ replica: Replica<Machine>, _ leader: GroupReport, since before: Progress) -> Bool {
        // A leader that is behind one of its replicas runs on an old copy, or leads an earlier generation.
        guard let configuration = leader.configuration, leader.last >= replicas.report(replica.name).last else {
            return false
        }
        return MoveRules.hasLeft(
            id, replica.incarnation, confirmed: configuration, hasChanged: progress(of: replica) != before)
    }
}
