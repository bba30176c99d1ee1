internal import Logging

/// What a program gives to ``RaftNode``'s initializer, besides the settings and the state machine.
struct GivenParts {
    let store: any LogStore
    let transport: any Transport
    let loops: NodeLoops
    let bootstrap: ClusterConfiguration?
    let snapshots: (any SnapshotStore)?
    let peers: any PeerMemory
    let seed: UInt64
    let refusesForwarded: @Sendable (NodeID, ForwardedCaller?) -> String?
    let logger: Logger
}

extension NodeEngine {
    static func make(
        _ configuration: Configuration, _ machine: sending Served, _ given: GivenParts
    ) throws(RaftError) -> Self {
        // The closure is called once, and nothing else refers to the machine.
        nonisolated(unsafe) let machine = replicating(machine)
        return try Self(configuration, on: given.loops.loop, wallClock: WallClock.sinceEpoch, logger: given.logger) {
            configuration throws(RaftError) in
            nonisolated(unsafe) let machine = machine  // Swift 6.2 forgets the modifier of a captured value.
            return try RaftNode(configuration, machine, given)
        }
    }
}
