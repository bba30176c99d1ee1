internal import DequeModule

/// Pending calls of commands that are in the log but not yet applied, ordered by index.
struct PendingProposals: Sendable {
    private struct Pending: Sendable {
        var index: LogIndex
        var call: PendingCall
        var bytes: Int
    }
    private var waiting: Deque<Pending> = []
    /// The bytes of these commands.
    private(set) var byteCount = 0
    var isEmpty: Bool { waiting.isEmpty }

    mutating func add(_ call: PendingCall, at index: LogIndex, bytes: Int) {
        waiting.append(Pending(index: index, call: call, bytes: bytes))
        byteCount += bytes
    }

    /// Removes and returns the calls of entries that are about to be applied.
    mutating func take(through index: LogIndex) -> [(index: LogIndex, call: PendingCall)] {
        var taken: [(index: LogIndex, call: PendingCall)] = []
        guard !waiting.isEmpty, waiting[0].index <= index else { return taken }
        taken.reserveCapacity(min(waiting.count, index.distance(above: waiting[0].index) + 1))
        while !waiting.isEmpty, waiting[0].index <= index {
            let first = waiting.removeFirst()
            byteCount -= first.bytes
            taken.append((first.index, first.call))
        }
        return taken
    }

    /// Adds calls of later entries.
    mutating func append(_ more: PendingProposals) {
        waiting.append(contentsOf: more.waiting)
        byteCount += more.byteCount
    }

    /// Removes and returns the calls of the entries after `index`. Earlier commands of a batch still get their outputs.
    mutating func takeAll(after index: LogIndex) -> [PendingCall] {
        var taken: [PendingCall] = []
        while let last = waiting.last, last.index > index {
            waiting.removeLast()
            byteCount -= last.bytes
            taken.append(last.call.part(ofEntry: last.index))
        }
        return taken.reversed()
    }

    mutating func takeAll() -> [PendingCall] {
        defer {
            waiting.removeAll()
            byteCount = 0
        }
        return waiting.map { $0.call.part(ofEntry: $0.index) }
    }
}
