/// The protocol above TLS, which the handshake negotiates (ALPN): that of one of our purposes, or another one that a
/// service has plugged into its listener (``RPCServer/serve(protocol:to:open:)``).
struct ApplicationProtocol: Hashable, Sendable {
    let name: String

    init(name: String) { self.name = name }
    init(_ purpose: Purpose) { name = purpose.rawValue }

    static let peer = ApplicationProtocol(.peer)
    static let snapshot = ApplicationProtocol(.snapshot)
    static let client = ApplicationProtocol(.client)
    static let admin = ApplicationProtocol(.admin)
    static let http1 = ApplicationProtocol(.metrics)
    static let http2 = ApplicationProtocol(name: "h2")

    /// The purpose whose protocol this is; nil for a protocol that is not ours.
    var purpose: Purpose? { Purpose(rawValue: name) }

    /// Whether both sides are members of the cluster.
    var isBetweenMembers: Bool { self == .peer || self == .snapshot }
}
