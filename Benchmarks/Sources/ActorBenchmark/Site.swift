internal import Foundation
internal import RaftActors

/// The certificates and directories of up to three hosts and a client.
struct Site {
    let path: String
    /// Hosts listen on the ports above it.
    let port = 22100

    var logger: Logger {
        var logger = Logger(label: "raft")
        logger.logLevel = .error
        return logger
    }

    /// Callers of a leader's replica would fail at a handover.
    var options: HostOptions {
        var options = HostOptions()
        options.configuration.balancesLeaders = false
        return options
    }

    func prepare() throws {
        try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: false)
        let authority = try CertificateAuthority(name: "benchmark")
        try authority.write(certificate: tls(1).ca, key: path + "/ca-key.pem")
        for id in hosts(3).keys {
            try authority.issue(Principal(cluster: "benchmark", node: id)).write(
                certificate: tls(id).certificate, key: tls(id).key)
        }
        try authority.issue(Principal(cluster: "benchmark", role: .client, name: "load")).write(
            certificate: clientTLS.certificate, key: clientTLS.key)
    }

    var clientTLS: TLSFiles { TLSFiles(certificate: path + "/load.pem", key: path + "/load-key.pem", ca: tls(1).ca) }

    func tls(_ id: NodeID) -> TLSFiles {
        TLSFiles(certificate: "\(path)/\(id).pem", key: "\(path)/\(id)-key.pem", ca: path + "/ca.pem")
    }

    func newDirectory() -> String { "\(path)/\(UUID())" }
    func address(_ id: NodeID) -> String { "127.0.0.1:\(port + Int(id.rawValue))" }

    func hosts(_ count: UInt64) -> [NodeID: String] {
        Dictionary(uniqueKeysWithValues: (1...count).map { (NodeID($0), address(NodeID($0))) })
    }

    func withActorHosts<Service, Value: Sendable>(
        _ service: Service.Type, count: UInt64, beside running: [ActorHost<Service>] = [],
        configure: @escaping @Sendable (inout Configuration) -> Void = { _ in },
        _ body: @escaping @Sendable ([ActorHost<Service>]) async throws -> Value
    ) async throws -> Value {
        guard running.count < count else {
            try await running[0].untilReady()
            return try await body(running)
        }
        let id = NodeID(UInt64(running.count + 1))
        return try await withActorHost(
            service, id: id, directory: newDirectory(), listen: address(id), tls: tls(id), hosts: hosts(count),
            bootstrap: true, options: options, configure: configure, logger: logger
        ) { try await withActorHosts(service, count: count, beside: running + [$0], configure: configure, body) }
    }
}
