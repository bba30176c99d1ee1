internal import Raft
internal import RaftStorage

// Recovers a group from this host's replica, or discards that replica, if `RecoveryRules` allow it.

extension GroupOperations {
    func recover(_ name: String, acceptsLoss: Bool, _ call: HostCall) {
        let asking = replicas[name]
        asking?.recoveryCount += 1
        connections.askAll(.inquire, name) { reports, failures in
            asking?.recoveryCount -= 1
            var rules = recoveryRules(name, reports, silent: failures.keys.sorted())
            rules.acceptsLoss = acceptsLoss
            switch rules.decide() {
            case .wait(let obstacle):
                context.retry(call, because: obstacle) { recover(name, acceptsLoss: acceptsLoss, call) }
            case .refuse(let error): call.end(.failure(error))
            case .alreadyRecovered: awaitLeader(name, call)
            case .recover(let condition):
                let recovered: ReplicaManager<Machine>.Changed = { failure in
                    if let failure { return call.end(.failure(failure)) }
                    awaitLeader(name, call)
                }
                // The rules refuse a host that has no replica.
                if let replica = replicas[name] { replicas.send(.recover(replica, condition, done: recovered)) }
            }
        }
    }

    private func recoveryRules(_ name: String, _ reports: Reports, silent: [NodeID]) -> RecoveryRules {
        let own = replicas.report(name)
        let busy = silent.compactMap { connections.peers[$0] }.filter {
            $0.isReachable && $0.beat?.waitsToRejoin != true
        }
        return RecoveryRules(
            name: name, id: id, own: own, reports: reports,
            busyHosts: busy.map(\.id), isSettled: !replicas.isChanging(name) && phase.isStarted && !phase.isStopping,
            isOutdated: memory[isOutdated: own.incarnation])
    }

    func discard(_ name: String, _ call: HostCall) {
        connections.askAll(.inquire, name) { reports, _ in
            guard replicas[name] != nil else { return call.end(.success(())) }
            guard !replicas.isChanging(name), !phase.isStopping else {
                return context.retry(call, because: "it is ending") { discard(name, call) }
            }
            guard RecoveryRules.mayDiscard(replicas.report(name), reports) else {
                let text =
                    "no other group \(name) has a leader, so the replica on host \(id) is needed; move it, or delete the whole group"
                return call.end(.failure(RaftError(.invalidConfiguration, text)))
            }
            let manner = ReplicaEnd(tombstone: .left, reasonToKeep: "an operator has discarded it")
            replicas.send(.end(name, manner, done: { call.end($0.map { .failure($0) } ?? .success(())) }))
        }
    }
}
