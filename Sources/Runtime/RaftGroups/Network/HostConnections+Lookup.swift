internal import Raft

extension HostConnections {
    /// The last beat of a host, which may be this one.
    func beat(of host: NodeID) -> HostBeat? { host == me ? beat : peers[host]?.beat }

    var links: HostLinks {
        var beats = peers.filter { $0.value.isReachable || isCalled(by: $0.key) }.compactMapValues(\.beat)
        beats[me] = beat
        return HostLinks(beats)
    }

    func address(of host: NodeID) -> String? {
        host == me ? beat.address : peers[host]?.address
    }

    /// Nil unless one of the hosts is retired.
    func refusal(ofRetired hosts: [NodeID]) -> RaftError? {
        hosts.first { beat(of: $0)?.isRetired == true }.map {
            RaftError(
                .invalidConfiguration,
                "host \($0) is retired, and gets no replicas; choose another, or run `raft group drain \($0) --end`")
        }
    }

    func refusal(ofUnknown host: NodeID) -> RaftError {
        let known = ([me] + peers.keys).sorted()
        return RaftError(
            .invalidConfiguration,
            "host \(me) knows the hosts \(known), but not \(host); start that one with the others among its `hosts`")
    }
}
