internal import Foundation
internal import RaftNodes
internal import RaftTransport

/// Up to three durable nodes in this process, started as the manual starts them.
struct Cluster {
    private let directory: String
    private let port: Int
    private let ids: [NodeID] = [1, 2, 3]

    init(directory: String, port: Int) {
        self.directory = directory
        self.port = port
    }

    func address(_ id: NodeID) -> String { "127.0.0.1:\(port + Int(id.rawValue))" }

    /// Creates the directory and the certificates.
    func create() throws {
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: false)
        let authority = try CertificateAuthority(name: "votes")
        try authority.write(certificate: tls(1).ca, key: "\(directory)/ca-key.pem")
        for id in ids {
            let issued = try authority.issue(Principal(cluster: "votes", node: id))
            try issued.write(certificate: tls(id).certificate, key: tls(id).key)
        }
    }

    /// Starts the nodes that do not run yet, and calls `body` with all of them and their leader.
    func run<Counter: VoteCounter>(
        _: Counter.Type, beside running: [RaftNode<Counter>] = [],
        _ body: @escaping @Sendable ([RaftNode<Counter>], _ leader: RaftNode<Counter>) async throws -> Void
    ) async throws {
        guard running.count < ids.count else {
            let elected = try await running[0].untilLeader(within: .seconds(60))
            let leader = running[Int(elected.id.rawValue) - 1]
            try await leader.barrier()
            return try await body(running, leader)
        }
        let members = InitialMembers(ids.map { (id: $0, address: address($0)) })
        try await runNode(ids[running.count], Counter(), members: members) { node in
            try await run(Counter.self, beside: running + [node], body)
        }
    }

    func runNode<Machine: StateMachine>(
        _ id: NodeID, _ machine: sending Machine, members: InitialMembers,
        configure: (inout Configuration) -> Void = { _ in },
        _ body: @escaping @Sendable (RaftNode<Machine>) async throws -> Void
    ) async throws {
        var logger = Logger(label: "raft", factory: StreamLogHandler.standardError(label:))
        logger.logLevel = .error
        try await withRaftNode(
            id: id, directory: "\(directory)/votes-\(id)", machine: machine, listen: address(id), tls: tls(id),
            members: members, configure: configure, logger: logger, body)
    }

    private func tls(_ id: NodeID) -> TLSFiles {
        TLSFiles(
            certificate: "\(directory)/peer-\(id).pem", key: "\(directory)/peer-\(id)-key.pem",
            ca: "\(directory)/ca.pem")
    }
}
