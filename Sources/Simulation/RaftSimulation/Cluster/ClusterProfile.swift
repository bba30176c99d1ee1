package import Raft

/// The nodes of a ``SimulatedCluster``, their network and disks, and the faults that may be drawn for them.
package struct ClusterProfile: Sendable {
    /// The initial number of members. Their ids begin with 1.
    package var nodeCount: Int
    /// The number of further nodes. They belong to no cluster at first, and can join.
    package var spareCount = 0
    /// The settings of each node that has none in ``ownSettings``.
    package var configuration: Configuration
    package var ownSettings: [NodeID: Configuration] = [:]
    /// The first configuration of the cluster. If nil, all initial members are ordinary voters.
    package var members: ClusterConfiguration?

    package var network = NetworkProfile()
    /// Where the nodes are.
    package var layout = ClusterLayout()
    package var segmentBytes = 16 << 10
    /// Whether segments are created before they are needed.
    package var preparesSegments = true
    /// Whether nodes make snapshots and purge their logs. The configuration says when.
    package var makesSnapshots = false
    /// The time of one disk write, in nanoseconds.
    package var diskLatency: ClosedRange<Int64> = 50_000...2_000_000
    /// The time that each slow state machine takes to apply one run of entries, in nanoseconds.
    package var applyLatencies: [NodeID: ClosedRange<Int64>] = [:]

    package var faults: FaultKinds = []
    /// The maximum time between two faults, in nanoseconds.
    package var faultPause: Int64 = 1_000_000_000
    /// Whether the clocks of all nodes may be fast at the same time.
    package var hastensAllClocks = false
    /// Whether the disturbance points in the production code are active.
    package var isDisturbed = false

    package init(nodeCount: Int, configuration: Configuration) {
        self.nodeCount = nodeCount
        self.configuration = configuration
    }

    /// The initial members, and then the spare nodes.
    package var ids: [NodeID] { (1...nodeCount + spareCount).map { NodeID(UInt64($0)) } }

    /// The longest election timeout in the settings of any node.
    package var longestTimeout: Duration { ids.map { settings(of: $0).electionTimeout.upperBound }.reduce(.zero, max) }

    func settings(of id: NodeID) -> Configuration {
        if let own = ownSettings[id] { return own }
        var settings = configuration
        settings.id = id
        // Zones and witnesses differ between nodes, so only `ownSettings` can give them.
        settings.zone = nil
        settings.environment.isWitness = false
        return settings
    }

    func initialMembers() throws -> ClusterConfiguration {
        if let members { return members }
        let voters = ids.prefix(nodeCount).map { ClusterConfiguration.Member(id: $0, address: "simulated:\($0)") }
        return try ClusterConfiguration(voters: voters)
    }
}
