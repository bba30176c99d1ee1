extension BatchRouter {
    /// - Parameter names: those of the groups, by their indexes.
    package convenience init(
        on host: GroupHost<some StateMachine>, groups names: [String], _ network: any DeliveryNetwork, seed: UInt64
    ) {
        // The host's nodes keep this router.
        self.init(network, seed: seed) { [weak host] group in
            names.indices.contains(group) ? host?.detour(to: names[group]) : nil
        }
    }
}

extension GroupHost {
    fileprivate func detour(to name: String) -> Detour? {
        let status = status
        let unreachable = status.unreachableHosts
        let known = status.reachedHosts
        guard let replica = group(name)?.node else {
            return Detour(from: id, unreachable: unreachable, knownHosts: known)
        }
        return replica.withStatus {
            Detour(
                from: id, unreachable: unreachable, knownHosts: known, voters: $0.configuration?.voters ?? [],
                leader: $0.leader?.id)
        }
    }
}
