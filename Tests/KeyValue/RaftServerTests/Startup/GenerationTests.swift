import Foundation
import NIOPosix
import Raft
import RaftClient
import RaftEtcd
import RaftEtcdClient
import RaftStorage
import RaftTransport
import TestSupport
import Testing

@testable import RaftServer

@Suite("Restored generations of a server", .live, .serialized, .timeLimit(.minutes(20)))
struct GenerationTests {
    let lab: ServiceLab
    private let secret = Array("a value that no witness may hold".utf8)
    init() throws { lab = try ServiceLab() }

    /// Writes a key, and returns its revision and a snapshot file with it.
    private func run(_ configuration: ServerConfiguration) async throws -> (revision: UInt64, backup: String) {
        var revision: UInt64 = 0
        try await lab.withService(configuration) { service, client in
            revision = try await client.put([1], secret).revision
            let admin = try lab.client("admin", service)
            _ = try await admin.triggerSnapshot(of: "127.0.0.1:\(service.port)")
            await admin.close()
        }
        return (revision, try #require(try SnapshotDirectory.inspect(configuration.data, verifies: false).first).path)
    }

    private func restore(
        _ backup: String, as name: String, floor: UInt64 = 0, members: [NodeID] = [1],
        _ succession: Succession = Succession(supersedesSource: false)
    ) throws -> ServerConfiguration {
        var (generator, succession) = (RandomSource(seed: .random(in: 0...UInt64.max)), succession)
        succession.revisionFloor = floor
        let list = try ClusterConfiguration(voters: members.map { .init(id: $0, address: "127.0.0.\($0):9") })
        let restore = try OfflineRestore(
            backup, cluster: "test", node: 1, members: list, attempt: 1, succession: succession, using: &generator)
        var configuration = try lab.configuration()
        configuration.data = lab.directory.file(name)
        (configuration.firstStart, configuration.members) = (.refuse, nil)
        try KeyValueRecovery.apply(restore, into: configuration.data)
        return configuration
    }

    @Test("Each restore has higher revisions, whichever backup it uses; a restart raises nothing")
    func ordered() async throws {
        let first = try await run(lab.configuration())
        let second = try await run(restore(first.backup, as: "second"))
        let third = try await run(restore(second.backup, as: "third"))
        let last = try restore(first.backup, as: "last")
        let fourth = try await run(last)
        #expect(first.revision < second.revision && second.revision < third.revision)
        #expect(third.revision < fourth.revision)
        #expect(try await run(last).revision < fourth.revision + 100)
    }

    @Test("A client never writes to a drill beside production, and leaves a superseded node", arguments: [false, true])
    func clients(isDrill: Bool) async throws {
        var succession = Succession(supersedesSource: !isDrill)
        succession.isDrill = isDrill
        let restored = try restore(await run(lab.configuration()).backup, as: "new", succession)
        let (wanted, other) = isDrill ? (try lab.configuration(), restored) : (restored, try lab.configuration())
        let file = lab.directory.file
        let tls = try TLSContext(certificate: file("client.pem"), key: file("client-key.pem"), ca: file("ca.pem"))
        try await lab.withService(other) { otherService, otherClient in
            var client: KeyValueClient?
            try await lab.withService(wanted) { service, wantedClient in
                client = KeyValueClient(
                    endpoints: [otherService, service].map { "127.0.0.1:\($0.port)" }, tls: tls,
                    group: MultiThreadedEventLoopGroup.singleton)
                while try await wantedClient.get([2]) == nil {
                    _ = try? await client?.put([2], [])
                    // A client whose node is near dials no other one by itself.
                    _ = try? await client?.admin.router.ask("127.0.0.1:\(service.port)", ClientMethods.get, [], nil) {
                        _ in
                    }
                }
            }
            await #expect(throws: RaftClientError.self) { _ = try await client?.put([3], [], timeout: .seconds(1)) }
            await client?.close()
            for key: UInt8 in isDrill ? [2, 3] : [3] { #expect(try await otherClient.get([key]) == nil) }
        }
    }

    @Test("Etcd's clients see another cluster id after a restore, and the same after a restart")
    func clusterID() async throws {
        let file = lab.directory.file
        try lab.authority.issue(Principal(cluster: "test", node: 1), hosts: ["127.0.0.1"])
            .write(certificate: file("host.pem"), key: file("host-key.pem"))
        let tls = try ExternalTLSContext(
            ca: file("ca.pem"), certificate: (file("client.pem"), file("client-key.pem")), protocolName: "h2")
        let restored = try restore(await run(lab.configuration()).backup, as: "new")
        var ids: [UInt64] = []
        for var configuration in [try lab.configuration(), restored, restored] {
            configuration.tls.certificate = file("host.pem")
            configuration.tls.key = file("host-key.pem")
            try await lab.withService(configuration) { service, client in
                _ = try await client.get([1])
                let connection = try await EtcdClient(
                    endpoints: [EtcdEndpoint("127.0.0.1:\(service.port)", isEncrypted: true)], tls: tls, user: nil,
                    on: MultiThreadedEventLoopGroup.singleton, timeout: .seconds(60)
                ).connect { _ in }
                defer { connection.close() }
                ids.append(try await connection.range(.single([1]), timeout: .seconds(60)).clusterID)
            }
        }
        #expect(ids[0] == EtcdHeader.clusterID(of: "test") && ids[1] != ids[0] && ids[2] == ids[1])
        #expect(EtcdHeader.haveSameName(ids[0], ids[1]))
    }

    @Test("Revisions begin above a floor, and watches from lower and higher generations fail")
    func floor() async throws {
        let (first, floor) = (try await run(lab.configuration()), UInt64(4_000_000_000_000_000))
        try await lab.withService(restore(first.backup, as: "new", floor: floor)) { _, client in
            let revision = try await client.put([2], []).revision
            #expect(revision > floor)
            for other in [first.revision, floor, revision + (1 << 40)] {
                let error = await #expect(throws: RaftClientError.self) {
                    for try await _ in client.watch(from: other) { break }
                }
                #expect(error?.code == .compacted)
            }
        }
    }

    @Test("A restored witness holds no keys from its first start on, and cannot become a member with data")
    func witness() async throws {
        var configuration = try restore(await run(lab.configuration()).backup, as: "new", members: [1, 2])
        func holdsSecret() throws -> Bool {
            try FileManager.default.subpathsOfDirectory(atPath: configuration.data).contains { name in
                guard name.hasSuffix(".records") || name.hasPrefix("snapshots/") else { return false }
                return FileManager.default.contents(atPath: configuration.data + "/" + name)?.range(of: Data(secret))
                    != nil
            }
        }
        #expect(try holdsSecret())
        configuration.isWitness = true
        for _ in 1...2 {
            let service = try await NodeService.start(configuration, logger: lab.logger)
            await service.stop()
            #expect(await service.untilEnded() == nil)
            #expect(try !holdsSecret())
        }
        configuration.isWitness = false
        let error = await #expect(throws: RaftError.self) {
            try await NodeService.start(configuration, logger: lab.logger)
        }
        #expect(error?.message.contains("is a witness") == true)
    }
}
