import Logging
import NIOPosix
import Raft
import RaftClient
import RaftServer
import RaftTransport
import TestSupport
import Testing

/// A sole voter in this process, with clients that call it over real mTLS.
struct ServiceLab {
    let directory: TemporaryDirectory
    let authority: CertificateAuthority

    init() throws {
        directory = try TemporaryDirectory()
        authority = try CertificateAuthority(name: "test")
        try authority.write(certificate: directory.file("ca.pem"), key: directory.file("ca-key.pem"))
        for (name, role, holder) in [("node", Role.peer, "1"), ("client", .client, "c"), ("admin", .admin, "a")] {
            try authority.issue(try Principal(cluster: "test", role: role, name: holder))
                .write(certificate: directory.file("\(name).pem"), key: directory.file("\(name)-key.pem"))
        }
    }

    var logger: Logger { Logger(label: "test") { _ in SwiftLogNoOpLogHandler() } }

    func configuration(id: NodeID = 1) throws -> ServerConfiguration {
        var configuration = ServerConfiguration(
            id: id, cluster: "test", listen: "127.0.0.1:0", data: directory.file("data"),
            certificate: directory.file("node.pem"), key: directory.file("node-key.pem"), ca: directory.file("ca.pem"))
        configuration.firstStart = .bootstrap
        configuration.members = try ClusterConfiguration(voters: [.init(id: 1, address: "127.0.0.1:9")])
        configuration.node.electionTimeout = .milliseconds(200)...(.milliseconds(400))
        configuration.node.heartbeatInterval = .milliseconds(50)
        return configuration
    }

    func client(
        _ name: String, _ service: NodeService, usesSessions: Bool = false, tracer: (any CallTracer)? = nil
    ) throws -> KeyValueClient {
        let tls = try TLSContext(
            certificate: directory.file("\(name).pem"), key: directory.file("\(name)-key.pem"),
            ca: directory.file("ca.pem"))
        var options = RaftClientOptions()
        options.timeout = .seconds(30)
        options.connectTimeout = options.timeout
        options.usesSessions = usesSessions
        options.tracer = tracer
        return KeyValueClient(
            endpoints: ["127.0.0.1:\(service.port)"], tls: tls, group: MultiThreadedEventLoopGroup.singleton,
            options: options)
    }

    /// Opens a client's connection once the node leads.
    func connection(_ service: NodeService) async throws -> RPCConnection {
        let tls = try TLSContext(
            certificate: directory.file("client.pem"), key: directory.file("client-key.pem"),
            ca: directory.file("ca.pem"))
        while service.status.role != .leader || !service.gate.isOpen { try await Task.sleep(for: .milliseconds(5)) }
        var limits = TransportLimits()
        limits.handshakeTimeout = .seconds(120)
        limits.keepaliveTimeout = .seconds(120)
        func connect() async throws -> RPCConnection {
            try await RPCConnection.connect(
                to: "127.0.0.1:\(service.port)", tls: tls, purpose: .client,
                on: MultiThreadedEventLoopGroup.singleton, timeout: .seconds(120), limits: limits)
        }
        // On a busy machine, the node may give up a handshake.
        for _ in 1...5 {
            if let connection = try? await connect() { return connection }
        }
        return try await connect()
    }

    /// Starts a node, calls `body` with it and a client, and stops both.
    func withService(
        _ changed: ServerConfiguration? = nil, usesSessions: Bool = false,
        _ body: (NodeService, KeyValueClient) async throws -> Void
    ) async throws {
        let service = try await NodeService.start(try changed ?? configuration(), logger: logger)
        let client = try client("client", service, usesSessions: usesSessions)
        // Only then does the cluster accept every command.
        while service.status.applicationVersion == 0 || !service.gate.isOpen {
            try await Task.sleep(for: .milliseconds(1))
        }
        try await body(service, client)
        await client.close()
        await service.stop()
        #expect(await service.untilEnded() == nil)
        #expect(service.status.role == .stopped)
    }
}
