package import RaftKeyValueModel
internal import RaftTransport

extension KeyValueClient {
    /// Returns the permissions of clients. Needs a certificate of role `admin`.
    package func accessRules(timeout: Duration? = nil) async throws(RaftClientError) -> AccessRules {
        try await router.call(ClientMethods.readAccess, [], isRead: true, timeout) { bytes throws(RPCStatus) in
            try ReadAccessResponse(decoding: bytes).rules
        }
    }

    /// Whether permissions apply. Every client may ask; a node of release 0.3.0 refuses.
    package func enforcesPermissions(timeout: Duration? = nil) async throws(RaftClientError) -> Bool {
        try await router.call(ClientMethods.accessStatus, [], isRead: true, timeout) { bytes throws(RPCStatus) in
            try AccessStatusResponse(decoding: bytes).isEnforced
        }
    }

    /// Changes the permissions of clients. Needs a certificate of role `admin`.
    package func changeAccess(_ change: AccessChange, timeout: Duration? = nil) async throws(RaftClientError) {
        let request = ChangeAccessRequest(change).encoded()
        do throws(RaftClientError) {
            try await router.call(ClientMethods.changeAccess, request, isRead: false, timeout) { _ in }
        } catch {
            // Release 0.3.0 gives a reason for every change that it can decode.
            guard change.isNewInVersion4, error.code == .refused, error.reason == nil else { throw error }
            throw RaftClientError(error.code, "\(error.message); update all members first")
        }
    }

    /// Makes the cluster continue with a revision unless it is there already, and deletes the history before it.
    package func raiseRevision(to revision: UInt64, timeout: Duration? = nil) async throws(RaftClientError) {
        // `isRead` is true because the call is safe to repeat.
        let request = CompactRequest(revision: revision, forwards: false)
        try await router.call(ClientMethods.raiseRevision, request.encoded(), isRead: true, timeout) { _ in }
    }
}
