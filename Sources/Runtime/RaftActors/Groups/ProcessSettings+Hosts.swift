internal import RaftStorage

extension ProcessSettings {
    /// Converts the arguments of `withRaftHost` and its relatives.
    init(
        host id: NodeID, directory: String, listen: String, tls: TLSFiles, hosts: [NodeID: String],
        _ options: HostOptions, _ configure: (inout Configuration) -> Void
    ) throws(RaftError) {
        try self.init(.host, id, directory: directory, listen: listen, tls: tls, options.process, configure)
        origin = .join
        self.hosts = hosts
        acceptsUnlistedHosts = options.acceptsUnlistedHosts
    }
}
