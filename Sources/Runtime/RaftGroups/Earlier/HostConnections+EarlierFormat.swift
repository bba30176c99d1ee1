internal import Raft

extension HostConnections {
    /// Calls the members of this host's groups, so that it meets and remembers them. A directory of format 3 names them nowhere
    /// else.
    func learnHosts<Machine>(of replicas: ReplicaManager<Machine>) {
        let id = replicas.context.id
        let reports: Reports = replicas.all.sortedByName().map { (id, replicas.report($0.name)) }
        _ = learnMembers(in: reports, besides: Set(peers.keys).union([id]))
    }
}
