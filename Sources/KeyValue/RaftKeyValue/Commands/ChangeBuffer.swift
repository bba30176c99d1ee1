internal import Raft
internal import RaftKeyValueModel

/// Collects what a batch of commands adds to the history: its changes, and the states that they replace.
final class ChangeBuffer {
    // Exclusivity is unchecked: the buffer belongs to the state machine, which one thread uses at a time.
    /// The changes, as encoded by ``RaftKeyValueModel/KeyChange``.
    @exclusivity(unchecked) private(set) var changes = RowBuffer()
    /// The replaced states, as encoded by ``RaftKeyValueModel/PreviousEntry``, at the positions of the changes.
    @exclusivity(unchecked) private(set) var previous = RowBuffer()
    /// The records of current keys that are no change: restored or moved ones.
    var moved = RowBuffer()
    /// The number of replaced states that were written to the history early, and are no longer in ``previous``.
    private(set) var spilledPreviousCount = 0
    /// Whether some changes were written early, too.
    private(set) var hasSpilledChanges = false

    /// A lease that was granted or renewed, or has ended.
    typealias LeaseEvent = (id: UInt64, isEnd: Bool, entry: LogID)
    var leases: [LeaseEvent] = []
    var checkpoints: [LeaseCheckpoint] = []

    /// The most that is kept in memory. Changes get more, because without them every watch must read the history.
    static let maximumPreviousBytes = 8 << 20
    static let maximumChangeBytes = 32 << 20

    /// A point to which the buffer can be truncated.
    struct Mark {
        fileprivate let changes, previous: RowBuffer.Mark
    }

    subscript(kind: RecordFiles.Kind) -> RowBuffer {
        switch kind {
        case .changes: changes
        case .previous: previous
        case .moved: moved
        }
    }

    func noteWritten(_ kind: RecordFiles.Kind) {
        switch kind {
        case .changes: changes.writtenCount = changes.bytes.count
        case .previous: previous.writtenCount = previous.bytes.count
        case .moved: moved.writtenCount = moved.bytes.count
        }
    }

    var mark: Mark { Mark(changes: changes.mark, previous: previous.mark) }

    /// Removes everything that was added after `mark`.
    func cut(to mark: Mark) {
        changes.cut(to: mark.changes)
        previous.cut(to: mark.previous)
    }

    func removeAll() {
        changes.removeAll()
        previous.removeAll()
        if moved.count > 0 { moved.removeAll() }
        spilledPreviousCount = 0
        hasSpilledChanges = false
        if !leases.isEmpty { leases = [] }
        if !checkpoints.isEmpty { checkpoints = [] }
    }

    /// Moves what exceeds the limits to the history, so that a change of any size needs little memory.
    ///
    /// - Returns: whether something was moved. Earlier marks are invalid then.
    func spill(to writer: StateWriter) throws -> Bool {
        let hasManyChanges = changes.bytes.count > Self.maximumChangeBytes
        guard hasManyChanges || previous.bytes.count > Self.maximumPreviousBytes else { return false }
        try writer.appendRows(.previous)
        spilledPreviousCount += previous.count
        previous.removeAll()
        guard hasManyChanges else { return true }
        try writer.appendRows(.changes)
        hasSpilledChanges = true
        changes.removeAll()
        return true
    }

    /// What watches must hear after the batch; nil if nothing has changed.
    func event(through: UInt64) -> StateEvent? {
        if hasSpilledChanges { return .replaced(through: through) }
        guard changes.count > 0 else { return nil }
        return spilledPreviousCount > 0
            ? .appliedWithoutPrevious(changes.bytes, through: through)
            : .applied(changes.bytes, previous: previous.bytes, through: through)
    }

    /// Adds a change of a key.
    ///
    /// - Parameter set: the new state of the key, with lease 0 for none; nil if it was deleted.
    /// - Returns: its place in ``changes``.
    @discardableResult
    func append(
        _ position: ChangePosition, _ key: [UInt8],
        _ set: (value: [UInt8], created: UInt64, version: UInt64, lease: UInt64)?
    ) -> Range<Int> {
        changes.append(position) { KeyChange.encode(position, key, set, into: &$0) }
    }

    /// The same for a key that is set.
    func append(_ position: ChangePosition, _ key: Bytes, set stored: StoredValue) -> Range<Int> {
        changes.append(position) {
            KeyChange.encode(position, key, (stored.value, stored.created, stored.version, stored.lease), into: &$0)
        }
    }

    /// Adds a decoded change.
    func append(_ change: KeyChange) {
        let set = change.entry.map { (value: $0.value, created: $0.created, version: $0.version, lease: $0.lease ?? 0) }
        append(change.position, change.key, set)
    }

    /// Adds the state that the change at `position` replaces.
    func append(_ position: ChangePosition, _ key: Bytes, replaced stored: StoredValue) {
        let head = stored.head
        previous.append(position) { bytes in
            PreviousEntry.encode(
                position, key, (head.revision, head.created, head.version, head.lease), stored.value, into: &bytes)
        }
    }
}
