internal import Raft

extension HostConnections {
    /// Asks all hosts, and the members that their answers name. `done` gets the answers in the order of the hosts, and
    /// why the others gave none.
    func askAll(
        _ request: GroupRequest, _ name: String, of chosen: [NodeID]? = nil,
        _ done: @escaping @Sendable (Reports, _ failures: [NodeID: RaftError]) -> Void
    ) {
        let results = Locked<[NodeID: Result<GroupReport, RaftError>]>([:])
        let hosts = chosen ?? ([me] + peers.keys).sorted()
        let all = Countdown(on: loop) { [self] in
            let results = results.withLock { $0 }
            let reports: Reports = hosts.compactMap { host in (try? results[host]?.get()).map { (host, $0) } }
            guard chosen == nil, learnMembers(in: reports, besides: Set(hosts)) else {
                return done(reports, results.compactMapValues(\.failure))
            }
            askAll(request, name, done)
        }
        for host in hosts {
            let answered = all.add()
            ask(host, request, name) { result in
                results.withLock { $0[host] = result }
                answered()
            }
        }
        all.begin()
    }

    /// Adds the members that these replicas name to the hosts that are called, and returns whether there were any.
    func learnMembers(in reports: Reports, besides known: Set<NodeID>) -> Bool {
        let strangers = reports.flatMap { $0.report.configuration?.members ?? [] }.filter {
            !known.contains($0.id) && $0.id != ClusterConfiguration.endMark
        }
        for member in strangers { learn(member.id, at: member.address) }
        return !strangers.isEmpty
    }
}
