internal import RaftTransport

/// The pages that tell a node's version and health.
struct NodePages {
    typealias Deliver = @Sendable (HTTPPage) -> Void

    /// The checks of `/livez` and `/readyz`, with the names that etcd has for them.
    private enum Check: String {
        case corruption = "data_corruption"
        case localRead = "serializable_read"
        case quorumRead = "linearizable_read"
    }
    private static let checks: [Substring: [Check]] = [
        "livez": [.localRead], "readyz": [.corruption, .localRead, .quorumRead],
    ]

    let backend: any EtcdBackend

    func answer(_ request: GatewayRequest, for principal: Principal, _ deliver: @escaping Deliver) {
        let parts = request.path.split(separator: "/")
        let checks = parts.first.flatMap { Self.checks[$0] }?.filter {
            parts.count == 1 || parts.dropFirst() == [$0.rawValue[...]]
        }
        guard ["/health", "/version"].contains(request.path) || checks?.isEmpty == false else {
            return deliver(HTTPPage(404, "404 page not found\n"))
        }
        guard ["GET", "HEAD"].contains(request.method) else {
            return deliver(HTTPPage(405, "Method Not Allowed\n", allow: "GET"))
        }
        let caller = EtcdCaller(principal, timeout: request.timeout ?? .seconds(5))
        let query = request.query.split(separator: "&")
        if let checks {
            let isVerbose = query.contains { $0 == "verbose" || $0.hasPrefix("verbose=") }
            let chosen = checks.filter { !query.contains("exclude=\($0.rawValue)") }
            run(chosen[...], caller, lines: "", hasFailed: false) { lines, hasFailed in
                deliver(hasFailed ? HTTPPage(503, lines) : HTTPPage(200, (isVerbose ? lines : "") + "ok\n"))
            }
        } else if request.path == "/health" {
            tellHealth(isSerializable: query.contains("serializable=true"), caller, deliver)
        } else {
            let text = "{\"etcdserver\":\"\(EtcdServices.version)\",\"etcdcluster\":\"\(EtcdServices.clusterVersion)\"}"
            deliver(HTTPPage(200, text, type: HTTPPage.json))
        }
    }

    private func run(
        _ checks: ArraySlice<Check>, _ caller: EtcdCaller, lines: String, hasFailed: Bool,
        _ done: @escaping @Sendable (_ lines: String, _ hasFailed: Bool) -> Void
    ) {
        guard let check = checks.first else { return done(lines, hasFailed) }
        run(check, caller) { result in
            var line = "[+]\(check.rawValue) ok\n"
            if case .failure(let error) = result { line = "[-]\(check.rawValue) failed: \(error.message)\n" }
            run(checks.dropFirst(), caller, lines: lines + line, hasFailed: hasFailed || line.hasPrefix("[-]"), done)
        }
    }

    private func run(_ check: Check, _ caller: EtcdCaller, _ answer: @escaping EtcdAnswer<Void>) {
        switch check {
        case .localRead: backend.probe(isSerializable: true, for: caller, answer: answer)
        case .quorumRead:
            guard backend.hasLeader else { return answer(.failure(EtcdError.noLeader)) }
            backend.probe(isSerializable: false, for: caller, answer: answer)
        case .corruption:
            let own = EtcdAlarm(member: backend.header.memberID, .corrupt)
            backend.alarm(.list, for: caller) {
                answer($0.flatMap { $0.contains(own) ? .failure(EtcdError.corrupt) : .success(()) })
            }
        }
    }

    /// A node is healthy if it can read: with a quorum, or from its own state.
    private func tellHealth(isSerializable: Bool, _ caller: EtcdCaller, _ deliver: @escaping Deliver) {
        guard isSerializable || backend.hasLeader else { return deliver(Self.health("RAFT NO LEADER")) }
        backend.probe(isSerializable: isSerializable, for: caller) { result in
            switch result {
            case .success: deliver(Self.health(nil))
            case .failure(let error): deliver(Self.health("RANGE ERROR:\(error.message)"))
            }
        }
    }

    private static func health(_ problem: String?) -> HTTPPage {
        var text = JSONPrinter()
        text.put(problem == nil ? "{\"health\":\"true\",\"reason\":" : "{\"health\":\"false\",\"reason\":")
        text.put(string: (problem ?? "").utf8)
        text.put("}")
        return HTTPPage(problem == nil ? 200 : 503, text.bytes, type: HTTPPage.json)
    }
}
