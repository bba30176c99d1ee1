import RaftRuntime

/// One of three nodes. It votes for ann every second.
@main
struct Program {
    static func main() async throws {
        // The number of this node, and the addresses of all three.
        let arguments = Array(CommandLine.arguments.dropFirst())
        guard arguments.count == 4, let number = Int(arguments[0]), (1...3).contains(number) else {
            return print("usage: \(CommandLine.arguments[0]) NUMBER ADDRESS-OF-1 ADDRESS-OF-2 ADDRESS-OF-3")
        }
        let logger = Logger(label: "votes")

        try await withRaftNode(
            id: NodeID(UInt64(number)), directory: "votes-\(number)", machine: Votes(), listen: arguments[number],
            tls: TLSFiles(certificate: "peer-\(number).pem", key: "peer-\(number)-key.pem", ca: "ca.pem"),
            members: [1: arguments[1], 2: arguments[2], 3: arguments[3]]
        ) { node in
            // The node stops when this closure returns or throws.
            while true {
                do {
                    let votes = try await vote(for: "ann", at: node)
                    logger.info("ann has \(votes) votes")
                } catch {
                    logger.warning("no answer: \(error)")
                }
                try await Task.sleep(for: .seconds(1))
            }
        }
    }

    /// Votes once, and returns how many votes the name has then. Waits while the nodes have no leader.
    static func vote(for name: String, at node: RaftNode<Votes>) async throws -> Int {
        while true {
            do {
                return try await node.propose(
                    .init(name: name), options: .init(timeout: .seconds(5), forwarding: .toLeader()))
            } catch {
                guard error.code == .notLeader else { throw error }
            }
            // Nothing happened, so it is safe to try again.
            try await Task.sleep(for: .milliseconds(200))
        }
    }
}
