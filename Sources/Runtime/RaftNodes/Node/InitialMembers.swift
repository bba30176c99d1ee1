internal import RaftStorage
internal import RaftTransport

/// What a node does when its data directory is empty. A directory with data says itself who the members are.
///
/// A list of voters creates a new cluster:
///
/// ```swift
/// members: [1: "a.example:7001", 2: "b.example:7001", 3: "c.example:7001"]   // a new cluster of these three voters
/// members: .join                                                             // a member of a cluster that is running
/// ```
///
/// The first election needs all of them. A member that lost its data is refused by the others. It
/// comes back by ``join``, after it was removed.
///
/// A node with data accepts the original list, or a list of exactly the current members, and refuses any other list. On
/// a restored directory it ignores a list that no longer fits. A drill keeps its addresses, which `raft member move`
/// changes.
public struct InitialMembers: Sendable, ExpressibleByDictionaryLiteral {
    enum Start: Sendable {
        case begin([ClusterConfiguration.Member])
        case beginWith(ClusterConfiguration)
        case join
        case refuse
    }
    let start: Start

    /// Begin a new cluster of these voters, each with the `host:port` where the others reach it. The list must be the
    /// same on each of them.
    ///
    /// Checked when the node starts: see `ClusterConfiguration.init(voters:leaseWindow:)`.
    public init(_ addresses: [(id: NodeID, address: String)]) {
        start = .begin(addresses.map { .init(id: $0.id, address: $0.address) })
    }

    /// As `init(_:)`.
    public init(dictionaryLiteral addresses: (NodeID, String)...) {
        self.init(addresses.map { (id: $0.0, address: $0.1) })
    }

    /// Begin a new cluster with this configuration: for clusters with learners, preferred leaders or a lease window.
    public init(_ configuration: ClusterConfiguration) { start = .beginWith(configuration) }

    private init(_ start: Start) { self.start = start }

    /// Wait until the leader of a running cluster has added this node, with `node.membership.add`.
    public static let join = InitialMembers(.join)

    /// Refuse to start: for programs that begin a cluster or join one only when an operator says so, by a flag perhaps.
    public static let mustHaveData = InitialMembers(.refuse)

    var origin: NodeStart.Origin {
        switch start {
        case .begin, .beginWith: .bootstrap
        case .join: .join
        case .refuse: .refuse
        }
    }

    /// The configuration that a new cluster begins with; nil when none is to begin.
    ///
    /// - Throws: ``RaftError/Code/invalidConfiguration`` when the list cannot be one.
    var configuration: ClusterConfiguration? {
        get throws(RaftError) {
            switch start {
            case .begin(let voters): try ClusterConfiguration(voters: voters)
            case .beginWith(let configuration): configuration
            case .join, .refuse: nil
            }
        }
    }

    // Swift converts only literals, so each start has a second form for a dictionary variable. A literal still takes the
    // first form, which refuses a repeated id instead of trapping.

    /// Begin a new cluster of these voters, each with its `host:port`.
    @_disfavoredOverload
    public init(_ addresses: [NodeID: String]) {
        self.init(addresses.sorted { $0.key < $1.key }.map { (id: $0.key, address: $0.value) })
    }
}

/// Runs one durable member of a cluster, whose first voters are in a dictionary.
@_disfavoredOverload
public func withRaftNode<Machine: StateMachine, Value: Sendable>(
    id: NodeID, directory: String, machine: sending Machine, listen: String, tls: TLSFiles, members: [NodeID: String],
    options: NodeOptions<Machine> = NodeOptions(), configure: (inout Configuration) -> Void = { _ in },
    logger: Logger = Logger(label: "raft"), _ body: @escaping @Sendable (RaftNode<Machine>) async throws -> Value
) async throws -> Value {
    try await withRaftNode(
        id: id, directory: directory, machine: machine, listen: listen, tls: tls, members: InitialMembers(members),
        options: options, configure: configure, logger: logger, body)
}
