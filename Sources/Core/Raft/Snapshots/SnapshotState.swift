/// What a node knows about its snapshots. This is part of the node's state.
struct SnapshotState: Sendable {
    /// The node's incarnation. It is the first half of the ids of all snapshots built here.
    let builder: Incarnation
    /// Whether there is a snapshot store and the state machine makes snapshots. If not, the log is never purged.
    let isEnabled: Bool
    /// The newest durable snapshot. The log continues after it, or still contains its last entry.
    private(set) var newest: SnapshotManifest?
    /// The last entry that may be purged from the log, as far as `newest` is concerned.
    private(set) var purgeable: LogIndex = 0
    /// Whether the purge for `newest` stopped before `purgeable`, at the position of a lagging peer.
    var isPurgedInPart = false
    /// Whether the snapshot before `newest` is so much larger that its space is worth more than its use as a fallback.
    private(set) var hasLargePredecessor = false
    /// Whether the store may hold snapshots that are no longer needed.
    var isPruningDue = false
    /// When `newest` was created, or when this process started.
    private(set) var since: Instant
    private(set) var building: SnapshotID?
    private var buildingSince = Instant.zero
    /// How long the last successful build took.
    private(set) var buildTime = Duration.zero
    /// Set if the newest snapshot could not be read. Another one must then be built, even of the same state.
    private(set) var damaged: SnapshotID?
    /// The last few snapshots that could not be read. A peer that is being sent one of them gets another snapshot.
    private(set) var unreadable: [SnapshotID] = []
    /// The newest snapshot, if this process has built it, and has kept the log and the snapshot before it while it awaits its seal.
    var provisional: SnapshotID?
    var receiver = IncomingSnapshot()
    /// How many builds in a row have failed, and why the last one did.
    var failures = (count: 0, reason: "")
    /// Why builds fail; nil after a success. One that had to give way to another snapshot does not count.
    var problem: String?

    /// Callers that wait for the current build.
    private var callers: [PendingSnapshot] = []
    /// Callers that wait for a build that begins after their request (openraft #1829).
    private var requests: [PendingSnapshot] = []
    /// The last entry that the snapshot for `requests` must include. A caller may know that an entry is applied before
    /// the node does, because the applier resumes callers itself.
    private(set) var requestedThrough: LogIndex = 0
    private var backoff = Backoff(minimum: .seconds(1), maximum: .seconds(60))
    private var notBefore: Instant?

    init(builder: Incarnation, isEnabled: Bool, newest: SnapshotManifest? = nil, now: Instant) {
        self.builder = builder
        self.isEnabled = isEnabled
        self.newest = newest
        since = now
    }

    var isWanted: Bool { !requests.isEmpty || damaged != nil }
    func mayBegin(_ now: Instant) -> Bool { building == nil && (notBefore.map { now >= $0 } ?? true) }

    /// When the pause after a failure ends, if a snapshot is wanted. A resting group would have no other step then.
    func retryTime(after now: Instant) -> Instant? {
        guard let notBefore, notBefore > now, isWanted else { return nil }
        return notBefore
    }

    /// Requests a snapshot that includes everything through `index`, which has been or will be applied.
    mutating func request(_ call: PendingSnapshot, through index: LogIndex) {
        requests.append(call)
        requestedThrough = max(requestedThrough, index)
    }

    mutating func takeRequests() -> [PendingSnapshot] {
        defer { (requests, requestedThrough) = ([], 0) }
        return requests
    }

    mutating func begin(_ id: SnapshotID, now: Instant) {
        building = id
        buildingSince = now
        callers = takeRequests()
    }

    /// Ends the build of `id`. Returns the callers that waited for it.
    mutating func end(_ id: SnapshotID) -> [PendingSnapshot] {
        guard building == id else { return [] }
        building = nil
        defer { callers = [] }
        return callers
    }

    mutating func succeeded(now: Instant) {
        buildTime = now - buildingSince
        (failures, problem) = ((0, ""), nil)
        backoff.reset()
        notBefore = nil
    }

    /// Allows another build, but only after a pause: what failed may fail again for a while.
    mutating func failed(now: Instant, _ random: inout RandomSource) {
        notBefore = now + backoff.pause(&random)
    }

    /// Records a durable snapshot. Ignores it if it is older than the newest one.
    mutating func note(_ manifest: SnapshotManifest, purgeable index: LogIndex, now: Instant) {
        if let newest {
            let isNewer = manifest.last.index > newest.last.index
            let isReplacement = damaged == newest.id && manifest.last == newest.last
            guard isNewer || isReplacement else { return }
            hasLargePredecessor = newest.byteCount / 2 > manifest.byteCount &+ (4 << 20)
            // A damaged predecessor is no fallback, so it must not push out the one before it.
            isPruningDue = damaged == nil
        }
        newest = manifest
        purgeable = index
        isPurgedInPart = false
        since = now
        damaged = nil
    }

    /// Allows purging through `index`, according to the newest snapshot of an earlier process.
    mutating func mayPurge(through index: LogIndex) { purgeable = max(purgeable, index) }

    mutating func noteDamage(_ id: SnapshotID) {
        if newest?.id == id { damaged = id }
        if !unreadable.contains(id) { unreadable.append(id) }
        if unreadable.count > 4 { unreadable.removeFirst() }
    }

    /// Returns all waiting callers, when the node ends.
    mutating func takeCallers() -> [PendingSnapshot] {
        defer { callers = [] }
        return callers + takeRequests()
    }
}

/// A caller that waits for a snapshot.
final class PendingSnapshot: PendingValue<SnapshotManifest>, @unchecked Sendable {
    // @unchecked: as its superclass.
}

extension RaftError {
    /// The cause of a snapshot that was given up, although nothing is wrong with it.
    private struct Interruption {}

    static let snapshotAborted = RaftError(.snapshotFailed, "the snapshot is no longer needed", cause: Interruption())
    static let snapshotUntimely = RaftError(
        .snapshotFailed, "the state machine cannot make a snapshot at the moment", cause: Interruption())

    var isFaultOfSnapshot: Bool { !(cause is Interruption) }
}
