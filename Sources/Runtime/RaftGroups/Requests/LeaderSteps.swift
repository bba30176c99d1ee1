internal import Raft

/// Answers the requests that only the leader of a group can serve. Each makes at most one change of members, and the
/// caller asks again for the next one.
struct LeaderSteps<Machine: StateMachine>: HostPart {
    typealias Answer = HostConnections.Answer

    let context: HostContext
    private let replicas: ReplicaManager<Machine>

    init(_ context: HostContext, replicas: ReplicaManager<Machine>) {
        self.context = context
        self.replicas = replicas
    }

    /// Answers with a committed configuration that is at least as new as the request.
    func confirm(_ name: String, _ answer: @escaping Answer) {
        guard let node = replicas[name]?.node, node.withStatus({ $0.role == .leader }) else {
            return answer(.failure(notLeader(name)))
        }
        node.readState(.linearizable, timeout: context.longestTimeout) { _ in
            loop.post(
                Block {
                    let isSettled = node.withStatus {
                        $0.role == .leader && $0.configurationID.index <= $0.commitIndex
                            && $0.configuration?.isJoint == false
                    }
                    answer(
                        isSettled && replicas[name]?.node === node
                            ? .success(replicas.report(name)) : .failure(notLeader(name)))
                })
        } failure: { [loop] error in
            loop.post(Block { answer(.failure(error)) })
        }
    }

    func commitEnd(of name: String, _ answer: @escaping Answer) {
        let request = MembershipRequest.add(
            ClusterConfiguration.endMark, address: "deleted:1", promotedWhenReady: false)
        change(name, .membership(request), since: nil, answer)
    }

    func moveForOperator(_ name: String, from source: NodeID, to target: NodeID, _ answer: @escaping Answer) {
        replicas[name]?.yieldsUntil = loop.now + context.patience
        move(name, from: source, to: target, answer)
    }

    /// Takes a step for the planner, if the group still has the voters for which it was planned.
    func place(
        _ name: String, _ step: PlacementChange, voters: [NodeID], _ answer: @escaping Answer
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
        _ answer: @escaping Answer
    ) {
        guard let address = connections.address(of: target) else {
            return answer(.failure(connections.refusal(ofUnknown: target)))
        }
        confirm(name) { result in
            guard case .success(let confirmed) = result, let configuration = confirmed.configuration,
                let entry = replicas[name]?.node?.withStatus(\.configurationID)
            else { return answer(result) }
            guard voters ?? configuration.voters == configuration.voters else {
                return answer(.failure(notLeader(name)))
            }
            if !configuration.contains(target), let refusal = connections.refusal(ofRetired: [target]) {
                return answer(.failure(refusal))
            }
            if !configuration.contains(target) { replicas[name]?.transport.deliveries[target] = nil }

            // The rules are asked a second time if they need the target's report on its replica.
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
                    let zone = connections.beat(of: target)?.zone
                    change(
                        name, .add(target, address: address, promotedWhenReady: false, zone: zone),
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

    private func change(
        _ name: String, _ request: ConfigurationRequest, since entry: LogID?, _ answer: @escaping Answer
    ) {
        guard let node = replicas[name]?.node else { return answer(.failure(notLeader(name))) }
        node.membership.perform(request, ifUnchangedSince: entry, timeout: context.longestTimeout * 2) { result in
            loop.post(Block { answer(result.map { replicas.report(name) }) })
        }
    }

    private func notLeader(_ name: String) -> RaftError {
        RaftError(.notLeader, "host \(id) does not lead group \(name), or its members are changing")
    }
}
