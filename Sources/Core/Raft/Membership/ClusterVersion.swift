/// What the members of a cluster may write: each version adds kinds of entries that older releases cannot read.
///
/// The leader raises the version of the cluster when something needs the next one and every member can read it. From then on,
/// no older release can be started on the data, and the leader sends nothing to a member that runs one. To be able to go back
/// during an upgrade, hold the version (``Configuration/raisesClusterVersion``).
///
/// While the version is held, a request that needs a higher one is refused. Applications still run, with these
/// differences:
///
/// - Below version 7, `write` has no session if the output is no ``ReplicatedOutput``.
/// - Below version 7, effects are not logged. If replicas or builds request different ones, an id can change its value.
/// - Below version 5, a timer that has trapped waits for `raft timer resume`, whose `--all` fails if no timer is held.
/// - Below version 5, a timer that is set for a past time can overtake those that are already due.
/// - Below version 5, an effect whose `gaveUp` traps is dropped.
/// - Below version 5, automatic digests are compared only between members that run the same release of your program.
/// - Below version 3, `Data` takes up to twice its size.
///
/// `raft cluster version N` needs an N of at least 2. A cluster below version 5 also refuses an N below its current
/// version.
public struct ClusterVersion: RawRepresentable, Hashable, Comparable, Sendable, CustomStringConvertible {
    public let rawValue: UInt16
    public init(rawValue: UInt16) { self.rawValue = rawValue }

    /// The first release.
    public static let first = ClusterVersion(rawValue: 1)
    /// Zones, witnesses, and timers in the configuration.
    public static let places = ClusterVersion(rawValue: 2)
    /// Foundation's `Data` as bytes, in commands, outputs and states that are `Codable`.
    public static let bytes = ClusterVersion(rawValue: 3)
    /// Standbys.
    public static let standbys = ClusterVersion(rawValue: 4)
    /// Addresses with a part for members.
    package static let peerAddresses = standbys
    /// Idempotency keys of actors, and all that release 0.6.0 writes anew.
    package static let idempotencyKeys = ClusterVersion(rawValue: 5)
    /// The keys of the effects of one call to an actor follow their sorted values. Only this version does that.
    package static let unorderedEffects = ClusterVersion(rawValue: 6)
    /// Sessions for outputs that are `Void` or merely `Codable`, and effects that are logged before they run.
    package static let plainOutputs = ClusterVersion(rawValue: 7)
    /// The newest version that this program can read and write.
    public static let newest = plainOutputs
    /// The newest version that actors need, and applications with effects.
    package static let ofActors = plainOutputs

    public static func < (a: ClusterVersion, b: ClusterVersion) -> Bool { a.rawValue < b.rawValue }
    public var description: String { "\(rawValue)" }
}
