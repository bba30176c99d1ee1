extension HoldExchange.Cluster {
    /// Call it on the host's loop. The version means nothing before the replicas have started.
    package init(of host: GroupHost<some StateMachine>) {
        let version = host.template.applicationVersion
        // Only the end of a hold depends on the version, and a host may have thousands of groups.
        let isAsked = host.template.environment.traps?.hasQuarantines == true
        let isInForce =
            isAsked
            && host.allGroups.values.allSatisfy { group in
                group.node.withStatus { $0.applicationVersion >= version || $0.stopReason != nil }
            }
        self.init(generation: host.generation.id, others: host.knownHosts, isVersionInForce: isInForce)
    }
}
