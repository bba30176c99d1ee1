internal import Raft
internal import RaftStorage
internal import RaftTransport

/// The checks before a node starts. They change nothing, and their errors say what is wrong and what to do.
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

    /// Decides whether to open or create the data directory.
    ///
    /// - Throws: if the directory belongs to something else, or if it is empty and this is not declared as a first
    ///   start.
    static func directory(_ configuration: ServerConfiguration) throws(RaftError) -> DataDirectory.Mode {
        guard case .empty = try DataDirectory.contents(of: configuration.data) else { return .existing }
        switch configuration.firstStart {
        case .refuse:
            throw RaftError(
                .wrongDirectory,
                "there is no data in \(configuration.data). If this node had data, correct --data or mount its disk. If that is lost, remove the member, and add it again with --join. Use --bootstrap only for a cluster that has never run"
            )
        case .bootstrap, .join: return .create
        }
    }

    /// The warning for a node that bootstraps an empty directory. A node that has lost its disk has also lost its vote
    /// and the entries that it acknowledged. If it starts as new under its old id, it can elect a leader without
    /// committed entries.
    static func firstStartWarning(_ configuration: ServerConfiguration) -> String {
        "created a new data directory \(configuration.data) (first start). If node \(configuration.id) was ever part of this cluster, stop it now: a member that comes back empty must not be bootstrapped again"
    }

    /// Checks that a member with data is not started as a witness by mistake. The cluster would record that, and the member
    /// would get no data from then on, not even after another start without the option.
    ///
    /// The cluster records the incarnation of a new member first, so a witness may start again before. Only a restored one
    /// that is killed between the two records is refused, too, and must be added again.
    static func witness(
        _ configuration: ServerConfiguration, _ incarnation: Incarnation, in newest: ClusterConfiguration?
    ) throws(RaftError) {
        guard configuration.isWitness, let newest, newest.policy.version >= .places,
            newest.isVoter(configuration.id), let member = newest.member(configuration.id),
            member.incarnation == incarnation, !member.isWitness
        else { return }
        throw RaftError(
            .invalidConfiguration,
            "node \(configuration.id) is a voter with data, and would keep none as a witness; start it without --witness. To make it a witness, remove it, and add it again with an empty data directory"
        )
    }

    /// Checks that the directory of a witness is not started as that of a member with data.
    ///
    /// - Parameter snapshot: the newest one. Only that of a witness has no bytes.
    static func data(_ configuration: ServerConfiguration, _ snapshot: SnapshotManifest?) throws(RaftError) {
        guard !configuration.isWitness, snapshot?.byteCount == 0 else { return }
        throw RaftError(
            .invalidConfiguration,
            "node \(configuration.id) is a witness of this cluster and has no data; start it with --witness, or remove it and add it again with an empty data directory"
        )
    }

    /// What an operator should know when a node starts with these settings on the data of this cluster.
    static func warnings(
        _ configuration: ServerConfiguration, _ incarnation: Incarnation, in newest: ClusterConfiguration?
    ) -> [String] {
        guard let newest else { return [] }
        let id = configuration.id
        if newest.isRemoved(id, incarnation) {
            return [
                "node \(id) was removed from the cluster, and this is its old data; stop it, or add it again with an empty data directory"
            ]
        }
        guard let wanted = configuration.zone, let recorded = newest.zone(of: id), wanted != recorded else { return [] }
        return [
            "--zone \(wanted) has no effect, because the cluster has node \(id) in zone \(recorded); run `raft member zone \(id) \(wanted)`, or correct --zone"
        ]
    }

    /// Returns the given addresses that differ from those in the log, and whether the given list is the one with which
    /// the cluster was created. Such a list may be old, for example in a unit file.
    ///
    /// - Throws: if the list names neither the current members nor those with which the cluster was created.
    static func newAddresses(
        _ given: ClusterConfiguration?, _ stored: [(id: LogID, payload: [UInt8])], _ path: String,
        snapshot: SnapshotManifest? = nil
    ) throws(RaftError) -> (addresses: [NodeID: String], areOld: Bool) {
        guard let given else { return ([:], false) }
        switch try GivenMembers(given, stored, snapshot: snapshot) {
        case .fits(let addresses, let areOld): return (addresses, areOld)
        case .contradicts(let newest):
            throw RaftError(
                .invalidConfiguration,
                "--members says \(given.addressList), but \(path) holds a cluster of \(newest.addressList); leave the list out: it is needed only for the first start. To change the addresses of all members, list exactly the current members"
            )
        }
    }
}
