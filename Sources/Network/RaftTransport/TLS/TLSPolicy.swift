/// The rules by which one side accepts the other during the handshake.
struct TLSPolicy: Sendable {
    /// For servers: whether the server serves a protocol.
    var serves: @Sendable (ApplicationProtocol) -> Bool
    /// For servers: the protocol of clients that name none (ALPN); nil to refuse them.
    var defaultProtocol: @Sendable () -> ApplicationProtocol? = { nil }
    /// Checks the holder of a valid certificate for a protocol: nil to accept it, otherwise the reason to refuse it.
    /// The reason is only logged here; the other side gets just an alert, because it is not trusted yet.
    var judge: @Sendable (Principal, ApplicationProtocol) -> TLSRefusal?
}
