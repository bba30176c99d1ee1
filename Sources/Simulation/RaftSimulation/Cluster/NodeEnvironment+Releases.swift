package import Raft

extension NodeEnvironment {
    /// Makes the node act as the release that reads up to this version. A leader of 0.8.0 does not establish the lowest one.
    package mutating func play(_ version: ClusterVersion) {
        supportedVersion = version
        lowestVersions.cluster = version > .lowest ? .lowest : .first
    }
}
