internal import RaftStorage

extension ProcessSettings {
    /// Converts the arguments of `withRaftHost` and its relatives.
    init(
        host id: NodeID, directory: String, listen: String, tls: TLSFiles, hosts: [NodeID: String],
        _ options: HostOptions, _ configure: (inout Configuration) -> Void
    ) throws(RaftError) {
        try self.init(.host, id, directory: directory, listen: listen, tls: tls, options, configure)
        (origin, self.hosts, acceptsUnlistedHosts) = (.join, hosts, options.acceptsUnlistedHosts)
        rejoins = options.rejoins
        changesProcess = options.changesProcess
    }
}
