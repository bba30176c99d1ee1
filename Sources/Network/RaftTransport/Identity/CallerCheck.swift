package import Raft

/// Decides again about a caller that another member has admitted: that member may not have heard of a revocation.
package struct CallerCheck: Sendable {
    private let contexts: [TLSContext]
    private let onRefusal: @Sendable (Principal, String) -> Void

    /// - Parameter contexts: those of this member's listeners.
    package init(_ contexts: [TLSContext], onRefusal: @escaping @Sendable (Principal, String) -> Void) {
        self.contexts = contexts
        self.onRefusal = onRefusal
    }

    /// Returns the caller of a call that a member has passed on, unless a certificate in its chain is revoked or on hold.
    ///
    /// - Parameter origin: see ``CallerOrigin/encoded``.
    package func admit(_ identity: String, origin: [UInt8], via member: Principal) throws(RPCStatus) -> Principal {
        var caller: Principal
        do throws(RaftError) { caller = try Principal(uri: identity) } catch {
            throw RPCStatus(.permissionDenied, error.message)
        }
        guard caller.cluster == member.cluster else {
            throw RPCStatus(.permissionDenied, "\(caller) is no caller of cluster \(member.cluster)")
        }
        caller.origin = try CallerOrigin(decoding: origin, via: member)
        guard let link = caller.origin.chain.first(where: isRevoked) else { return caller }
        let reason = "certificate \(link.id.serial) in the chain of \(caller) is revoked; issue a new one"
        onRefusal(caller, reason)
        throw RPCStatus(.permissionDenied, reason)
    }

    /// The same decision for a write that Raft forwards. It decodes nothing while nothing is revoked.
    package func refusal(of caller: ForwardedCaller?, via node: NodeID) -> String? {
        guard let caller, !caller.origin.isEmpty, let context = contexts.first(where: Self.hasRevocations) else {
            return nil
        }
        guard let member = try? Principal(cluster: context.principal.cluster, node: node) else {
            return "\(node) is not the id of a member"
        }
        do throws(RPCStatus) { _ = try admit(caller.identity, origin: caller.origin, via: member) } catch {
            return error.message
        }
        return nil
    }

    /// Names a certificate with one of these serial numbers that has called this member, and would be admitted again.
    package func stillAdmitted(_ serials: Set<String>) -> String? {
        let links = contexts.flatMap { $0.recentCertificates.withLock { $0 }.links(withSerials: serials) }
        return links.filter { !isRevoked($0) }.map { "certificate \($0.id.serial) of \($0.issuer)" }.min()
    }

    private static func hasRevocations(_ context: TLSContext) -> Bool {
        context.files.crl != nil || context.revocations.withLock { !$0.isEmpty }
    }

    private func isRevoked(_ link: ChainLink) -> Bool {
        contexts.contains { context in
            // In a handshake, OpenSSL applies the holds. Here the report does.
            context.revocations.withLock { $0.revokes(link, issuedBy: nil) }
                || context.revocationReport.withLock { $0.lists(link) }
        }
    }
}

extension ForwardedCaller {
    package init(_ principal: Principal, calling method: Method) {
        self.init(identity: principal.uri, method: method.name)
        origin = principal.origin.encoded
    }
}
