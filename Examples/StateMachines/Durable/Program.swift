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
        let options = ProposalOptions(timeout: .seconds(5), forwarding: .toLeader(), waitsForLeader: true)

        try await withRaftNode(
            id: NodeID(UInt64(number)), directory: "votes-\(number)", machine: Votes(), listen: arguments[number],
            tls: TLSFiles(certificate: "peer-\(number).pem", key: "peer-\(number)-key.pem", ca: "ca.pem"),
            members: [1: arguments[1], 2: arguments[2], 3: arguments[3]]
        ) { node in
            // The node stops when this closure returns or throws.
            while true {
                do {
                    let votes = try await node.propose(.init(name: "ann"), options: options)
                    logger.info("ann has \(votes) votes")
                } catch {
                    logger.warning("no answer: \(error)")
                }
                try await Task.sleep(for: .seconds(1))
            }
        }
    }
}
