import RaftRuntime

struct Counter: StateMachine, Codable {
    struct Add: ReplicatedCommand, Codable { var amount: Int }
    private(set) var total = 0

    mutating func apply(_ command: Add, at id: LogID) -> Int {
        total += command.amount
        return total
    }
}

@main
struct Example {
    static func main() async throws {
        let folder = "raft-dev/certificates"
        let tls = TLSFiles(certificate: "\(folder)/node-1.pem", key: "\(folder)/node-1-key.pem", ca: "\(folder)/ca.pem")
        try await withRaftNode(
            id: 1, directory: "counter-data", machine: Counter(), listen: "127.0.0.1:0", tls: tls,
            members: [1: "127.0.0.1:0"]
        ) { node in
            try await node.untilLeader()
            let total = try await node.propose(.init(amount: 5))  // committed and applied
            let read = try await node.read { $0.total }  // linearizable
            print("total \(total), read \(read)")
        }
    }
}
