internal import Raft
internal import RaftStorage
internal import RaftTransport

/// What a server checks before it starts, besides what every node does (``NodeStart``).
enum StartupChecks {
    /// Checks that the certificate is that of this node in this cluster.
    static func identity(_ principal: Principal, _ configuration: ServerConfiguration) throws(RaftError) {
        func refuse(_ reason: String, _ advice: String) -> RaftError {
            RaftError(.transport, "\(configuration.certificate) names \(principal.uri): \(reason); \(advice)")
        }
        guard principal.role == .peer else {
            throw refuse("not a node's certificate", "issue one with `raft cert issue --role peer`")
        }
        guard principal.cluster == configuration.cluster else {
            throw refuse(
                "the cluster is \"\(configuration.cluster)\"", "correct --cluster or use that cluster's certificate")
        }
        guard principal.node == configuration.id else {
            throw refuse("this is node \(configuration.id)", "correct --id or use that node's certificate")
        }
    }
}

extension NodeStart {
    init(_ configuration: ServerConfiguration, _ settings: Configuration) {
        let origin: Origin =
            switch configuration.firstStart {
            case .bootstrap: .bootstrap
            case .join: .join
            case .refuse: .refuse
            }
        self.init(settings, in: configuration.data, origin, members: configuration.members, by: .server)
    }
}
