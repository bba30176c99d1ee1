internal import DequeModule
internal import Raft
internal import RaftClient
internal import RaftKeyValueModel
internal import RaftTransport

/// The watches of a ``WatchHub``, and what they wait for. The hub's lock protects it.
struct WatchHubState {
    /// All watches by their number.
    private(set) var watchers: [UInt64: Watcher] = [:]
    /// The number of watches of each user that has any.
    private(set) var userCounts: [String: Int] = [:]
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

    /// How many watches a user may open who may read nothing. They end when they are checked, unless this node had old rules.
    private static let maximumUncheckedCount = 64

    /// Why there is no room for another watch; nil if there is.
    ///
    /// - Parameter rights: those of its user; nil unless permissions apply to it.
    func refusal(of rights: KeyRights?, maximumCount: Int) -> RPCStatus? {
        if let rights, let count = userCounts[rights.user] {
            if rights.readable.ranges.isEmpty, count >= Self.maximumUncheckedCount {
                return RPCStatus(RaftError(reading: AccessDenied(rights.user, "read any key")))
            }
            if let limit = rights.limits[.watches], count >= limit {
                return RPCStatus(
                    userLimit:
                        "this user has reached its limit of \(limit) watches on this node; end some, or ask an administrator to raise it with `raft auth limit`"
                )
            }
        }
        guard isStopped || watchers.count >= maximumCount else { return nil }
        return RPCStatus(
            .resourceExhausted,
            "\(maximumCount) watches are open on this node, which is the limit; end some, use another node, or raise --max-watches"
        )
    }

    mutating func nextNumber() -> UInt64 {
        count += 1
        return count
    }

    /// - Parameter watcher: a watch whose number is higher than all others.
    mutating func add(_ watcher: Watcher) {
        watchers[watcher.number] = watcher
        order.append(watcher.number)
        userCounts[watcher.stream.principal.name, default: 0] += 1
    }

    /// - Returns: false if the watch had already been removed.
    mutating func remove(_ watcher: Watcher) -> Bool {
        guard watchers.removeValue(forKey: watcher.number) != nil else { return false }
        let user = watcher.stream.principal.name
        userCounts[user] = userCounts[user].flatMap { $0 > 1 ? $0 - 1 : nil }
        // Clean up rarely, so that each removal costs constant time on average.
        if order.count > 2 * watchers.count + 16 { order.removeAll { watchers[$0] == nil } }
        return true
    }
}
