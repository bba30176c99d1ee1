internal import RaftTransport

/// What the head of an HTTP request asks of a node or a host. Pure.
enum HTTPRoute {
    /// `GET /` on a node, `GET /actors` on a host.
    case listing
    /// `GET /readyz` asks what `raft health --serving` does, and with `?replicas` what `raft health` does.
    case health(includesReplicas: Bool)
    case call(JSONRequest)

    init(_ head: HTTPHead, _ table: any JSONCallTable) throws(HTTPFailure) {
        let target = try RequestTarget(head.target)
        guard target.segments == table.listingPath || target.segments == ["readyz"] else {
            self = .call(try table.request(head, target))
            return
        }
        guard head.method == "GET" || head.method == "HEAD" else { throw HTTPFailure(allowing: "GET, HEAD") }
        if target.segments == table.listingPath {
            self = .listing
            return
        }
        guard target.parameters.allSatisfy({ RequestTarget.isFlag($0, named: "replicas") }) else {
            throw HTTPFailure(.invalidParameter, "the only parameter of /readyz is replicas")
        }
        self = .health(includesReplicas: !target.parameters.isEmpty)
    }
}
