/// The interface of an Applier for the core, which does not know the type of the state machine.
protocol ApplierProtocol: AnyObject, Sendable {
    /// Opens the state machine and reports the last entry that it has applied. `done` is called on the Applier's loop.
    func open(_ start: ApplierStart, _ done: @escaping @Sendable (Result<LogID?, RaftError>) -> Void)
    func apply(_ order: CommittedRun)
    var gate: ServingGate { get }
    var traps: ReplicaTraps? { get }
    /// Nil if the state machine runs on the node's loop.
    var delay: ApplyDelay? { get }
    var commitWaiters: CommitWaiters { get }
    var forwardedWrites: any ForwardedWritesProtocol { get }
    /// Whether the state machine can make and restore snapshots.
    var makesSnapshots: Bool { get }
    /// Takes a view of the state and writes it out as a snapshot. The node receives `.snapshotBuilt` or
    /// `.snapshotFailed`.
    func build(_ id: SnapshotID)
    /// Aborts the snapshot that is being built, if any.
    func abortBuild()
    /// Replaces the state with that of a snapshot and drops every run that is waiting to be applied. The node receives
    /// `.snapshotInstalled` or `.applyFailed`.
    func install(_ manifest: SnapshotManifest)
    /// Prevents new snapshot builds and ends the current one soon.
    func stopBuilding()
    /// Calls `body` once no snapshot of this state machine is being written. Call it once, after ``stopBuilding()``.
    func afterBuilds(_ body: @escaping @Sendable () -> Void)
    /// The number of sessions, and counts of what happened to their commands.
    var sessionCounts: SessionCounts { get }
    var sessionOwners: [SessionID: String] { get }
    /// Shows the sessions once every run received so far is applied. `done` is called on the Applier's loop.
    func readSessions(_ done: @escaping @Sendable (SessionTable) -> Void)
    /// Proposes to end the sessions that have been silent for too long.
    func sweepSessions()
    /// Takes a digest of the current state. The node receives `.digested` if the state machine has digests.
    func digestState()
    /// Makes a seal, if one is due. The node receives ``SealEvent/made(_:through:in:)``.
    func seal(in term: Term, reaching wanted: LogIndex)
    /// The same at once. Call it on the Applier's loop.
    func sealNow(in term: Term)
    /// Ignores the seals through this entry. The node receives ``SealEvent/accepted``.
    func acceptState(through index: LogIndex)
    /// Serves the reads that have waited while the replica was closed.
    func reopen()
    /// Serves reads once everything through `index` is applied.
    func serve(_ reads: [PendingCall], at index: LogIndex)
    /// Closes the state machine after the messages received so far. `done` is called on the Applier's loop.
    func close(_ done: @escaping @Sendable (RaftError?) -> Void)
    /// Stops at once without closing the state machine, as if the process had died.
    func abandon()
}

/// What the Applier needs to know to open the state machine.
struct ApplierStart: Sendable {
    var logEnd: LogID
    /// The entry before the first one that the log holds.
    var purged: LogID = .zero
    /// The terms of the log's entries; nil if they are not known.
    var terms: TermRuns?
    /// The snapshots from which the log continues, newest first.
    var snapshots: [SnapshotManifest] = []
    /// The configurations of the snapshots, then those in the log, in order of index.
    var configurations: [(id: LogID, configuration: ClusterConfiguration)] = []
    var clusterGenerationID: UInt64?
    var incarnation = Incarnation(rawValue: 0)
    let findings = Locked(Findings())

    /// What the Applier has found at its start.
    struct Findings: Sendable {
        /// The snapshots that it could not restore.
        var unusable: [SnapshotID] = []
        var warnings: [String] = []
        var seals = SealStanding()
    }
}

/// A caller that reads the state machine. The read runs where the state machine runs.
class PendingStateRead<Machine: StateMachine>: PendingCall, @unchecked Sendable {
    // @unchecked: as its superclass.
    /// Reads the state machine and resumes the caller. Subclasses override this. Call it only after claiming the call.
    func serve(_ machine: borrowing Machine, at applied: LogIndex) {}
}

/// A caller that proposed a command and waits for its output.
final class PendingOutput<Output: Sendable>: PendingValue<Output>, @unchecked Sendable {
    // @unchecked: as its superclass.
}

/// A caller that waits until every entry up to its own is applied.
final class PendingBarrier: PendingValue<LogIndex>, @unchecked Sendable {
    // @unchecked: as its superclass.
}

/// A message to an Applier. Declared outside the generic type on purpose: inside it, each use would look up types at
/// run time.
enum ApplierMessage: Sendable {
    indirect case open(ApplierStart, @Sendable (Result<LogID?, RaftError>) -> Void)
    case apply(CommittedRun)
    case loaded(Result<EntryBatch, RaftError>, installs: Int)
    case build(SnapshotID)
    indirect case install(SnapshotManifest)
    indirect case restore(SnapshotManifest, Result<any SnapshotReader, RaftError>, installs: Int)
    case serve([PendingCall], at: LogIndex)
    case readSessions(@Sendable (SessionTable) -> Void)
    case sweepSessions
    case digestState
    case seal(in: Term, reaching: LogIndex)
    case acceptState(through: LogIndex)
    case continueApplying
    /// The pause after a lack of room is over.
    case retryRun
    case close(@Sendable (RaftError?) -> Void)
}

extension [ApplierMessage] {
    /// Joins short runs that follow each other, because a state machine with files of its own pays a transaction for each.
    /// Long runs would gain little, and their first callers would wait.
    ///
    /// - Parameter withCallers: false joins only the runs for which no caller waits.
    mutating func joinRuns(maximumBytes: Int, maximumCount: Int = 512, withCallers: Bool = true) {
        var last = 0
        for next in indices.dropFirst() {
            if case .apply(var run) = self[last], case .apply(let later) = self[next], later.first == run.through.next,
                withCallers || run.calls.isEmpty && later.calls.isEmpty,
                later.through.distance(above: run.first) < maximumCount, let more = later.entries,
                run.entries?.reduce(more.reduce(0, { $0 + $1.byteCount }), { $0 + $1.byteCount }) ?? .max < maximumBytes
            {
                // Leaves `run` as the only owner of its arrays.
                self[last] = .continueApplying
                run.through = later.through
                run.entries? += more
                run.calls += later.calls
                run.traced += later.traced
                self[last] = .apply(run)
            } else {
                last += 1
                swapAt(last, next)
            }
        }
        if !isEmpty { removeSubrange((last + 1)...) }
    }
}
