internal import DequeModule
internal import Raft
internal import RaftKeyValueModel

/// Remembers the keys of some ranges in the order of their creation.
///
/// Everybody who waits for a lock or an election asks for the key that was created before their own. A scan for each of
/// them would take quadratic time. A remembered order is brought up to date from the history instead.
final class CreationOrders: Sendable {
    /// Queries with a higher limit scan their range.
    private static let maximumLimit: UInt32 = 16
    /// The limits for all orders together. The one that was not used for the longest time is dropped.
    private static let maximumBytes = 16 << 20
    private static let maximumCount = 64

    private struct Key: Comparable {
        let created: UInt64
        let name: [UInt8]

        var byteCount: Int { name.count + 128 }

        static func < (a: Key, b: Key) -> Bool {
            a.created != b.created ? a.created < b.created : a.name.lexicographicallyPrecedes(b.name)
        }
    }

    private struct Order {
        let range: KeyRange
        private var revision: UInt64
        private(set) var keys: Deque<Key> = []
        private var created: [[UInt8]: UInt64] = [:]
        private(set) var byteCount = 0

        /// Scans a range. Fails if it is too large to remember.
        init?(_ range: KeyRange, _ state: StateReader) throws {
            self.range = range
            revision = state.current
            var found: [Key] = []
            var byteCount = 0
            try state.values.forEach(in: range) { name, stored in
                let key = Key(created: stored.created, name: Array(name))
                found.append(key)
                byteCount += key.byteCount
                return byteCount <= CreationOrders.maximumBytes
            }
            guard byteCount <= CreationOrders.maximumBytes else { return nil }
            self.byteCount = byteCount
            keys = Deque(found.sorted())
            created = Dictionary(found.map { ($0.name, $0.created) }) { $1 }
        }

        /// - Returns: false if the history is gone, or a new scan costs less.
        mutating func catchUp(with state: StateReader) throws -> Bool {
            guard (state.compacted...state.current).contains(revision), state.current - revision <= keys.count else {
                return false
            }
            var position = ChangePosition(revision: revision)
            let end = ChangePosition(revision: state.current)
            while position < end {
                let page = try state.history.page(after: position, in: range, maximumBytes: 1 << 20, end: end)
                try state.budget?.charge(ReadBudget.visitBytes * page.changes.count)
                for change in page.changes { set(change.key, created: change.entry?.created) }
                guard byteCount <= CreationOrders.maximumBytes else { return false }
                position = page.position
            }
            revision = state.current
            return true
        }

        /// - Parameter new: nil for a deleted key.
        private mutating func set(_ name: [UInt8], created new: UInt64?) {
            let old = created[name]
            guard old != new else { return }
            created[name] = new
            if let key = old.map({ Key(created: $0, name: name) }) {
                keys.remove(at: place { $0 >= key })
                byteCount -= key.byteCount
            }
            if let key = new.map({ Key(created: $0, name: name) }) {
                keys.insert(key, at: place { $0 >= key })
                byteCount += key.byteCount
            }
        }

        /// The place of the first key that fulfils a condition which all later ones fulfil, too.
        func place(_ isReached: (Key) -> Bool) -> Int { keys.partitionPoint(where: isReached) }
    }

    private let orders = Locked<[Order]>([])

    /// Returns the sorted keys among which the result of a query is, with one more if there is any; and the number of
    /// keys in the whole range. Nil if the query must scan its range.
    func candidates(for query: KeyQuery, in state: StateReader) throws -> (keys: [[UInt8]], count: Int)? {
        guard query.order.property == .created, let limit = query.limit, limit <= Self.maximumLimit,
            query.revisions == nil, query.revision ?? state.current == state.current
        else { return nil }
        var known = orders.withLock { orders in
            orders.firstIndex { $0.range == query.range }.map { orders.remove(at: $0) }
        }
        if try known?.catchUp(with: state) != true { known = try Order(query.range, state) }
        guard let order = known else { return nil }
        remember(order)

        let bounds = query.created ?? 0 ... .max
        var places = order.place { $0.created >= bounds.lowerBound }..<order.place { $0.created > bounds.upperBound }
        if query.order.isDescending, let oldest = places.suffix(Int(limit) + 1).first {
            // Keys of one revision are ordered by name, so any of them may come first.
            places = order.place { $0.created >= order.keys[oldest].created }..<places.upperBound
        } else {
            places = places.prefix(Int(limit) + 1)
        }
        return (places.map { order.keys[$0].name }.sorted { $0.lexicographicallyPrecedes($1) }, order.keys.count)
    }

    private func remember(_ order: Order) {
        orders.withLock { orders in
            orders.append(order)
            while orders.count > Self.maximumCount || orders.reduce(0, { $0 + $1.byteCount }) > Self.maximumBytes {
                orders.removeFirst()
            }
        }
    }
}
