internal import Logging
package import Raft
internal import RaftStorage
internal import RaftTransport

extension ProcessSettings {
    private var bothOption: String { kind == .server ? "--peers-on-both" : "acceptsMembersOnBoth" }

    /// Loads the certificates for members.
    func routes(_ tls: TLSContext, _ logger: Logger) throws(RaftError) -> PeerRoutes {
        guard let peerListener else { return PeerRoutes(tls) }
        if peerListener.acceptsMembersOnBoth {
            logger.warning(
                "members are also accepted at \(listen), by the clients' authorities; remove \(bothOption) once all addresses have a part for members"
            )
        }
        return PeerRoutes(
            tls, peers: try peerListener.context(beside: tls), isSeparate: !peerListener.acceptsMembersOnBoth)
    }

    /// Checks that this node and the others can call each other, so that a rolling restart stops at its first node.
    ///
    /// - Parameter areGiven: false for those in the log, whose earlier addresses the members still try.
    func check(addresses: [NodeID: String], areGiven: Bool, _ logger: Logger) throws(RaftError) {
        // A node that joins may have only the configurations from before its time.
        guard let own = addresses[node.id] else { return }
        guard let peerListener else {
            guard MemberAddress(own).peer != nil else { return }
            let text =
                "this node's address \(own) names a listener for members, but it has none; set \(kind == .server ? "--peer-listen" : "options.peerListener")"
            guard areGiven else { return logger.warning("\(text), or use `raft member move`") }
            throw RaftError(.invalidConfiguration, text)
        }
        let lacking = addresses.filter { MemberAddress($0.value).peer == nil }
        guard !peerListener.acceptsMembersOnBoth, let (id, address) = lacking.min(by: { $0.key < $1.key }) else {
            return
        }
        let remedy =
            areGiven
            ? "write \(address)+HOST:PORT, or set \(bothOption)"
            : "start with \(bothOption), and run `raft member move \(id) \(address)+HOST:PORT`"
        throw RaftError(.invalidConfiguration, "the address of node \(id) names no listener for members; \(remedy)")
    }

    /// Checks the addresses in the log, and those that the operator has given to replace them.
    func check(_ newest: ClusterConfiguration?, _ settings: Configuration, _ logger: Logger) throws(RaftError) {
        guard let newest else { return }
        let given = settings.environment.addressesAreOld ? [:] : settings.addresses
        if newest.policy.version < .peerAddresses, !newest.hasPeerAddresses,
            let address = given.values.sorted().first(where: { MemberAddress($0).peer != nil })
        {
            throw RaftError(
                .invalidConfiguration,
                "the address \(address) needs cluster version \(ClusterVersion.peerAddresses); start with the old addresses, and use `raft member move`"
            )
        }
        let tried = newest.addresses.merging(given) { MemberAddress($0).peer == nil ? $1 : $0 }
        try check(addresses: tried, areGiven: false, logger)
    }
}

extension ClusterConfiguration {
    package var addresses: [NodeID: String] { Dictionary(members.map { ($0.id, $0.address) }) { $1 } }
}
