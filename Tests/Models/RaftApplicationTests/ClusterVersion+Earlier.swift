import Raft

// The earlier versions at which `EarlierRules` change.

extension ClusterVersion {
    static let four = ClusterVersion(rawValue: 4)
    static let five = ClusterVersion(rawValue: 5)
    static let six = ClusterVersion(rawValue: 6)
}
