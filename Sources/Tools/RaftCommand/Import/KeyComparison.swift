internal import RaftEtcd
internal import RaftKeyValueModel

/// Compares the keys of etcd with those of the cluster, and finds what to change. Both sides are read page by page, in
/// the order of the keys.
///
/// A copy that was interrupted continues like this: what is the same on both sides is not written again, and what etcd
/// has deleted meanwhile is deleted here.
struct KeyComparison {
    /// What was read of one side, and is not compared yet.
    private struct Side<Entry> {
        var entries: ArraySlice<Entry> = []
        /// The first key that was not read; nil if all were.
        var next: [UInt8]?

        func hasRead(_ key: [UInt8]) -> Bool { next.map { key.lexicographicallyPrecedes($0) } ?? true }
    }
    private var source: Side<EtcdKeyValue>
    private var target: Side<KeyValue>

    init(_ range: KeyRange) {
        source = Side(next: range.from)
        target = Side(next: range.from)
    }

    /// The key from which the next page of etcd is needed; nil if none is needed now.
    var sourceStart: [UInt8]? { source.entries.isEmpty ? source.next : nil }
    /// The same for the cluster.
    var targetStart: [UInt8]? { target.entries.isEmpty ? target.next : nil }

    var isComplete: Bool {
        source.entries.isEmpty && source.next == nil && target.entries.isEmpty && target.next == nil
    }

    /// Adds a page of etcd.
    ///
    /// - Parameters:
    ///   - next: the first key after the page; nil for the last page.
    mutating func add(source entries: [EtcdKeyValue], next: [UInt8]?) {
        source = Side(entries: entries[...], next: next)
    }
    /// Adds a page of the cluster.
    mutating func add(target entries: [KeyValue], next: [UInt8]?) { target = Side(entries: entries[...], next: next) }

    /// Returns the changes for all keys that both sides have reached.
    mutating func changes() -> [ImportChange] {
        var changes: [ImportChange] = []
        while true {
            switch (source.entries.first, target.entries.first) {
            case (let new?, let old?) where new.key == old.key:
                let change = ImportChange(putting: new)
                if new.value != old.value || change.lease != old.lease { changes.append(change) }
                source.entries.removeFirst()
                target.entries.removeFirst()
            case (let new?, let old)
            where old.map { new.key.lexicographicallyPrecedes($0.key) } ?? target.hasRead(new.key):
                changes.append(ImportChange(putting: new))
                source.entries.removeFirst()
            case (let new, let old?) where new != nil || source.hasRead(old.key):
                changes.append(.delete(old.key))
                target.entries.removeFirst()
            default: return changes
            }
        }
    }
}

/// How many keys to request of etcd at once, so that a response has about ``wantedBytes``.
struct PageSize {
    static let wantedBytes = 2 << 20
    static let maximumCount = 10_000
    private(set) var count = 100

    /// Adapts the size to a page that was read.
    mutating func note(count read: Int, bytes: Int) {
        guard read > 0 else { return }
        let fitting = Self.wantedBytes / max(1, bytes / read)
        count = min(max(fitting, 1), count * 4, Self.maximumCount)
    }

    /// Notes that a page was too large to be received.
    ///
    /// - Returns: false if a smaller one is impossible.
    mutating func shrink() -> Bool {
        defer { count = 1 }
        return count > 1
    }
}
