internal import RaftCommandLine
internal import RaftProcess
package import RaftStorage
internal import RaftTransport

// Converts the arguments of `withRaftNode` and its relatives.

extension ProcessSettings {
    package init(
        node id: NodeID, directory: String, listen: String, tls: TLSFiles, members: InitialMembers,
        _ options: NodeOptions<some StateMachine>, _ configure: (inout Configuration) -> Void
    ) throws(RaftError) {
        try self.init(.program, id, directory: directory, listen: listen, tls: tls, options.process, configure)
        origin = members.origin
        self.members = try members.configuration
    }

    /// Takes the cluster's name from the certificate, and applies the environment and then a program's changes.
    package init(
        _ kind: NodeStart.Starter, _ id: NodeID, directory: String, listen: String, tls: TLSFiles,
        _ options: ProcessOptions, _ configure: (inout Configuration) -> Void
    ) throws(RaftError) {
        let principal = try TLSContext(tls.beside(options.peerListener)).principal
        let cluster = principal.cluster
        guard principal.role == .peer, principal.node == id else {
            throw RaftError(
                .transport,
                "\(tls.certificate) names \(principal), and this is node \(id); give it the certificate of raft://\(cluster)/peer/\(id), or correct the id"
            )
        }
        self.init(
            kind, kind == .host ? Configuration(onHost: id, cluster: cluster) : Configuration(id: id, cluster: cluster))
        self.directory = directory
        self.listen = listen
        self.tls = tls
        self.options = options
        resolvePaths()
        let hold = "RAFT_HOLD_CLUSTER_VERSION"
        do { try VariableSpelling.check(VariableSpelling.namesInUse, against: [hold]) } catch {
            throw RaftError(.invalidConfiguration, error.message)
        }
        node.raisesClusterVersion = !Configuration.pinsVersion(Console.environment(hold))
        configure(&node)
        guard node.id == id, node.cluster == cluster else {
            throw RaftError(
                .invalidConfiguration,
                "configure changed the node to \(node.id) of cluster \(node.cluster); the certificate says \(principal), so leave id and cluster as they are"
            )
        }
    }
}

extension Configuration {
    /// Whether this value of `RAFT_HOLD_CLUSTER_VERSION` pins the version. An unclear one does, because raising cannot be undone.
    static func pinsVersion(_ value: String?) -> Bool {
        !["", "0", "false", "no", "off"].contains((value ?? "").lowercased().filter { $0.isLetter || $0.isNumber })
    }
}
