package import Raft
internal import RaftProtocol
package import RaftTransport

/// An action whose result the audit log still needs.
package struct AuditedAction: Sendable {
    let log: AuditLog
    let event: AuditLog.Event
    let principal: Principal
    let text: String
    /// Joins the two records of an action; nil if its beginning was not recorded.
    let id: String?

    var fields: [(String, String)] { (id.map { [("id", $0)] } ?? []) + principal.origin.fields }

    package func end(failure: RaftError?) { end(status: failure.map { RPCStatus($0) }) }

    /// - Parameter status: nil for success.
    package func end(status: RPCStatus?) {
        let action = text + (status.map { ": \($0.message)" } ?? "")
        log.write(event, principal.uri, action, status.map(Self.outcome) ?? .done, fields)
    }

    private static func outcome(_ status: RPCStatus) -> AuditLog.Outcome {
        guard let detail = status.detail else {
            let certain: [RPCStatus.Code] = [.invalidArgument, .permissionDenied, .notFound, .outOfRange]
            return certain.contains(status.code) ? .failed : .unknown
        }
        return detail.outcome == .unknown ? .unknown : detail.kind == .notLeader ? .redirected : .failed
    }
}

extension AuditLog {
    /// Records a call before `body` serves it, and its answer afterwards. `body` must answer the call that it is given.
    package func serve(
        _ call: ServerCall, _ event: Event, _ action: String, _ body: @escaping @Sendable (ServerCall) -> Void
    ) {
        begin(event, by: call.principal, action) { begun in body(ServerCall(call, telling: begun.end(status:))) }
    }

    /// Records the result of a reload of the node's own files.
    func recordReload(by node: Principal, _ text: String, isUsed: Bool) {
        write(.certificates, node.uri, text, isUsed ? .done : .failed, [])
    }
}

extension AuditLog? {
    /// As ``AuditLog/begin(_:by:_:_:)``. A simulated node has no audit log, and performs the action at once.
    package func begin(
        _ event: AuditLog.Event, by principal: Principal, _ action: String,
        _ body: @escaping @Sendable (AuditedAction?) -> Void
    ) {
        if let self { self.begin(event, by: principal, action, body) } else { body(nil) }
    }
}
