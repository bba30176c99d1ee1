internal import DequeModule

/// Reads that wait until an entry is applied here. They are part of the node's state, because they do not depend on its
/// role.
struct IndexReads: Sendable {
    /// Sorted by index, because each step of the node asks for the reads that are due. `number` counts arrivals.
    private var waiting: Deque<(index: LogIndex, number: UInt64, call: PendingCall)> = []
    private var addedCount: UInt64 = 0
    var isEmpty: Bool { waiting.isEmpty }

    /// Adds a read. Returns false if `limit` reads are waiting already.
    mutating func add(_ call: PendingCall, at index: LogIndex, limit: Int) -> Bool {
        if waiting.count >= limit { waiting.removeAll { $0.call.isSettled } }
        guard waiting.count < limit else { return false }
        var (low, high) = (0, waiting.count)
        while low < high {
            let middle = (low + high) / 2
            if waiting[middle].index <= index { low = middle + 1 } else { high = middle }
        }
        addedCount += 1
        waiting.insert((index, addedCount, call), at: low)
        return true
    }

    /// Removes the reads that wait for `index` or less, and returns them in order of arrival.
    mutating func take(through index: LogIndex) -> [PendingCall] {
        var due: [(number: UInt64, call: PendingCall)] = []
        while let first = waiting.first, first.index <= index {
            due.append((first.number, first.call))
            waiting.removeFirst()
        }
        return due.sorted { $0.number < $1.number }.map(\.call)
    }

    mutating func takeAll() -> [PendingCall] { waiting.last.map { take(through: $0.index) } ?? [] }
}

extension NodeState {
    mutating func awaitIndex(_ index: LogIndex, _ call: PendingCall, _ effects: inout Effects) {
        if index <= lastApplied {
            effects.add(.serveReads([call], at: index))
        } else if !indexReads.add(call, at: index, limit: settings.maximumWaitingCalls) {
            effects.add(.fail([call], tooManyReads()))
        }
    }

    /// Serves the reads whose entry has been applied. Called at the end of each step.
    mutating func serveIndexReads(_ effects: inout Effects) {
        guard !indexReads.isEmpty else { return }
        let due = indexReads.take(through: lastApplied)
        if !due.isEmpty { effects.add(.serveReads(due, at: lastApplied)) }
    }

    func tooManyReads() -> RaftError {
        RaftError(
            .overloaded, "\(settings.maximumWaitingCalls) reads are waiting (maximumWaitingCalls); try again soon")
    }

    func tooStale(_ reason: String) -> RaftError {
        RaftError(
            .tooStale, "node \(me) cannot prove how recent its state is: \(reason)",
            leader: leader == me ? nil : leaderHint, mayBeHandover: mayBeInHandover)
    }
}
