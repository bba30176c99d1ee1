internal import Logging

/// The rule that a refused connection broke. Refused connections are counted by rule.
package enum RefusalRule: String, Hashable, Sendable, CaseIterable {
    /// The other side does not speak TLS, or none of the accepted versions and cipher suites.
    case tls
    /// The client named no protocol (ALPN), or none that is served.
    case `protocol`
    /// The certificate is missing, was not issued by a trusted authority, is too weak, or is meant for other uses.
    case certificate
    /// The certificate is not valid yet, or has expired.
    case time
    /// The certificate was revoked, or its authority has no current revocation list.
    case revocation
    /// The certificate does not have exactly one identity.
    case identity
    /// The certificate belongs to another cluster.
    case cluster
    /// The certificate's role may not call anything for the requested purpose.
    case role
    /// The handshake took too long.
    case deadline
    /// The other side closed the connection during the handshake.
    case abandoned
    /// The limit of connections was reached.
    case places
    /// Too many handshakes from the same address have failed.
    case failures
}

/// The reason why the other side of a handshake was refused.
struct TLSRefusal: Equatable {
    let rule: RefusalRule
    let reason: String
    /// Whether the other side has sent an alert.
    var isAlert = false
    /// Whether either side has found a revoked certificate. The rule `revocation` also covers a missing list.
    var isRevocation = false

    init(_ rule: RefusalRule, _ reason: String) {
        self.rule = rule
        self.reason = reason
    }

    init(_ refusal: TrustStore.Refusal) {
        self.init(refusal.rule, refusal.text)
        isRevocation = refusal.isRevoked
    }
}

extension RefusalRule {
    var isAboutCertificate: Bool { [.certificate, .time, .revocation, .identity, .cluster, .role].contains(self) }

    /// A client that ends during the handshake is nothing that an operator must know.
    var logLevel: Logger.Level { self == .abandoned ? .debug : .notice }
}
