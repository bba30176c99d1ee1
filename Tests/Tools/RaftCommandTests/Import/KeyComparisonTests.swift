import RaftEtcd
import RaftKeyValueModel
import Testing

@testable import RaftCommand

@Suite("Comparing the keys of etcd with those of the cluster")
struct KeyComparisonTests {
    private static func key(_ number: Int) -> [UInt8] { Array("k\(100 + number)".utf8) }

    /// Compares two sets of keys, read in pages of the given sizes.
    private static func changes(
        _ source: [Int: UInt8], _ target: [Int: UInt8], pages: (source: Int, target: Int)
    ) -> [ImportChange] {
        func page(_ all: [Int: UInt8], from start: [UInt8], _ count: Int) -> (keys: [Int], next: [UInt8]?) {
            let rest = all.keys.sorted().filter { !key($0).lexicographicallyPrecedes(start) }
            let keys = Array(rest.prefix(count))
            return (keys, rest.count > count ? keys.last.map { key($0) + [0] } : nil)
        }
        var comparison = KeyComparison(KeyRange())
        var changes: [ImportChange] = []
        while !comparison.isComplete {
            if let start = comparison.sourceStart {
                let (keys, next) = page(source, from: start, pages.source)
                comparison.add(source: keys.map { EtcdKeyValue(key: key($0), value: [source[$0]!]) }, next: next)
            }
            if let start = comparison.targetStart {
                let (keys, next) = page(target, from: start, pages.target)
                comparison.add(
                    target: keys.map { KeyValue(key: key($0), value: [target[$0]!], revision: 1) }, next: next)
            }
            changes += comparison.changes()
        }
        return changes
    }

    @Test(
        "Only differences are written, and what etcd does not have is removed, however the pages lie",
        arguments: [(1, 1), (1, 3), (2, 1), (3, 2), (100, 100), (100, 1), (1, 100)])
    func differences(_ source: Int, _ target: Int) {
        let changes = Self.changes(
            [1: 1, 2: 2, 4: 4, 5: 5, 9: 9], [0: 0, 2: 2, 3: 3, 4: 44, 7: 7, 8: 8, 10: 1],
            pages: (source, target))
        #expect(
            changes == [
                .delete(Self.key(0)), .put(key: Self.key(1), value: [1], lease: nil), .delete(Self.key(3)),
                .put(key: Self.key(4), value: [4], lease: nil), .put(key: Self.key(5), value: [5], lease: nil),
                .delete(Self.key(7)), .delete(Self.key(8)), .put(key: Self.key(9), value: [9], lease: nil),
                .delete(Self.key(10)),
            ])
    }

    @Test("An empty side ends the comparison as well", arguments: [1, 2, 100])
    func empty(_ size: Int) {
        #expect(Self.changes([:], [:], pages: (size, size)).isEmpty)
        #expect(Self.changes([1: 1, 2: 2, 3: 3], [:], pages: (size, size)).count == 3)
        #expect(Self.changes([:], [1: 1, 2: 2, 3: 3], pages: (size, size)).count == 3)
    }

    @Test("A key with the same value but another lease is written again")
    func leases() {
        var comparison = KeyComparison(KeyRange())
        comparison.add(source: [EtcdKeyValue(key: [1], value: [2], lease: -7)], next: nil)
        comparison.add(target: [KeyValue(key: [1], value: [2], revision: 1)], next: nil)
        #expect(comparison.changes() == [.put(key: [1], value: [2], lease: UInt64(bitPattern: -7))])
    }

    @Test("The size of a page follows that of the values, and is one key after a response that was too large")
    func pages() {
        var size = PageSize()
        size.note(count: 100, bytes: 100 * 100)
        #expect(size.count == 400)
        size.note(count: 400, bytes: 400 << 20)
        #expect(size.count == 2)
        let canShrink = size.shrink()
        #expect(canShrink && size.count == 1)
        let canShrinkAgain = size.shrink()
        #expect(!canShrinkAgain)
    }
}
