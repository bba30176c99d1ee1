import RaftNodes

// A program that uses what 0.8.0 has added for a plain state machine.
//
// Do not adapt this code to the library: when it stops compiling, the library broke its users.

@main
struct Poll: NodeProgram, Codable {
    struct Vote: ReplicatedCommand, Codable { var voter: NodeID }

    /// It is only `Codable`, so the sessions that store it need cluster version 7.
    struct Receipt: Codable {
        var number: Int
        var entry: LogID
    }

    static let appliesMembersFromVersion: UInt32? = 0
    var voteCount = 0
    var members: [NodeID] = []

    mutating func apply(_ vote: Vote, at id: LogID) -> Receipt {
        voteCount += 1
        return Receipt(number: voteCount, entry: id)
    }

    mutating func applyMembers(_ configuration: ClusterConfiguration, at id: LogID) {
        members = configuration.members.map(\.id)
    }

    static func configure(options: inout NodeOptions<Poll>, node: inout Configuration) {
        node.followsWritesAfter = .seconds(600)
    }

    static func run(on node: RaftNode<Poll>) async throws {
        let logger = Logger(label: "poll")
        while true {
            try await Task.sleep(for: .milliseconds(200))
            do {
                let receipt = try await node.write(.init(voter: node.configuration.id))
                let memberCount = try await node.query { $0.members.count }
                logger.info("vote \(receipt.number) among \(memberCount) members")
            } catch {
                logger.warning("no answer: \(error)")
            }
        }
    }

    /// These calls are only compiled.
    static func operate(_ flags: NodeFlags) async throws {
        let node = try await RaftNodeService(machine: Poll(), flags: flags).node
        let (receipt, id) = try await node.writeWithID(.init(voter: 1), timeout: .seconds(5))
        let count = try await node.query(.atLeast(id.index), timeout: .seconds(1)) { $0.voteCount }
        print(receipt, count, node.location as Any, node.membership.current as Any)
        try await node.membership.setZone(of: 3, to: "rome")
        try await node.membership.setDurableZones(2)
        try await node.membership.setPreferredZone("paris")
        try await node.saveBackup(to: "backup")
    }
}
