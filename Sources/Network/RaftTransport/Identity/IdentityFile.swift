package import Raft

/// A file with rules that give identities to certificates without a `raft://` URI, and scopes to authorities.
///
/// A rule maps a SPIFFE id, or a common name or DNS name of one authority, to a role and a name:
///
/// ```
/// spiffe=spiffe://example.org/raft/1                  role=peer    name=1
/// cn=kube-apiserver-etcd-client  authority=etcd-ca    role=client  name=apiserver
/// ```
///
/// A scope lists the roles that an authority may issue, also in `raft://` URIs:
///
/// ```
/// authority-file=platform.pem  issues=peer,admin
/// ```
///
/// The file is reloaded with the certificates. Whoever dials a node needs the rules for the node's certificate.
public struct IdentityFile: Hashable, Sendable {
    public var path: String
    /// The cluster of the identities.
    public var cluster: String
    /// The CA file of another listener with the same rules. Rules for its authorities are not reported as mistakes.
    package var otherCA: String?

    public init(_ path: String, cluster: String) {
        self.path = path
        self.cluster = cluster
    }

    /// Reads the file, and returns the paths after `authority-file=`.
    package func authorityFiles() throws(RaftError) -> Set<String> {
        try IdentityRules(SecureFile.read(path, .identities), of: self).authorityFiles
    }
}
