internal import DequeModule

/// The watches of a ``WatchHub``, and what they wait for. The hub's lock protects it.
struct WatchHubState {
    /// All watches by their number.
    private(set) var watchers: [UInt64: Watcher] = [:]
    /// The numbers of all watches in ascending order, and of some that have ended.
    private var order: [UInt64] = []
    /// The lagging watches that wait for their turn to read, and the number of reads in progress.
    var lagging = Deque<Watcher>()
    var readCount = 0
    /// The last pages that were sent. Watches that lag together get the same ones, and share them.
    var recentPages = Deque<[UInt8]>()
    /// The watches that wait to be told their position. One read serves all of them.
    var reporting: [Watcher] = []
    /// All revisions up to this one are applied, and were sent to the live watches.
    var through: UInt64 = 0
    var leaderlessTicks = 0
    /// Whether this node could not ask the leader in the last check. Only a node without a vote asks.
    var isCutOff = false
    var isStopped = false
    /// The number of watches so far, including ended ones.
    private var count: UInt64 = 0
    /// All watches in order of arrival. `order` avoids sorting, since the state is locked meanwhile.
    var all: [Watcher] { order.compactMap { watchers[$0] } }

    func contains(_ watcher: Watcher) -> Bool { watchers[watcher.number] != nil }

    mutating func nextNumber() -> UInt64 {
        count += 1
        return count
    }

    /// - Parameter watcher: a watch whose number is higher than all others.
    mutating func add(_ watcher: Watcher) {
        watchers[watcher.number] = watcher
        order.append(watcher.number)
    }

    /// - Returns: false if the watch had already been removed.
    mutating func remove(_ watcher: Watcher) -> Bool {
        guard watchers.removeValue(forKey: watcher.number) != nil else { return false }
        // Clean up rarely, so that each removal costs constant time on average.
        if order.count > 2 * watchers.count + 16 { order.removeAll { watchers[$0] == nil } }
        return true
    }
}
