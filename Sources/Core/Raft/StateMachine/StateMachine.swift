/// A deterministic state machine. Every node applies the same commands to it in the same order.
///
/// `apply` may depend only on the command and the state: no clock, no randomness, no hash order, and no I/O whose
/// result goes into the state. The node never calls it concurrently, so it needs no lock.
///
/// One that is not `Codable` says where its state is: it conforms to ``InMemoryStateMachine``, or implements ``lastApplied``.
public protocol StateMachine: SendableMetatype, StateMachineForms {
    associatedtype Command: ReplicatedCommand
    /// The result of a command, returned to the caller who proposed it.
    associatedtype Output: Sendable
    /// The compiler infers `Void` if ``applyMembers(_:at:)`` is implemented, and then demands ``appliesMembersFromVersion``.
    @_documentation(visibility: internal)
    associatedtype ApplyMembersResult = Never

    /// Where `apply` runs.
    static var execution: StateMachineExecution { get }

    /// Prepares the state machine. Called once, before any other method, on the loop where `apply` will run.
    /// Only a start that completes a recovery calls it twice.
    ///
    /// - Parameter logEnd: The last entry of the node's log. A state machine with files of its own that has applied
    ///   more than that must discard its state and start empty: the log was truncated or replaced.
    /// - Throws: If the state machine cannot be used. The node then does not start.
    mutating func open(logEnd: LogID) throws

    /// The last entry whose effect the state machine holds after ``open(logEnd:)``, or nil if it is empty. The node
    /// applies entries from the next one on. It does not start if that entry has another term in its log.
    ///
    /// A state machine with files of its own reads this value from them. One that lives in memory leaves this property
    /// out, even if the log is on disk: see ``InMemoryStateMachine``.
    var lastApplied: LogID? { get }

    /// Applies one committed command.
    ///
    /// - Throws: If the state machine cannot continue, for example because its disk failed. The node then stops with this
    ///   error as the reason. For a state in memory with snapshots, the error counts as a trap: see `docs/library/traps.md`.
    ///   To refuse a command, return an `Output` that says so.
    mutating func apply(_ command: Command, at id: LogID) throws -> Output

    /// Applies a run of committed entries and appends one output for each command, in order. The default implementation
    /// calls ``apply(_:at:)`` for each command. A state machine with transactions can apply the whole run in one.
    mutating func apply(_ batch: CommandBatch<Command>, into outputs: inout [Output]) throws

    /// A digest of the whole current state, or nil (the default) if there is none. The node then hashes a `Codable`
    /// state by itself: see ``Configuration/comparesCodableStates``.
    ///
    /// Members that have applied the same entries must return the same value; members whose states differ should almost
    /// certainly return different ones. The members compare their digests regularly. One that differs serves nothing
    /// until it has a matching state; see ``NodeStatus/differingMembers``.
    ///
    /// The node reads this property after every 4096th entry, and about once a second while no commands arrive. It must
    /// be cheap to read, so update it with every command. It must not depend on the process, as `Hasher` does, nor on
    /// whether the state was built from commands or from a snapshot.
    ///
    /// For a large state, keep a running sum: add the hash of each record that you write, and subtract the hash of each
    /// one that you remove.
    var stateDigest: UInt64? { get }

    // MARK: Members

    /// The ``Configuration/applicationVersion`` from which ``applyMembers(_:at:)`` is called; nil for never.
    ///
    /// Use 0 if the first release of your program has that method. Otherwise use the new version of the release that adds
    /// it: earlier entries then replay as before, and the calls begin once every member runs that release. A start refuses
    /// a later change of the value.
    static var appliesMembersFromVersion: UInt32? { get }

    /// Applies one committed configuration, in the log's order between the commands. It must be as deterministic as
    /// ``apply(_:at:)``.
    ///
    /// It is called for the entry that brings the cluster to ``appliesMembersFromVersion``, and for every later
    /// configuration, even if only an address or a setting has changed. After a recovery or a restore, it is called before
    /// the first command. A node that `members` does not contain is removed. A voter that is leaving stays a member until
    /// the change can no longer be undone.
    ///
    /// A command from a removed node can still commit later. To refuse it, keep the members' ids in your state.
    ///
    /// The entry is in no ``CommandBatch``. A state machine with files of its own stores `id` as its ``lastApplied``,
    /// atomically with its changes.
    ///
    /// - Throws: Only if the state machine cannot continue. The node then stops, and the entry cannot be skipped.
    ///   Nor can it be skipped after a trap: the members stop until you fix the program.
    @discardableResult
    mutating func applyMembers(_ members: ClusterConfiguration, at id: LogID) throws -> ApplyMembersResult

    // MARK: Sessions

    /// How the state machine supports client sessions. One that lives in memory need not do anything: its sessions are
    /// rebuilt from the snapshot and the log, like the rest of its state.
    static var sessions: SessionSupport { get }

    /// Returns every session record that is stored, ordered by key. Used with ``SessionSupport/kept``.
    mutating func keptSessions() throws -> [SessionRecord]

    /// Like ``apply(_:into:)``, for a run that contains session commands.
    ///
    /// With ``SessionSupport/kept``, pass all outputs to `changes` and store the records that it returns. They must
    /// become durable atomically with the state. `changes` may be called more than once and returns the same records
    /// each time.
    mutating func apply(
        _ batch: CommandBatch<Command>, into outputs: inout [Output], keeping changes: ([Output]) -> [SessionRecord]
    ) throws

    /// Like ``restore(_:through:)``. With ``SessionSupport/kept``, `sessions` replaces every stored session record.
    mutating func restore(
        _ contents: inout SnapshotContents, through last: LogID, sessions: [SessionRecord]
    ) throws

    // MARK: Snapshots

    /// Whether ``snapshot()`` and ``restore(_:through:)`` are implemented. Without them the log is never purged, and a
    /// node that lacks entries which another node has purged cannot catch up. All members must return the same value.
    static var makesSnapshots: Bool { get }

    /// Returns a view of the current state. The view is written out while more commands are applied.
    ///
    /// This must be quick. A state machine in memory can copy its value, which costs nothing until the value changes.
    /// One with files of its own can open a read transaction.
    ///
    /// - Throws: If no view can be taken at the moment. The node continues without a snapshot and tries again later.
    mutating func snapshot() throws -> StateSnapshot

    /// Like ``snapshot()``, for a state machine whose snapshots have changed between versions of your program. The
    /// default calls ``snapshot()``.
    ///
    /// - Parameter applicationVersion: Every member that gets this snapshot has at least this
    ///   ``Configuration/applicationVersion``. Write only what that version can restore.
    mutating func snapshot(for applicationVersion: UInt32) throws -> StateSnapshot

    /// Replaces the state with that of a snapshot. Afterwards `lastApplied` is `last`.
    ///
    /// After a crash in the middle, `lastApplied` must be either nil or `last`.
    ///
    /// - Throws: If the snapshot cannot be restored. The node then stops with this error as the reason.
    mutating func restore(_ contents: inout SnapshotContents, through last: LogID) throws

    /// Returns what the node puts back after each restore, for a `restore` that replaces the whole value. Called once,
    /// after ``open(logEnd:)`` and before any command.
    ///
    /// ```swift
    /// func localProperties() -> LocalProperties<Self> { LocalProperties { [logger] in $0.logger = logger } }
    /// ```
    ///
    /// For a `Codable` machine, the default keeps the properties that are not coded. For others it keeps nothing.
    func localProperties() -> LocalProperties<Self>

    /// Writes out everything that must be on disk before a clean shutdown.
    ///
    /// Called once, after the last `apply`. It is also called if the node stops because a command could not be decoded,
    /// but not after any other error of `apply`.
    mutating func close() throws

    /// For the state machines of this library. Leave it nil.
    @_documentation(visibility: internal)
    static var machineHooks: MachineHooks<Self>? { get }

    /// For types that run only within a state machine of this library. Leave it nil.
    @_documentation(visibility: internal)
    static var engineChoice: EngineChoice<Self>? { get }
}

/// How a state machine supports client sessions. In a session, a command that is sent again is applied only once.
///
/// All members must return the same value.
public enum SessionSupport: Sendable {
    /// The state machine lives in memory. Its sessions are rebuilt from the snapshot and the log after a start.
    case rebuilt
    /// The state machine has files of its own and stores the sessions in them.
    case kept
    /// There are no sessions. Use this for a state machine that has files of its own and does not store sessions in
    /// them.
    case none
}

/// Where a state machine applies its commands.
public enum StateMachineExecution: Sendable {
    /// On the node's own loop. For state machines in memory whose `apply` takes microseconds.
    case inline
    /// On a separate loop, in parallel to the node's. For everything that may block.
    case worker
}

extension StateMachine {
    public static var execution: StateMachineExecution { .worker }
    public mutating func open(logEnd: LogID) throws {}
    public var stateDigest: UInt64? { nil }
    public mutating func close() throws {}
    public func localProperties() -> LocalProperties<Self> { LocalProperties() }
    @_documentation(visibility: internal)
    public static var machineHooks: MachineHooks<Self>? { nil }

    @_documentation(visibility: internal)
    public static var engineChoice: EngineChoice<Self>? { nil }
    public static var makesSnapshots: Bool { false }
    public mutating func snapshot() throws -> StateSnapshot {
        throw RaftError(.snapshotFailed, "\(Self.self) makes no snapshots")
    }
    public mutating func snapshot(for applicationVersion: UInt32) throws -> StateSnapshot { try snapshot() }
    public mutating func restore(_ contents: inout SnapshotContents, through last: LogID) throws {
        throw RaftError(.snapshotFailed, "\(Self.self) cannot restore snapshots")
    }

    @available(
        *, unavailable,
        message:
            "applyMembers needs `static let appliesMembersFromVersion: UInt32? = 0`, or a new version in place of 0 if the program already has data"
    )
    @_documentation(visibility: internal)
    public static var appliesMembersFromVersion: UInt32? { nil }

    public static var sessions: SessionSupport { .rebuilt }
    public mutating func keptSessions() throws -> [SessionRecord] {
        try Self.refuseKeptSessions(without: "keptSessions()")
        return []
    }
    public mutating func apply(
        _ batch: CommandBatch<Command>, into outputs: inout [Output], keeping changes: ([Output]) -> [SessionRecord]
    ) throws {
        try Self.refuseKeptSessions(without: "apply(_:into:keeping:)")
        try apply(batch, into: &outputs)
    }
    public mutating func restore(
        _ contents: inout SnapshotContents, through last: LogID, sessions: [SessionRecord]
    ) throws {
        try Self.refuseKeptSessions(without: "restore(_:through:sessions:)")
        try restore(&contents, through: last)
    }

    private static func refuseKeptSessions(without method: String) throws(RaftError) {
        guard sessions == .kept else { return }
        throw RaftError(.stateMachine, "\(Self.self) returns .kept from `sessions`, so it must implement \(method)")
    }

    /// Inlinable so that it is compiled in the module of the state machine, where the types are known. Here each append
    /// would look up the type of the array at run time.
    @inlinable
    public mutating func apply(_ batch: CommandBatch<Command>, into outputs: inout [Output]) throws {
        try batch.forEachCommand { command, id in outputs.append(try apply(command, at: id)) }
    }
}

extension StateMachine where ApplyMembersResult == Never {
    public static var appliesMembersFromVersion: UInt32? { nil }
    public mutating func applyMembers(_ members: ClusterConfiguration, at id: LogID) throws -> Never {
        throw RaftError(.stateMachine, "\(Self.self) sets appliesMembersFromVersion; implement applyMembers(_:at:)")
    }
}
