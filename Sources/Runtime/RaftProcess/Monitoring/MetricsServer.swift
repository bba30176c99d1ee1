internal import CoreMetrics
internal import NIOCore
internal import Raft
internal import RaftTransport

/// A separate listener for metrics, over mutual TLS, for certificates of role `metrics`, `observer` or `admin`.
///
/// It shares only the thread for TLS handshakes with the listener of members and clients.
final class MetricsServer: Sendable {
    let metrics: ServerMetrics
    private let server: RPCServer
    var port: Int { server.port }

    static let path = "/metrics"
    static let roles: Set<Role> = [.metrics, .admin]

    /// Low limits: a metrics collector makes only a few requests per minute.
    private static let limits = {
        var limits = TransportLimits()
        limits.maximumConnections = 64
        limits.reservedPeerConnections = 0
        limits.maximumConnectionsPerAddress = 32
        limits.maximumHandshakes = 32
        limits.maximumHandshakesPerAddress = 16
        return limits
    }()

    init(listen endpoint: String, tls: TLSContext, group: any EventLoopGroup, ofNode: Bool) throws(RaftError) {
        metrics = ServerMetrics(ofNode: ofNode)
        server = try RPCServer(
            listen: endpoint, tls: tls, group: group, limits: Self.limits, metrics: metrics.backend,
            label: "raft.metrics")
    }

    /// Starts to answer requests.
    func open(_ page: @escaping @Sendable (ServerMetrics) -> String) {
        server.servePage(Self.path, to: Self.roles, also: [.observer]) { [metrics] in page(metrics) }
        server.start()
    }

    func stop() async { await server.stop() }
}
