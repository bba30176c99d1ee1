internal import Raft

/// An open connection, with everything that is needed to check its certificate again.
final class LiveConnection: Sendable {
    let principal: Principal
    let leaf: X509Certificate
    let chain: [X509Certificate]
    /// The chain that the handshake has verified, which begins with the leaf.
    let verified: [X509Certificate]
    /// Whether the other side is the client or the server.
    let side: TrustStore.Side
    /// The earliest expiry in the other side's certificate chain, in seconds since 1970.
    let validUntil: Int64
    fileprivate let drop: @Sendable (Expulsion) -> Void

    /// - Parameter drop: closes the connection; may be called from any thread.
    init(
        _ principal: Principal, leaf: X509Certificate, chain: [X509Certificate], verified: [X509Certificate],
        as side: TrustStore.Side,
        validUntil: Int64, drop: @escaping @Sendable (Expulsion) -> Void
    ) {
        self.principal = principal
        self.leaf = leaf
        self.chain = chain
        self.verified = verified
        self.side = side
        self.validUntil = validUntil
        self.drop = drop
    }
}

/// The reason to close an open connection whose certificate is no longer accepted.
struct Expulsion: Sendable {
    let reason: String
    /// Whether to close the connection immediately, even with open calls. Otherwise it accepts no new calls, and has
    /// ``grace`` to finish the open ones: a client whose certificate expired, or whose authority was removed, did
    /// nothing wrong and will reconnect with a newer certificate.
    let isSudden: Bool

    /// The time to finish open calls, in milliseconds.
    static let grace: Int64 = 500
}

/// All open connections of one context, both accepted and dialled.
final class LiveConnections: Sendable {
    private let all = Locked<[ObjectIdentifier: LiveConnection]>([:])

    func add(_ connection: LiveConnection) { all.withLock { $0[ObjectIdentifier(connection)] = connection } }

    func remove(_ connection: LiveConnection) {
        let removed = all.withLock { $0.removeValue(forKey: ObjectIdentifier(connection)) }
        withExtendedLifetime(removed) {}
    }

    var count: Int { all.withLock { $0.count } }

    /// Closes every connection for which `judge` returns a reason.
    func drop(_ judge: (LiveConnection) -> Expulsion?) -> [DroppedConnection] {
        var dropped: [DroppedConnection] = []
        for connection in all.withLock({ Array($0.values) }) {
            guard let expulsion = judge(connection) else { continue }
            // Remove the connection first, so that it is closed only once: its event loop may take a while to end it.
            remove(connection)
            dropped.append(DroppedConnection(principal: connection.principal, reason: expulsion.reason))
            connection.drop(expulsion)
        }
        return dropped
    }
}
