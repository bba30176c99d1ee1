internal import DequeModule

/// Identifies a write that was passed to the log writer. Ids increase and never repeat within a process.
struct WriteID: Hashable, Comparable, Sendable {
    let rawValue: UInt64
    static func < (a: WriteID, b: WriteID) -> Bool { a.rawValue < b.rawValue }
}

/// The writes that are not known to be durable yet, and what each of them makes durable.
///
/// The disk confirms writes in order, and by write id, never by index alone. An index can be written, truncated and
/// written again, and a confirmation of the first write says nothing about the second.
struct OutstandingWrites: Sendable {
    struct Write: Sendable {
        let id: WriteID
        let since: Instant
        /// The last entry of the log once this write, and so every earlier one, is durable.
        var last: LogIndex
        /// The term and vote once this write is durable.
        let hardState: HardState
    }
    private var writes: Deque<Write> = []
    private var nextID: UInt64 = 1

    var isEmpty: Bool { writes.isEmpty }
    /// When the oldest outstanding write was started.
    var oldestSince: Instant? { writes.first?.since }

    mutating func begin(last: LogIndex, hardState: HardState, now: Instant) -> WriteID {
        let id = WriteID(rawValue: nextID)
        nextID += 1
        writes.append(Write(id: id, since: now, last: last, hardState: hardState))
        return id
    }

    /// Records that every write through `id` is durable. Returns the last of them, or nil if none of them was
    /// outstanding.
    mutating func finish(through id: WriteID) -> Write? {
        var finished: Write?
        while let write = writes.first, write.id <= id {
            finished = writes.removeFirst()
        }
        return finished
    }

    /// Records a truncation of the log. No outstanding write can make an entry after `through` durable any more.
    mutating func truncate(through: LogIndex) {
        for position in writes.indices where writes[position].last > through { writes[position].last = through }
    }
}
