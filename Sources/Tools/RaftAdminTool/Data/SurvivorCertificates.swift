internal import RaftStorage

/// Finds the certificates with which `raft recover` asks the old members: in the variables of `serve`, or else in those
/// of the installed node. A shell that has only sourced `raft.env` passes none of them on.
struct SurvivorCertificates {
    private static let installedPath = "/etc/raft/raft.env"

    var environment: (String) -> String? = Console.environment
    var installed: () -> EnvironmentFile? = {
        (try? PlainFile.text(SurvivorCertificates.installedPath)).map { EnvironmentFile($0) }
    }

    /// - Parameter directory: the survivor's. Members that it knows to be revoked do not count.
    /// - Throws: with the reason if there are none, or they are not those of a node of this cluster.
    func load(for cluster: String, in directory: String) throws(RaftError) -> PeerRoutes {
        let file = Console.setting(environment("RAFT_CERT")) == nil ? installed() : nil
        func value(_ name: String) -> String? { file.map { $0[name] } ?? Console.setting(environment(name)) }
        guard let certificate = value("RAFT_CERT"), let key = value("RAFT_KEY"), let ca = value("RAFT_CA") else {
            throw RaftError(.transport, "no certificate is given")
        }
        var files = TLSFiles(certificate: certificate, key: key, ca: ca)
        files.identities = value("RAFT_IDENTITIES").map { IdentityFile($0, cluster: cluster) }
        let listener = PeerListener(
            listen: "", certificate: value("RAFT_PEER_CERT"), key: value("RAFT_PEER_KEY"), ca: value("RAFT_PEER_CA"))
        var serials = RevokedSerials()
        _ = serials.insert(encoded: RevocationFile(.serials, in: directory).read())
        let tls = try TLSContext(
            files.beside(listener), keptLists: RevocationFile(in: directory).read(), keptSerials: serials)
        guard tls.principal.role == .peer, tls.principal.cluster == cluster else {
            throw RaftError(.transport, "\(certificate) names \(tls.principal), which is no node of cluster \(cluster)")
        }
        return PeerRoutes(tls, peers: try listener.context(beside: tls))
    }
}
