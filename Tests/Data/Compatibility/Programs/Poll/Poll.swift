import RaftNodes

// A plain state machine with sessions, which also applies the changes of members.

@main
struct Poll: NodeProgram, Codable {
    struct Vote: ReplicatedCommand, Codable { var voter: NodeID }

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
}
