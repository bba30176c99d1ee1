internal import Raft
internal import RaftPlatform
internal import RaftTransport

// Keeps a node or a host at the identity in its certificate.

extension TLSContext {
    convenience init(_ files: TLSFiles, ofNode id: NodeID) throws(RaftError) {
        try self.init(files)
        guard principal.role == .peer, principal.node == id else {
            throw RaftError(
                .transport,
                "\(files.certificate) names \(principal), and this is node \(id); give it the certificate of raft://\(principal.cluster)/peer/\(id), or correct the id"
            )
        }
    }
}

extension Configuration {
    /// Whether this value of `RAFT_HOLD_CLUSTER_VERSION` holds. An unclear one does, because raising cannot be undone.
    static func holdsVersion(_ value: String?) -> Bool {
        !["", "0", "false", "no", "off"].contains((value ?? "").lowercased().filter { $0.isLetter || $0.isNumber })
    }

    /// Applies the environment and then a program's changes, and validates the result.
    mutating func change(by configure: (inout Configuration) -> Void, for principal: Principal) throws(RaftError) {
        raisesClusterVersion = !Self.holdsVersion(getenv("RAFT_HOLD_CLUSTER_VERSION").map { String(cString: $0) })
        configure(&self)
        guard id == principal.node, cluster == principal.cluster else {
            throw RaftError(
                .invalidConfiguration,
                "configure changed the node to \(id) of cluster \(cluster); the certificate says \(principal), so leave id and cluster as they are"
            )
        }
        try validate()
    }
}
