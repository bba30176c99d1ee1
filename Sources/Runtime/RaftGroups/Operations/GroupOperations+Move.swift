internal import Raft

// Moves a replica by asking the group's leader for one step after another; see `LeaderSteps`.

extension GroupOperations {
    func move(_ name: String, from source: NodeID, to target: NodeID, _ call: HostCall) {
        guard connections.address(of: target) != nil else {
            return call.end(.failure(connections.refusal(ofUnknown: target)))
        }
        continueMove(name, from: source, to: target, call)
    }

    private func continueMove(_ name: String, from source: NodeID, to target: NodeID, _ call: HostCall) {
        let again: @Sendable () -> Void = { continueMove(name, from: source, to: target, call) }
        connections.askAll(.inquire, name) { reports, failures in
            let knowledge = reports.map(\.report.knowledge)
            if EndingRules.isDeleted(reports) || failures.isEmpty && !knowledge.contains(.replica) {
                return call.end(.failure(absent(name)))
            }
            guard let leader = EndingRules.leader(in: reports)?.host else {
                return context.retry(
                    call, because: "it has no leader; if its majority is lost for good, recover it", again)
            }
            if let refusal = EndingRules.ambiguity(of: name, in: reports) { return call.end(.failure(refusal)) }
            connections.ask(leader, .move(from: source, to: target), name) { result in
                switch result {
                case .success(let report) where report.isDone: call.end(.success(()))
                case .success:
                    call.pause = HostCall.firstPause
                    context.retry(call, because: "host \(target) is being added", again)
                case .failure(let error) where MoveRules.isFinal(error):
                    call.end(.failure(error))
                case .failure(let error):
                    let zones = reports.first { $0.host == leader }?.report.configuration?.policy.durableZones ?? 1
                    let hint =
                        "; a change needs copies in \(zones) zones: if one is lost, lower that with `raft member copies --group \(name)`"
                    context.retry(call, because: error.message + (zones > 1 ? hint : ""), again)
                }
            }
        }
    }

    /// Ends once a host has a replica that a leader can add.
    func prepare(_ name: String, on host: NodeID, at address: String, _ call: HostCall) {
        if host != id { connections.learn(host, at: address) }
        let removed = replicas.report(name).configuration?.removed.last { $0.id == host }?.incarnation
        connections.ask(host, .join(replacing: removed), name) { call.end($0.map { _ in }) }
    }
}
