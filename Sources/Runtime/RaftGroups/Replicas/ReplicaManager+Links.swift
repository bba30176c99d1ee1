internal import Raft
internal import RaftStorage

// Connects the links of other hosts to replicas, and acts on what they say.

extension ReplicaManager {
    nonisolated func transport(for hello: Hello) -> Result<ReplicaTransport, LinkEnd> {
        onLoop { $0.findTransport(for: hello) }
    }

    private func findTransport(for hello: Hello) -> Result<ReplicaTransport, LinkEnd> {
        let name = context.group(ofCluster: hello.cluster)
        if tombstones[name] == .deleted {
            // A tombstone in format 3 names no generation.
            let ended = memory[ended: name]
            let isSame = ended.isEmpty || ended.first == hello.bootstrap
            return .failure(LinkEnd("a group \(name) was deleted on host \(id)", isSame ? .groupDeleted : .ordinary))
        }
        guard let replica = replicas[name] else {
            emit(.missing(name))
            return .failure(LinkEnd("host \(id) has no replica of group \(name.cut(toBytes: 200))"))
        }
        guard !replica.transport.isStopped else {
            let reason = stopReason(of: name).map { ": \($0.message)" } ?? ""
            return .failure(LinkEnd("the replica on host \(id) has stopped\(reason)"))
        }
        return .success(replica.transport)
    }

    func heardDeleted(_ transport: ReplicaTransport) {
        guard let cluster = transport.receiver?.hello.cluster else { return }
        replicas[context.group(ofCluster: cluster)]?.schedule.isUrgent = true
    }

    func met(_ hello: Hello, on transport: ReplicaTransport) {
        guard let replica = replicas[context.group(ofCluster: hello.cluster)], replica.transport === transport,
            let peers = replica.peers, peers.incarnation(of: hello.node) == nil,
            replica.node?.withStatus({ $0.configuration?.member(hello.node)?.incarnation }) == hello.incarnation
        else { return }
        peers.remember(hello.incarnation, of: hello.node)
    }

    nonisolated func isSuperseded(_ hello: Hello) -> Bool {
        report(context.group(ofCluster: hello.cluster)).supersedes(hello.node, hello.incarnation, of: hello.bootstrap)
    }

    func heardSuperseded(_ transport: ReplicaTransport) {
        guard let cluster = transport.receiver?.hello.cluster else { return }
        let name = context.group(ofCluster: cluster)
        guard replicas[name]?.transport === transport, !isChanging(name), !phase.isStopping else { return }
        end(name, ReplicaEnd(.superseded), nil)
    }
}
