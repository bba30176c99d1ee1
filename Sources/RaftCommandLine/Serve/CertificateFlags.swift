internal import ArgumentParser
package import RaftTransport

/// The flags for a node's certificate, and for whom it trusts.
package struct CertificateFlags: ParsableArguments {
    @Option(help: ArgumentHelp("The node's certificate, of role peer.  [RAFT_CERT]", valueName: "file"))
    var cert: String?
    @Option(
        help: ArgumentHelp(
            "The certificate's key, readable by the owner alone; if root owns it, its group may read it too.  [RAFT_KEY]",
            valueName: "file"))
    var key: String?
    @Option(
        help: ArgumentHelp("The authority that signs the cluster's certificates.  [RAFT_CA]", valueName: "file"))
    var ca: String?
    @Option(
        help: ArgumentHelp(
            "The authorities' revocation lists, PEM or DER. Default: certificates are not checked for revocation.  [RAFT_CRL]",
            valueName: "file"))
    var crl: String?
    @Option(
        help: ArgumentHelp(
            "What to do with certificates whose authority has no current revocation list: fail-closed (refuse them) or fail-open (accept them). Default: fail-closed.  [RAFT_CRL_POLICY]",
            valueName: "policy"))
    var crlPolicy: String?
    @Option(
        help: ArgumentHelp(
            "The oldest TLS version accepted from clients and administrators: 1.3, or 1.2 with ECDHE and AEAD suites. Default: 1.3. Members always use 1.3.  [RAFT_TLS_MIN]",
            valueName: "version"))
    var tlsMin: String?
    @Option(
        help: ArgumentHelp(
            "Rules that give a role and a name to SPIFFE ids, common names and DNS names, one in each line: cn=NAME authority=NAME role=client name=app. Also the roles that each authority may issue: authority-file=FILE issues=client. Default: only certificates with a raft:// URI are accepted, from any authority.  [RAFT_IDENTITIES]",
            valueName: "file"))
    var identities: String?

    package init() {}

    package func files(_ values: ServeValues, cluster: String, peers: PeerFlags) throws(Failure) -> TLSFiles {
        var files = TLSFiles(
            certificate: try values.required(cert, "--cert"), key: try values.required(key, "--key"),
            ca: try values.required(ca, "--ca"))
        files.identities = values.optional(identities, "--identities").map { IdentityFile($0, cluster: cluster) }
        files.crl = values.optional(crl, "--crl")
        if let text = values.optional(crlPolicy, "--crl-policy") {
            guard let policy = RevocationPolicy(rawValue: text) else {
                throw Failure(.usage, "--crl-policy \"\(text)\": write fail-closed or fail-open")
            }
            guard files.crl ?? values.optional(peers.peerCrl, "--peer-crl") != nil else {
                throw Failure(
                    .usage, "--crl-policy \(text) has no effect without --crl; add --crl, or leave --crl-policy out")
            }
            files.revocation = policy
        }
        switch values.optional(tlsMin, "--tls-min") {
        case nil, "1.3": break
        case "1.2": files.acceptsTLS12 = true
        case let other?: throw Failure(.usage, "--tls-min \"\(other)\": write 1.3 or 1.2")
        }
        return files
    }
}
