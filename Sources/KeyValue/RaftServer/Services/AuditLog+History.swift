internal import RaftKeyValue
internal import RaftKeyValueModel
internal import RaftTransport

extension AuditLog? {
    /// Records a client's command that changes the history of all keys. `body` proposes it, and reports its result.
    ///
    /// A client without the permission gets only a refusal, whose rate is limited. If this node has not applied its grant
    /// yet, only the result is recorded.
    func changeHistory(
        _ action: String, by principal: Principal, _ published: PublishedState,
        _ body: @escaping @Sendable (_ end: @escaping @Sendable (RPCStatus?) -> Void) -> Void
    ) {
        if let rights = published.policy.rights(of: principal.name), rights.writable != .all {
            return body { if $0 == nil { self?.record(.maintenance, by: principal, action) } }
        }
        begin(.maintenance, by: principal, action) { audited in body { audited?.end(status: $0) } }
    }
}
