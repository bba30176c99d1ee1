import Foundation
import NIOPosix
import Raft
import RaftTransport
import TestSupport
import Testing

@testable import RaftEtcd
@testable import RaftEtcdClient

/// A server with certificates, and clients that treat it like any etcd.
private final class TLSLab: Sendable {
    let backend = MemoryBackend()
    private let directory: URL
    private let server: RPCServer

    /// - Parameter hosts: the hosts in the server's certificate.
    init(hosts: [String]) throws {
        let directory = FileManager.default.temporaryDirectory.appending(path: "raft-etcd-\(UUID().uuidString)")
        self.directory = directory
        try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
        func file(_ name: String) -> String { directory.appending(path: name).path() }
        let authority = try CertificateAuthority(name: "test")
        try authority.write(certificate: file("ca.pem"), key: file("ca-key.pem"))
        try authority.issue(Principal(cluster: "c", role: .peer, name: "1"), hosts: hosts)
            .write(certificate: file("server.pem"), key: file("server-key.pem"))
        try authority.issue(Principal(cluster: "c", role: .client, name: "a"))
            .write(certificate: file("client.pem"), key: file("client-key.pem"))
        server = try RPCServer(
            listen: "127.0.0.1:0",
            tls: TLSContext(certificate: file("server.pem"), key: file("server-key.pem"), ca: file("ca.pem")),
            group: MultiThreadedEventLoopGroup.singleton)
        server.serveEtcd(backend, maximumTransactionCount: 128)
        server.start()
    }

    deinit { try? FileManager.default.removeItem(at: directory) }

    func stop() async { await server.stop() }

    func connect(hasCertificate: Bool = true) async throws -> EtcdConnection {
        func file(_ name: String) -> String { directory.appending(path: name).path() }
        let tls = try ExternalTLSContext(
            ca: file("ca.pem"), certificate: hasCertificate ? (file("client.pem"), file("client-key.pem")) : nil,
            protocolName: "h2")
        return try await EtcdConnection.open(
            to: EtcdEndpoint("https://127.0.0.1:\(server.port)", isEncrypted: false), tls: tls,
            on: MultiThreadedEventLoopGroup.singleton.next(), timeout: .seconds(20))
    }

    func put(_ key: [UInt8], _ value: [UInt8]) throws {
        let caller = EtcdCaller(try Principal(cluster: "c", role: .client, name: "a"), timeout: nil)
        backend.put(EtcdPutRequest(key: key, value: value), for: caller) { _ in }
    }
}

@Suite("Connections to an etcd", .live, .timeLimit(.minutes(20)))
struct EtcdConnectionTests {
    @Test("Over TLS, keys are read, and a watch gets events until it is cancelled")
    func calls() async throws {
        let lab = try TLSLab(hosts: ["127.0.0.1"])
        let value = [UInt8](repeating: 7, count: 300_000)
        try lab.put([1], value)
        let connection = try await lab.connect()
        let page = try await connection.range(.from([0]), timeout: .seconds(20))
        #expect(page.entries.map(\.value) == [value] && page.revision == lab.backend.header.revision)

        let watch = try await connection.watch(.from([0]), from: page.revision + 1, timeout: .seconds(20))
        try lab.put([2], [3])
        var events: [EtcdEvent] = []
        while events.isEmpty { events = try await watch.next().flatMap(\.events) }
        #expect(events.map(\.entry.key) == [[2]])
        watch.cancel()
        let end = await #expect(throws: RPCStatus.self) { while true { _ = try await watch.next() } }
        #expect(end?.code == .cancelled)
        connection.close()
        await lab.stop()
    }

    @Test("A server whose certificate names another host is refused, with the reason")
    func otherHost() async throws {
        let lab = try TLSLab(hosts: ["etcd.example"])
        let refusal = await #expect(throws: RPCStatus.self) { try await lab.connect() }
        #expect(refusal?.message.contains("the certificate of 127.0.0.1 is refused") == true)
        await lab.stop()
    }

    @Test("A server that wants a certificate does not answer without one")
    func noCertificate() async throws {
        let lab = try TLSLab(hosts: ["127.0.0.1"])
        let refusal = await #expect(throws: RPCStatus.self) {
            // With TLS 1.3, the server refuses after the client's part of the handshake.
            _ = try await lab.connect(hasCertificate: false).range(.from([0]), timeout: .seconds(20))
        }
        #expect(refusal?.code == .unavailable)
        await lab.stop()
    }

    @Test("Endpoints are written as for etcdctl")
    func endpoints() throws {
        #expect(try EtcdEndpoint("https://a.example:2379", isEncrypted: false).isEncrypted)
        #expect(try !EtcdEndpoint("http://a.example:2379/", isEncrypted: true).isEncrypted)
        #expect(try EtcdEndpoint("http://a.example:2379/", isEncrypted: true).address == "a.example:2379")
        #expect(try EtcdEndpoint("[::1]:2379", isEncrypted: true).isEncrypted)
        for wrong in ["", "a.example", "https://", ":2379", "unix://a:1", "http://a.example:2379/v3", "a b:1"] {
            let refusal = #expect(throws: RPCStatus.self) { try EtcdEndpoint(wrong, isEncrypted: false) }
            #expect(refusal?.message.contains("write https://") == true, "\(wrong)")
        }
    }

    @Test("The text of an error is decoded")
    func messages() {
        let text = "etcdserver: 100 % \u{e9}\n"
        #expect(PercentEncoding.decode(PercentEncoding.encode(text)) == text)
        #expect(PercentEncoding.decode("50%") == "50%")
    }
}
