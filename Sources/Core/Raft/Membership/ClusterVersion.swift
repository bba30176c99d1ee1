/// What the members of a cluster may write. A release with a lower version cannot read all of it.
///
/// A new cluster begins with the newest version that its members can read. After an upgrade, the leader raises the version
/// once every member can read the next one. From then on, the earlier release cannot be started on the data, and the leader
/// sends nothing to a member that runs it. To be able to go back, hold the version during the upgrade
/// (``Configuration/raisesClusterVersion``).
public struct ClusterVersion: RawRepresentable, Hashable, Comparable, Sendable, CustomStringConvertible {
    public let rawValue: UInt16
    public init(rawValue: UInt16) { self.rawValue = rawValue }

    /// That of a configuration which names no version, such as the initial one of a cluster.
    public static let first = ClusterVersion(rawValue: 1)
    /// The lowest version at which a cluster runs, and the newest that 0.8.0 can read. A leader that finds a lower one raises
    /// it with its first entry, even if the version is held.
    package static let lowest = ClusterVersion(rawValue: 7)
    /// From this version on, a restore of several nodes takes its final id: see ``ClusterGeneration``.
    package static let timedGenerations = ClusterVersion(rawValue: 8)
    /// From this version on, a backup for etcdctl has a label.
    package static let labelsBeforeHash = ClusterVersion(rawValue: 8)
    /// From this version on, a configuration has ``TermStart``s.
    static let termStarts = ClusterVersion(rawValue: 8)
    /// From this version on, leaders seal their answers: see ``Seal``.
    package static let seals = ClusterVersion(rawValue: 8)
    /// From this version on, the leader gives each entry of an application a random seed.
    package static let entrySeeds = ClusterVersion(rawValue: 8)
    /// From this version on, the ``SessionTable`` limits the sum of its replies.
    static let limitedReplies = ClusterVersion(rawValue: 8)
    /// From this version on, a write can have an idempotency key: see ``KeyHeader``.
    static let writeKeys = ClusterVersion(rawValue: 8)
    /// The newest version that this program can read and write.
    public static let newest = ClusterVersion(rawValue: 8)

    public static func < (a: ClusterVersion, b: ClusterVersion) -> Bool { a.rawValue < b.rawValue }
    public var description: String { "\(rawValue)" }
}
