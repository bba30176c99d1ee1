package import Raft

/// A separate listener for members, so that a firewall and an authority can tell them from clients.
///
/// The address of each member then has two parts, for clients and for members: `a.example:7001+a.example:7002`.
///
/// If your program redirects its own clients, give them `LeaderHint.clientAddress`.
///
/// The identities file, the policy for outdated revocation lists and the limits for connections apply to each listener.
public struct PeerListener: Hashable, Sendable {
    /// The `host:port` to listen on.
    public var listen: String
    /// The paths of the files for connections between members. Nil means the one in the node's ``TLSFiles``. The
    /// certificate must name the same node.
    public var certificate, key, ca, crl: String?
    /// Whether members are also accepted and called at the addresses for clients, with the certificates for those. Set
    /// it only while a running cluster moves to this listener or back.
    ///
    /// To return to one listener, restart the nodes with this setting, move each member to the first part of its
    /// address, and restart them without the second listener.
    public var acceptsMembersOnBoth = false

    /// The files are read when the node starts.
    public init(listen: String, certificate: String? = nil, key: String? = nil, ca: String? = nil, crl: String? = nil) {
        (self.listen, self.certificate, self.key, self.ca, self.crl) = (listen, certificate, key, ca, crl)
    }

    /// Loads the files. Returns `main` if they are the same.
    package func context(beside main: TLSContext) throws(RaftError) -> TLSContext {
        var files = main.files
        (files.certificate, files.key) = (certificate ?? files.certificate, key ?? files.key)
        (files.ca, files.crl) = (ca ?? files.ca, crl ?? files.crl)
        guard files != main.files else { return main }
        files.acceptsTLS12 = false
        if ca != nil { files.identities?.otherCA = main.files.ca }
        let tls = try TLSContext(
            files, keptLists: main.keptLists, keptSerials: main.revocations.withLock { $0.serials })
        guard tls.principal == main.principal else {
            throw RaftError(
                .transport,
                "\(files.certificate) names \(tls.principal), but \(main.files.certificate) names \(main.principal); both listeners need a certificate of this node"
            )
        }
        return tls
    }
}

extension TLSFiles {
    /// The same files, whose rules may also name the authorities of the listener for members.
    package func beside(_ listener: PeerListener?) -> TLSFiles {
        var files = self
        files.identities?.otherCA = listener?.ca
        return files
    }
}
