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
/// On a member, a CA that a rule names has `issues=rules`, unless it has a scope or is in the chain of the member's own
/// certificate. Without a scope, no CA outside the member's own root issues `raft://` URIs.
///
/// The file is reloaded with the certificates. Whoever dials a node needs the rules for the node's certificate.
///
/// After a reload, a connection ends if its identity has changed or is gone.
///
/// Which rule applies:
///
/// - An exact name wins over a wildcard, and a longer wildcard over a shorter one. A certificate is refused if two
///   equally good rules give it different identities.
/// - A rule for a `peer` cannot have a wildcard.
/// - If an `authority-file=` holds a chain, only its lowest CA counts. If it has an intermediate without its issuer, no
///   root in it counts.
/// - If several keys have the name in `authority=`, all count. A scope cannot use that field.
/// - A certificate needs no extended key usages. If it has some, those must include `clientAuth`, and for a node also
///   `serverAuth`. A key usage must include `digitalSignature`.
///
/// With `name=*`, the certificate supplies the name:
///
/// - `cn=*` gives `CN=shop` the name `shop`. In a rule with a fixed name, `cn=*` matches only a literal `*`.
/// - `dns=*.apps.example` gives `shop.apps.example` the name `shop`.
/// - `spiffe=spiffe://example.org/ns/*` gives `spiffe://example.org/ns/shop/sa/web` the name `shop`.
/// - A certificate is refused if another rule has its name in `name=`, or if the name is not 1 to 63 characters of `A-Z
///   a-z 0-9 . _ -`.
///
/// A certificate with a SPIFFE id must not be a CA, and must not have the key usage `keyCertSign` or `cRLSign`. It must
/// also come from the id's trust domain, which a CA states in its own `spiffe://` URI:
///
/// - If some of the rule's CAs state the id's domain, only those count. A rule that names no CA uses the ones in the CA
///   file.
/// - No CA between those and the certificate may state another domain.
/// - A CA of another domain counts only if the rule names it.
///
/// Several scopes for one CA add up. While a node without scopes cannot load this file, it does not load a CA file with a
/// new CA either. If the file becomes empty, a running node keeps its lines until its next start. To remove them at once,
/// leave a comment in the file.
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
        try IdentityRules(SavedText.repairedText(SecureFile.read(path, .identities)), of: self).authorityFiles
    }
}
