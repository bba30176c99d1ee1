import NIOPosix
import Raft
import RaftEtcd
import RaftEtcdClient
import RaftTransport
import TestSupport
import Testing

@testable import RaftServer

@Suite("A witness and clients of etcd", .live, .timeLimit(.minutes(20)))
struct WitnessTests {
    @Test("The list of members has no client URL for a witness")
    func memberList() async throws {
        let lab = try await EtcdLab(of: [1, 2], witness: 2)
        while lab.store.members.count < 2 { try await Task.sleep(for: .milliseconds(1)) }
        #expect(lab.store.members.map(\.clientURLs) == [["https://local:1"], []])
        #expect(lab.store.members.map(\.peerURLs) == [["https://local:1"], ["https://local:2"]])
        await lab.stop()
    }

    @Test("A client that reaches a witness finds it unavailable")
    func unavailable() async throws {
        let lab = try ServiceLab()
        let file = lab.directory.file
        try lab.authority.issue(try Principal(cluster: "test", node: 1), hosts: ["127.0.0.1"])
            .write(certificate: file("host.pem"), key: file("host-key.pem"))
        var configuration = try lab.configuration()
        configuration.tls.certificate = file("host.pem")
        configuration.tls.key = file("host-key.pem")
        configuration.isWitness = true
        let service = try await NodeService.start(configuration, logger: lab.logger)
        let tls = try ExternalTLSContext(
            ca: file("ca.pem"), certificate: (file("client.pem"), file("client-key.pem")), protocolName: "h2")
        let endpoint = try EtcdEndpoint("127.0.0.1:\(service.port)", isEncrypted: true)
        let refusal = await #expect(throws: RPCStatus.self) {
            let connection = try await EtcdConnection.open(
                to: endpoint, tls: tls, on: MultiThreadedEventLoopGroup.singleton.next(), timeout: .seconds(20))
            defer { connection.close() }
            try await connection.authenticate(user: "a", password: "b", timeout: .seconds(20))
        }
        #expect(refusal?.code == .unavailable, "\(refusal?.message ?? "")")
        await service.stop()
        #expect(await service.untilEnded() == nil)
    }
}
