internal import Raft

/// The links between hosts and their round trips, as one host knows them from the beats.
struct HostLinks {
    /// The broken links between running hosts. A host that is down has none.
    let broken: Set<BrokenLink>
    private let beats: [NodeID: HostBeat]
    private let running: Set<NodeID>

    /// - Parameter beats: those of this host, and of the hosts that it hears.
    init(_ beats: [NodeID: HostBeat]) {
        let running = Set(beats.keys).union(beats.values.flatMap(\.roundTrips.keys))
        self.beats = beats
        self.running = running
        broken = Set(
            beats.flatMap { id, beat in
                beat.unreachable.filter(running.contains).map { BrokenLink(from: id, to: $0) }
            })
    }

    /// Whether this host hears `host`, or hears a third host that reaches it.
    func isRunning(_ host: NodeID) -> Bool { running.contains(host) }

    func reaches(from caller: NodeID, to host: NodeID) -> Bool { beats[caller]?.roundTrips[host] != nil }

    var longestRoundTrip: Duration { beats.values.flatMap(\.roundTrips.values).max() ?? .zero }

    func distances(of voters: [NodeID]) -> QuorumDistances { QuorumDistances(of: voters) { beats[$0]?.roundTrips } }
}

extension Set<BrokenLink> {
    /// The hosts at the other ends of a host's links, in either direction.
    func peers(of host: NodeID) -> Set<NodeID> {
        Set<NodeID>(filter { $0.from == host }.map(\.to) + filter { $0.to == host }.map(\.from))
    }

    func separates(_ host: NodeID, fromAnyOf others: [NodeID]) -> Bool {
        others.contains { contains(BrokenLink(from: host, to: $0)) || contains(BrokenLink(from: $0, to: host)) }
    }
}
