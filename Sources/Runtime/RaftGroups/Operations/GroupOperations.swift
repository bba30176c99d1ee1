internal import Raft

/// Creates, moves, deletes and recovers groups, for a caller at any host.
///
/// It keeps no state. Each attempt asks all hosts and then makes requests that can be repeated, so a call that has failed
/// is completed by the same call, here or at another host.
struct GroupOperations<Machine: StateMachine>: HostPart {
    let context: HostContext
    let replicas: ReplicaManager<Machine>
    let directory: HostDirectory<Machine>
    let backups: HostBackups<Machine>

    init(
        _ context: HostContext, replicas: ReplicaManager<Machine>, directory: HostDirectory<Machine>,
        backups: HostBackups<Machine>
    ) {
        self.context = context
        self.replicas = replicas
        self.directory = directory
        self.backups = backups
    }

    /// Finds the error that sends a caller to another replica.
    func redirect(from name: String, _ done: @escaping @Sendable (Redirection) -> Void) {
        connections.askAll(.inquire, name) { reports, failures in
            let reason = replicas.stopReason(of: name)?.message ?? replicas[name]?.node?.gate.reason
            let silent = failures.keys.sorted()
            let error = RedirectRules.error(
                for: name, on: id, because: reason ?? "it has no replica", reports, silent: silent,
                address: connections.address(of:))
            done(RedirectRules.redirection(with: error, on: id, reports, silent: silent, connections.links))
        }
    }

    /// Ends a call once the group has a leader.
    func awaitLeader(_ name: String, _ call: HostCall) {
        let again: @Sendable () -> Void = { awaitLeader(name, call) }
        if let replica = replicas[name], replica.node != nil, !replica.transport.isStopped {
            guard replicas.report(name).leader != nil else {
                return context.retry(call, because: "it has no leader", again)
            }
            return call.end(.success(()))
        }
        if let error = replicas.stopReason(of: name) {
            return call.end(.failure(error))
        }
        connections.askAll(.inquire, name) { reports, _ in
            if EndingRules.isDeleted(reports) {
                return call.end(.failure(FoundingRules.deleted(name)))
            }
            guard EndingRules.leader(in: reports) != nil else {
                return context.retry(call, because: FoundingRules.obstacle(withoutLeader: reports), again)
            }
            call.end(.success(()))
        }
    }

    func absent(_ name: String) -> RaftError {
        RaftError(.unknownNode, "no host has a group \(name); it was never created, or is deleted")
    }
}
