internal import Raft

/// One certificate of a verified chain, reduced to what decides whether it is revoked.
struct ChainLink: Hashable, Sendable {
    let id: CertificateID
    let issuer: String

    /// - Parameter chain: a verified chain, from the leaf upwards. Nobody can revoke its last certificate.
    static func all(in chain: [X509Certificate]) -> [ChainLink] {
        zip(CertificateID.all(in: chain), chain).map { ChainLink(id: $0, issuer: shortened($1.issuer)) }
    }

    /// Links travel with forwarded calls, whose size is limited.
    static func shortened(_ issuer: String) -> String { issuer.cut(toBytes: 512) }
}
