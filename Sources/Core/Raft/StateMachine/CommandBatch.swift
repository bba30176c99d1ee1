internal import Synchronization

/// A run of committed entries, as passed to a state machine: its commands, and the id of its last entry.
public struct CommandBatch<Command: ReplicatedCommand>: Sendable {
    @usableFromInline let entries: [EntryBatch]
    /// The last entry of the run, which need not be a command. A state machine with files of its own stores it with the
    /// state.
    public let through: LogID
    /// The session commands of the run that must be applied, in order. The others were applied before, or are refused.
    @usableFromInline let applying: [LogIndex]
    @usableFromInline let failure: FailedCommand?
    /// The cluster's ``Configuration/applicationVersion`` before the run.
    package let applicationVersion: UInt32
    /// The version of the cluster before the run.
    package var clusterVersion: ClusterVersion { knownVersion ?? .first }
    /// Nil for a run that is not applied by a node.
    let knownVersion: ClusterVersion?

    /// Creates a run in which session commands are skipped. Only a node can apply those, because only it knows which
    /// ones were applied before.
    ///
    /// - Parameter entries: Not empty, in order and without gaps.
    package init(_ entries: [EntryBatch]) { self.init(entries, applying: []) }

    /// - Parameter failure: Records the command at which the run threw an error.
    init(
        _ entries: [EntryBatch], applying: [LogIndex], failure: FailedCommand? = nil, version: UInt32 = 0,
        clusterVersion: ClusterVersion? = nil
    ) {
        knownVersion = clusterVersion
        applicationVersion = version
        self.failure = failure
        precondition(!entries.isEmpty, "a run of committed entries has at least one")
        self.entries = entries
        self.applying = applying
        through = entries[entries.count - 1].last
    }

    /// The maximum number of commands in the run. Entries that are not commands are counted, too.
    public var maximumCount: Int { entries.reduce(0) { $0 + $1.count } }

    /// The versions that the configurations in the run set, in order.
    package var versionChanges: [VersionChange] {
        entries.flatMap(\.configurations).compactMap { entry in
            (try? ClusterConfiguration(decoding: entry.payload)).map {
                VersionChange(
                    index: entry.id.index, application: $0.policy.applicationVersion, cluster: $0.policy.version)
            }
        }
    }

    /// Says which part of the current command is at work, for the case that it traps; nil for the whole.
    package func notePart(_ subject: (@Sendable () -> TrapSubject)?) { failure?.notePart(subject) }

    /// The same run, for another type that decodes the same bytes.
    package func decoded<Other>(as: Other.Type) -> CommandBatch<Other> {
        CommandBatch<Other>(
            entries, applying: applying, failure: failure, version: applicationVersion, clusterVersion: knownVersion)
    }

    /// Calls `body` with the bytes of each command, in order.
    package func forEachEncodedCommand(_ body: (UnsafeRawBufferPointer) -> Void) {
        var next = 0
        for batch in entries {
            batch.storage.withUnsafeBytes { bytes in
                for position in 0..<batch.count {
                    guard let (_, payload) = batch.command(at: position, applying, &next) else { continue }
                    body(UnsafeRawBufferPointer(rebasing: bytes[payload]))
                }
            }
        }
    }

    /// Calls `body` for each command, in order.
    ///
    /// - Throws: Any error of `body` or of ``ReplicatedCommand/init(decoding:)``.
    @inlinable
    public func forEachCommand(_ body: (Command, LogID) throws -> Void) throws {
        var cursor = CommandCursor(self)
        defer { cursor.end() }
        do {
            while let item = cursor.next() {
                let command = try Command(decoding: item.bytes)
                cursor.noteDecoded()
                try body(command, item.id)
            }
        } catch {
            cursor.noteError()
            throw error
        }
    }
}

/// The versions that are in force from an entry on.
package struct VersionChange {
    package let index: LogIndex
    package let application: UInt32
    package let cluster: ClusterVersion
}

extension EntryBatch {
    /// The id of the command at a position, and its place in `storage`. Nil if the entry is not to be applied.
    ///
    /// - Parameter next: The position in `applying` of the next session command to apply.
    @usableFromInline
    func command(at position: Int, _ applying: [LogIndex], _ next: inout Int) -> (id: LogID, payload: Range<Int>)? {
        let (id, payload) = (id(at: position), payloadRange(at: position))
        if kind(at: position) == .command { return (id, payload) }
        guard next < applying.count, applying[next] == id.index else { return nil }
        next += 1
        let headerSize = storage.withUnsafeBytes {
            EntryKind.sessionCommand.headerSize(of: UnsafeRawBufferPointer(rebasing: $0[payload]))
        }
        return (id, payload.dropFirst(headerSize))
    }
}

/// The command at which a run threw an error, for the message to the operator.
@usableFromInline
final class FailedCommand: @unchecked Sendable {
    // @unchecked: written while a state machine applies a run and read afterwards, both by its Applier.
    private(set) var id: LogID?
    private(set) var isDecoded = false
    var isUnreadable: Bool { id != nil && !isDecoded }

    private let marks: ApplyMarks?
    private let cluster: String
    private var slot: UnsafeMutableRawPointer?
    private let isNamed: Bool
    /// For the signal handler, which must not take the lock of `currentPart`.
    private var hasPart = false
    // The search for hangs reads these two on another thread.
    private let current = Atomic<UInt64>(0)
    private let currentPart = Locked<Part?>(nil)
    private struct Part { let subject: @Sendable () -> TrapSubject }

    /// 0 between commands.
    var currentIndex: LogIndex { LogIndex(current.load(ordering: .relaxed)) }
    var part: TrapSubject? { currentPart.withLock { $0 }?.subject() }

    func notePart(_ subject: (@Sendable () -> TrapSubject)?) {
        currentPart.withLock { $0 = subject.map(Part.init) }
        hasPart = subject != nil
        if isNamed { TrapScope.current?.writeName() }
    }

    /// Marks the current command as trapped, unless its entry does not identify the code that was running. Async-signal-safe.
    func markTrap() -> Bool {
        guard let slot, !hasPart, current.load(ordering: .relaxed) != 0 else { return false }
        ApplyMarks.markTrap(in: slot)
        return true
    }

    init(marks: ApplyMarks? = nil, cluster: String = "", isNamed: Bool = false) {
        self.isNamed = isNamed
        self.marks = marks
        self.cluster = cluster
    }

    /// Returns whether the commands of this run must be marked.
    @usableFromInline
    func beginRun() -> Bool {
        id = nil
        guard let marks, slot == nil else { return isNamed }
        slot = marks.take(for: cluster)
        return slot != nil || isNamed
    }

    /// Not inlined: the optimizer may drop a store that only a trap would leave visible.
    @usableFromInline @inline(never)
    func mark(_ id: LogID) {
        current.store(id.index.rawValue, ordering: .relaxed)
        if let slot { ApplyMarks.note(id, in: slot) }
    }

    @usableFromInline
    func endRun() {
        current.store(0, ordering: .relaxed)
        if let slot = slot.take() { marks?.giveBack(slot) }
    }

    @usableFromInline
    func note(_ id: LogID, isDecoded: Bool) {
        self.id = id
        self.isDecoded = isDecoded
    }
}
