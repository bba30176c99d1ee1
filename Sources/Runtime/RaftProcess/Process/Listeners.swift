internal import CoreMetrics
internal import NIOCore
internal import Raft
internal import RaftStorage
internal import RaftTransport

/// The sockets at which one node answers: for members and clients, for metrics, and for health checks.
struct Listeners: Sendable {
    let server: RPCServer
    /// The separate listener for members.
    let peers: RPCServer?
    let metrics: MetricsServer?
    let health: HealthServer?

    /// Binds all of them, or none.
    init(
        _ settings: ProcessSettings, _ routes: PeerRoutes, _ limits: TransportLimits, _ loops: ProcessLoops,
        clientLoops: (any EventLoopGroup)?
    )
        async throws(RaftError)
    {
        var metrics: MetricsServer?
        var health: HealthServer?
        var peers: RPCServer?
        do throws(RaftError) {
            if let endpoint = settings.metrics {
                metrics = try MetricsServer(
                    listen: endpoint, tls: routes.main, group: loops.handshakes, ofNode: settings.kind != .host)
            }
            if let path = settings.health { health = try await HealthServer.start(at: path, on: loops.node) }
            if let endpoint = settings.peerListener?.listen, let tls = routes.peers {
                peers = try RPCServer(
                    listen: endpoint, tls: tls, group: loops.node, handshakes: loops.handshakes, limits: limits,
                    metrics: metrics?.metrics.backend ?? MetricsSystem.factory)
            }
            server = try RPCServer(
                listen: settings.listen, tls: routes.main, group: clientLoops ?? loops.node,
                handshakes: loops.handshakes, limits: limits,
                metrics: metrics?.metrics.backend ?? MetricsSystem.factory)
        } catch {
            await metrics?.stop()
            await health?.stop()
            await peers?.stop()
            throw error
        }
        self.metrics = metrics
        self.peers = peers
        self.health = health
    }

    func onRefusal(_ body: @escaping @Sendable (_ address: String, _ reason: String) -> Void) {
        server.onRefusal(body)
        peers?.onRefusal(body)
    }

    func stop() async {
        await metrics?.stop()
        await server.stop()
        await peers?.stop()
        await health?.stop()
    }
}
