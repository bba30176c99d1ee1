import Hummingbird
import RaftRuntime

// Both modules have an `Application`. With this line it is Hummingbird's; the other is `RaftApplication.Application`.
import struct Hummingbird.Application

/// A state machine that counts votes.
struct Votes: StateMachine, Codable {
    struct Vote: ReplicatedCommand, Codable { var name: String }
    private(set) var counts: [String: Int] = [:]

    mutating func apply(_ vote: Vote, at id: LogID) -> Int {
        counts[vote.name, default: 0] += 1
        return counts[vote.name, default: 0]
    }
}

/// Runs one of three members, with a web server. Every member accepts votes; those that do not lead forward them.
///
///     raft cert ca
///     for n in 1 2 3; do raft cert issue --cluster votes --role peer --name $n; done
///     for n in 1 2 3; do Votes $n & done
///     curl -X POST localhost:8002/votes/ann
///     curl localhost:8003/votes
@main
struct Program {
    static func main() async throws {
        guard let number = CommandLine.arguments.dropFirst().first, ["1", "2", "3"].contains(number) else {
            return print("usage: Votes NUMBER (1, 2 or 3)")
        }
        let raft = try await RaftNodeService(
            id: NodeID(UInt64(number)!), directory: "votes-\(number)", machine: Votes(),
            listen: "127.0.0.1:700\(number)",
            tls: TLSFiles(certificate: "peer-\(number).pem", key: "peer-\(number)-key.pem", ca: "ca.pem"),
            members: [1: "127.0.0.1:7001", 2: "127.0.0.1:7002", 3: "127.0.0.1:7003"])

        let router = Router()
        router.post("votes/:name") { _, context in
            let vote = Votes.Vote(name: try context.parameters.require("name"))
            let options = ProposalOptions(timeout: .seconds(5), forwarding: .toLeader())
            return try await answering { "\(try await raft.node.propose(vote, options: options))\n" }
        }
        router.get("votes") { _, _ in
            try await answering { try await raft.node.read(timeout: .seconds(5)) { $0.counts } }
        }
        // On SIGTERM, first the web server stops and then the node, which transfers its leadership.
        let application = Application(
            router: router, configuration: .init(address: .hostname("127.0.0.1", port: 8000 + Int(number)!)),
            services: [raft])
        try await application.runService()
    }

    /// Converts errors of the node to HTTP errors: 503 if the call had no effect and can be repeated, 504 if its
    /// outcome is unknown.
    private static func answering<Answer>(_ body: () async throws -> Answer) async throws -> Answer {
        do { return try await body() } catch let error as RaftError {
            throw HTTPError(
                error.outcome == .nothingHappened ? .serviceUnavailable : .gatewayTimeout, message: error.message)
        }
    }
}
