package import Logging
package import Raft
internal import RaftProtocol
internal import RaftStorage
package import RaftTransport

/// Listens in the place of a node or a host whose data is damaged. It tells members and health checks why the process does
/// not run, and asks the leaders whether it may rejoin. It needs no file of the data directory.
package struct RejoinWait: Sendable {
    /// Starts the listeners and asks. Returns what ends that.
    package typealias Asking =
        @Sendable (RejoinWait, _ agreed: @escaping @Sendable () -> Void) -> @Sendable () async -> Void

    package let reason: String
    package let routes: PeerRoutes
    package let server: RPCServer
    package let peerServer: RPCServer?
    package let loop: NIOLoop

    /// Returns whether a leader has agreed in time.
    package static func run(
        _ settings: ProcessSettings, reason: String, for time: Duration, _ logger: Logger, _ ask: Asking
    ) async throws(RaftError) -> Bool {
        let routes = try settings.routes(try settings.loadCertificates(logger), logger)
        let resources = ProcessResources()
        let listeners: Listeners
        do {
            listeners = try await Listeners(settings, routes, settings.limits, resources.loops, clientLoops: nil)
        } catch {
            await resources.close()
            throw error
        }
        listeners.health?.open { $0(Readiness(unavailable: reason)) }
        let isAgreed = Locked(false)
        let wait = RejoinWait(
            reason: reason, routes: routes, server: listeners.server, peerServer: listeners.peers,
            loop: resources.loops.nodeLoop)
        refuseCalls(
            at: listeners.server,
            RaftError(
                .unavailable, "\(settings.kind == .host ? "host" : "node") \(settings.node.id) does not run: \(reason)")
        )
        let stop = ask(wait) { isAgreed.withLock { $0 = true } }
        let end = ContinuousClock.now + time
        while !isAgreed.withLock({ $0 }), .now < end, (try? await Task.sleep(for: .milliseconds(20))) != nil {}
        await stop()
        await listeners.stop()
        await resources.close()
        return isAgreed.withLock { $0 }
    }

    /// A caller would take a refusal in the handshake for one of its certificate, and give up.
    private static func refuseCalls(at server: RPCServer, _ error: RaftError) {
        for purpose in [Purpose.client, .admin] {
            var table = ServiceTable()
            for declared in ClientMethods.all where declared.method.purpose == purpose {
                switch declared.kind {
                case .unary: table.register(declared.method) { $0.fail(RPCStatus(error)) }
                case .stream:
                    table.registerStream(declared.method) { stream in
                        stream.end(RPCStatus(error))
                        return RefusedStream()
                    }
                }
            }
            server.serve(purpose, table)
        }
    }
}
