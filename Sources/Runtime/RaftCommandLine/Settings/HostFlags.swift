/// The part of a `HostConfiguration` that flags can change. It is a type of its own, so that a program without hosts need
/// not build RaftGroups.
package struct HostFlags: Sendable {
    package var zone: String?
    package var leaderZones: Set<String> = []
    package var memoryLimitBytes: Int?
    package var maximumSnapshotBytesPerSecond: Int?
    package var movesActorGroups = true
    package var replacesHostsAfter: Duration?
    package var recallsHosts = false
}
