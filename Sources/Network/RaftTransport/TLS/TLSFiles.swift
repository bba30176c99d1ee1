package import Raft

/// The treatment of a certificate whose authority has no current revocation list.
public enum RevocationPolicy: String, Hashable, Sendable, CaseIterable {
    /// Refuse the certificate. Otherwise an attacker who can block the renewal of a list could reinstate what it
    /// revokes.
    case failClosed = "fail-closed"
    /// Accept the certificate unless the outdated list revokes it. For deployments that prefer serving a revoked
    /// certificate to serving nobody.
    case failOpen = "fail-open"
}

/// The paths of the PEM files with one side's certificate, key and trusted authorities, and how strictly they are
/// applied.
///
/// A node reloads the files when they change. A certificate and its key are loaded only together, and new identity
/// rules wait for the CA files that they name. A certificate or revocation list that is not valid yet is loaded once it
/// is.
public struct TLSFiles: Hashable, Sendable {
    /// The certificate, followed by the intermediates up to its authority.
    public var certificate: String
    /// The certificate's key, which neither group nor others may read.
    public var key: String
    /// The authorities whose certificates are accepted: roots, or intermediates without their root.
    public var ca: String
    /// The authorities' revocation lists, PEM or DER. With nil, only the lists in ``ca`` and those that the cluster has apply.
    public var crl: String?
    public var revocation: RevocationPolicy
    /// Whether a node also accepts TLS 1.2 from clients and administrators that do not support TLS 1.3. It then allows
    /// only ECDHE with authenticated encryption, without resumption and renegotiation. Anyone who observes such a
    /// handshake can read the client's certificate. Connections between members, and outgoing connections, always use
    /// TLS 1.3.
    public var acceptsTLS12 = false
    /// The rules for certificates that have no `raft://` URI, and the scopes of authorities. Nil refuses those
    /// certificates, and lets every authority issue every role.
    public var identities: IdentityFile?

    public init(
        certificate: String, key: String, ca: String, crl: String? = nil, revocation: RevocationPolicy = .failClosed
    ) {
        self.certificate = certificate
        self.key = key
        self.ca = ca
        self.crl = crl
        self.revocation = revocation
    }
}

extension TLSFiles {
    package func resolved(in base: WorkingDirectory) -> TLSFiles {
        var files = self
        files.certificate = base.resolve(certificate)
        files.key = base.resolve(key)
        files.ca = base.resolve(ca)
        files.crl = crl.map(base.resolve)
        if let identities { files.identities?.path = base.resolve(identities.path) }
        return files
    }
}
