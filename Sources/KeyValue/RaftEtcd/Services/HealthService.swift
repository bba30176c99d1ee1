internal import CEtcdProtos
internal import Raft
internal import RaftTransport

/// `grpc.health.v1.Health`, which load balancers and probes ask. As in etcd, a node that answers is serving.
struct HealthService {
    func offer(_ calls: inout CallTable) {
        let nothing = MessageShape(etcd__nothing__init)
        // Not of purpose client: it is no read of keys in the statistics.
        calls.register(
            "grpc.health.v1.Health/Check", Callers.all, also: Callers.monitors, purpose: .admin, pages: [], nothing,
            nothing,
            .unary { call in
                var request = WireReader(call.request[...])
                // The node as a whole has the empty name; no service has a health of its own.
                if case .bytes(let service)? = request.next()?.value, !service.isEmpty {
                    return call.fail(RPCStatus(.notFound, "unknown service"))
                }
                call.respond([8, 1])  // SERVING
            })
    }
}
