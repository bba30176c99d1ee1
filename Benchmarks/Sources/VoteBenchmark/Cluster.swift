internal import Foundation
internal import RaftNodes
internal import RaftTransport

/// Three durable nodes in this process, started as the manual starts them.
struct Cluster<Counter: VoteCounter> {
    private let directory: String
    private let members: [NodeID: String]

    /// Creates the directory and the certificates.
    init(directory: String, port: Int) throws {
        self.directory = directory
        members = [1: "127.0.0.1:\(port + 1)", 2: "127.0.0.1:\(port + 2)", 3: "127.0.0.1:\(port + 3)"]
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: false)
        let authority = try CertificateAuthority(name: "votes")
        try authority.write(certificate: tls(1).ca, key: "\(directory)/ca-key.pem")
        for id in members.keys {
            let issued = try authority.issue(Principal(cluster: "votes", node: id))
            try issued.write(certificate: tls(id).certificate, key: tls(id).key)
        }
    }

    /// Starts the nodes that do not run yet, and calls `body` with all of them.
    func run(
        beside running: [RaftNode<Counter>] = [], _ body: @escaping @Sendable ([RaftNode<Counter>]) async throws -> Void
    ) async throws {
        let id = NodeID(UInt64(running.count + 1))
        guard let address = members[id] else { return try await body(running) }
        var logger = Logger(label: "raft", factory: StreamLogHandler.standardError(label:))
        logger.logLevel = .error
        try await withRaftNode(
            id: id, directory: "\(directory)/votes-\(id)", machine: Counter(), listen: address, tls: tls(id),
            members: members, logger: logger
        ) { node in
            try await run(beside: running + [node], body)
        }
    }

    private func tls(_ id: NodeID) -> TLSFiles {
        TLSFiles(
            certificate: "\(directory)/peer-\(id).pem", key: "\(directory)/peer-\(id)-key.pem",
            ca: "\(directory)/ca.pem")
    }
}
