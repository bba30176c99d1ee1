/// The newest versions that a node can read and apply. Nodes tell each other in their ``Hello``.
public struct SupportedVersions: Hashable, Sendable {
    /// The newest cluster version that the node can read.
    public var cluster: ClusterVersion
    /// The newest version of the program's commands that the node can apply; see ``Configuration/applicationVersion``.
    public var application: UInt32

    /// The default is what every member supports.
    package init(cluster: ClusterVersion = .lowest, application: UInt32 = 0) {
        self.cluster = cluster
        self.application = application
    }

    /// Why a node or host that cannot read ``ClusterVersion/lowest`` is refused. Completes a sentence that begins with it.
    package static let refusalOfEarlierRelease =
        "runs a release of swift-raft before 0.8.0, which cannot work with this one; upgrade all members to 0.8.0 first, or stop all and upgrade them together"
}

extension ClusterConfiguration {
    /// The reason why a node with these versions must get no entries of this cluster; nil if it can read and apply them.
    /// Completes a sentence that begins with the node.
    ///
    /// A configuration comes before all entries that depend on it, so a node that refuses it accepts none of those.
    func incompatibility(with versions: SupportedVersions, isWitness: Bool) -> String? {
        if versions.cluster < policy.version {
            return
                "runs a release that can read cluster version \(versions.cluster), but the cluster has version \(policy.version); update it"
        }
        if versions.application < policy.applicationVersion, !isWitness {
            return
                "can apply version \(versions.application) of the program's commands (applicationVersion), but the cluster uses version \(policy.applicationVersion); update its program"
        }
        return nil
    }
}
