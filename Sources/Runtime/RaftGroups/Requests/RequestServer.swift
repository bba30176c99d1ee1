internal import Raft
internal import RaftStorage

/// Answers what hosts, this one among them, ask about a group. Each request can be repeated, and its answer is the
/// host's report on the group afterwards.
struct RequestServer<Machine: StateMachine>: HostPart {
    typealias Answer = HostConnections.Answer

    let context: HostContext
    private let replicas: ReplicaManager<Machine>
    private let backups: HostBackups<Machine>

    init(_ context: HostContext, replicas: ReplicaManager<Machine>, backups: HostBackups<Machine>) {
        self.context = context
        self.replicas = replicas
        self.backups = backups
    }

    func serve(_ request: GroupRequest, _ name: String, _ answer: @escaping Answer) {
        if let fault = FoundingRules.fault(ofName: name) { return answer(.failure(fault)) }
        guard !phase.isStopping else { return answer(.failure(RaftError(.transport, "host \(id) is stopping"))) }
        guard !replicas.isChanging(name) else {
            guard !connections.beat.isStalled else {
                return answer(.failure(RaftError(.transport, "the log of host \(id) completes no write")))
            }
            return replicas.send(.postpone(name, request: { serve(request, name, answer) }))
        }
        let leader = LeaderSteps(context, replicas: replicas)
        switch request {
        // The last two concern no group, and the supervisor routes them elsewhere.
        case .inquire, .listDeleted, .retire: sendReport(name, answer)
        case .claim(let ballot, let founding): claim(name, ballot: ballot, founding, answer)
        case .found(let founding): found(name, founding, answer)
        case .catchUp: catchUp(name, answer)
        case .join(let replaced, let move): join(name, replacing: replaced, for: move, answer)
        case .supersede(let lineage): supersede(name, by: lineage, answer)
        case .bury(let lineage): bury(name, lineage, answer)
        case .campaign:
            replicas[name]?.node?.campaignFirst()
            sendReport(name, answer)
        case .confirm: leader.confirm(name, answer)
        case .move(let source, let target): leader.moveForOperator(name, from: source, to: target, answer)
        case .place(let change, let voters): leader.place(name, change, voters: voters, answer)
        case .end: leader.commitEnd(of: name, answer)
        }
    }

    /// Begins the replicas for the moves to this host that a crash has interrupted.
    func resumeMoves() {
        for name in memory.movingNames where replicas[name] == nil {
            serve(.join(replacing: nil, for: memory[move: name]), name) { _ in }
        }
    }

    private func sendReport(_ name: String, unless failure: RaftError? = nil, _ answer: Answer) {
        if let failure { return answer(.failure(failure)) }
        answer(.success(replicas.report(name)))
    }

    // MARK: Beginning a replica

    /// Acts as an acceptor in the agreement on a first configuration; see ``FoundingRules``.
    private func claim(_ name: String, ballot: UInt64, _ founding: ClusterConfiguration?, _ answer: @escaping Answer) {
        var claim = memory[claim: name]
        guard replicas.isUnknown(name), ballot >= claim.promised else { return sendReport(name, answer) }
        // The caller may have been added after a restore, and know nothing of the name.
        if let doubt = backups.doubt(aboutCreating: name, without: connections.beat.unreachable) {
            return answer(.failure(RaftError(.transport, doubt)))
        }
        claim.promised = ballot
        if let founding {
            claim.accepted = ballot
            claim.founding = founding
        }
        memory[claim: name] = claim
        let granted = replicas.report(name)
        memory.flush { answer(.success(granted)) }
    }

    private func found(_ name: String, _ founding: ClusterConfiguration, _ answer: @escaping Answer) {
        let incarnation = FoundingRules.incarnation(founding: name, in: context.disk)
        guard replicas.isUnknown(name), founding.member(id)?.incarnation == incarnation else {
            return sendReport(name, answer)
        }
        guard founding.policy.applicationVersion <= template.applicationVersion else {
            let text =
                "group \(name) begins with version \(founding.policy.applicationVersion), and host \(id) has \(template.applicationVersion); update its program"
            return answer(.failure(RaftError(.invalidConfiguration, text)))
        }
        let founder = Replica<Machine>(name, incarnation, founding: founding, connections)
        founder.readiness.noteSound(at: loop.now)
        begin(founder, answer)
    }

    private func catchUp(_ name: String, _ answer: @escaping Answer) {
        guard replicas.isUnknown(name) else { return sendReport(name, answer) }
        let incarnation = FoundingRules.incarnation(founding: name, in: context.disk)
        begin(Replica(name, incarnation, founding: nil, connections), answer)
    }

    private func join(_ name: String, replacing replaced: Incarnation?, for move: Move?, _ answer: @escaping Answer) {
        guard replicas.tombstone(of: name) != .deleted else {
            let text =
                "host \(id) has deleted a group \(name), and takes none of that name again; choose another host"
            return answer(.failure(RaftError(.invalidConfiguration, text)))
        }
        let own = replicas.report(name)
        if let move, own.generation ?? move.generation != move.generation {
            return answer(.failure(RaftError(.transport, "host \(id) still has another group \(name)")))
        }
        let needsNoRepair =
            move?.source == id && own.stopReason == nil && own.configuration?.isVoter(id) == true && replaced == nil
        if !needsNoRepair { replicas.send(.setMove(name, move)) }
        guard let replica = replicas[name] else {
            return begin(Replica(name, Incarnation(rawValue: context.drawID()), founding: nil, connections), answer)
        }
        replica.schedule.noteJoin(at: loop.now)
        guard replica.incarnation == replaced else {
            // The leader's next step may remove a voter, and the move must outlive a crash after that.
            return memory.flush { serve(.inquire, name, answer) }
        }
        let joinAgain: ReplicaManager<Machine>.Changed = { failure in
            if let failure { return answer(.failure(failure)) }
            serve(.join(replacing: replaced, for: move), name, answer)
        }
        replicas.send(.end(name, ReplicaEnd(tombstone: .left, keepsMove: true), done: joinAgain))
    }

    private func begin(_ replica: Replica<Machine>, _ answer: @escaping Answer) {
        replicas.send(.begin(replica, done: { sendReport(replica.name, unless: $0, answer) }))
    }

    // MARK: Ending a replica

    private func supersede(_ name: String, by lineage: [UInt64], _ answer: Answer) {
        let ancestors = lineage.dropFirst()
        if replicas.tombstone(of: name) != .deleted, let own = replicas.report(name).lineage.first,
            ancestors.contains(own)
        {
            replicas.send(.end(name, ReplicaEnd(.superseded, lineage: lineage)))
        }
        sendReport(name, answer)
    }

    private func bury(_ name: String, _ lineage: [UInt64], _ answer: @escaping Answer) {
        let own = replicas.report(name)
        if own.isStarting {
            return answer(.failure(RaftError(.transport, "the replica on host \(id) is starting")))
        }
        guard own.knowledge != .deleted, let ending = EndingRules.ending(of: own, deleting: lineage, isLikely: true)
        else { return sendReport(name, answer) }
        replicas.send(.end(name, ReplicaEnd(ending, lineage: lineage), done: { sendReport(name, unless: $0, answer) }))
    }
}
