/// What the head of an HTTP request asks of a host. Pure.
enum HTTPRoute {
    /// `GET /actors`
    case listing
    /// `GET /readyz` asks what `raft health --serving` does, and with `?replicas` what `raft health` does.
    case health(includesReplicas: Bool)
    case call(ActorRequest)

    init(_ head: HTTPHead, _ table: JSONCallTable) throws(HTTPFailure) {
        let target = try RequestTarget(head.target)
        guard target.segments == ["actors"] || target.segments == ["readyz"] else {
            self = .call(try ActorRequest(head, target, table))
            return
        }
        guard head.method == "GET" || head.method == "HEAD" else { throw HTTPFailure(allowing: "GET, HEAD") }
        if target.segments == ["actors"] {
            self = .listing
            return
        }
        guard target.parameters.allSatisfy({ RequestTarget.isFlag($0, named: "replicas") }) else {
            throw HTTPFailure(.invalidParameter, "the only parameter of /readyz is replicas")
        }
        self = .health(includesReplicas: !target.parameters.isEmpty)
    }
}
