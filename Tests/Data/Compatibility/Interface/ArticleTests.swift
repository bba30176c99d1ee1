import Foundation
import Raft
import RaftSimulation
import RaftTransport
import TestSupport
import Testing

@Suite("What the released version's articles showed still works", .live, .timeLimit(.minutes(20)))
struct ArticleTests {
    @Test("One node in memory")
    func inMemory() async throws { try await GettingStarted.runsOneNode() }

    @Test("One node on disk, behind mutual TLS, started twice")
    func onDisk() async throws {
        let folder = try folder()
        defer { try? FileManager.default.removeItem(atPath: folder) }
        let files = (certificate: "\(folder)/1.pem", key: "\(folder)/1-key.pem", ca: "\(folder)/ca.pem")
        let authority = try CertificateAuthority(name: "votes")
        try authority.write(certificate: files.ca, key: "\(folder)/ca-key.pem")
        try authority.issue(Principal(cluster: "votes", node: 1)).write(certificate: files.certificate, key: files.key)
        let members = try ClusterConfiguration(voters: [.init(id: 1, address: "127.0.0.1:1")])
        for run in 1...2 {
            try await GettingStarted.runsOnDisk(
                in: "\(folder)/data", files: files, listen: "127.0.0.1:0", isFirstStart: run == 1, members: members
            ) { node in
                try await node.untilLeader(within: .seconds(30))
                #expect(await GettingStarted.proposes(.init(for: "ann"), to: node) == run)
            }
        }
    }

    @Test("A command in a session")
    func session() async throws {
        let loops = NodeLoops.threads()
        let node = try RaftNode(
            configuration: Configuration(id: 1), machine: StateMachines.Counter(), store: MemoryLogStore(),
            transport: LocalNetwork().transport(for: 1, on: loops.loop), loops: loops,
            bootstrap: ClusterConfiguration(voters: [.init(id: 1, address: "local:1")]))
        try await withRaftNode(node) { node in
            try await node.untilLeader(within: .seconds(30))
            #expect(try await Sessions.proposes(to: node) == 5)
        }
    }

    @Test("A log store's own tests", arguments: [LogStoreConformance.Check.appends, .reopens])
    func logStore(check: LogStoreConformance.Check) throws {
        let folder = try folder()
        defer { try? FileManager.default.removeItem(atPath: folder) }
        OwnLogStore.conforms(check: check, in: folder)
    }

    private func folder() throws -> String {
        let path = NSTemporaryDirectory() + "/raft-\(UUID())"
        try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
        return path
    }
}
