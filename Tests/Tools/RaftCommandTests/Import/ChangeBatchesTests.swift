import RaftEtcd
import RaftEtcdClient
import RaftKeyValue
import RaftKeyValueModel
import Testing

@testable import RaftCommand

@Suite("The transactions of an import")
struct ChangeBatchesTests {
    private static func put(_ key: Int, _ value: [UInt8] = [1]) -> ImportChange {
        .put(key: Array("\(key)".utf8), value: value, lease: nil)
    }

    @Test("Changes that were made together stay together")
    func together() {
        var batches = ChangeBatches()
        var full = batches.add((0..<100).map { Self.put($0) })
        #expect(full.isEmpty)
        full = batches.add((100..<150).map { Self.put($0) })
        #expect(full.map(\.count) == [100])
        #expect(batches.take().count == 50)
        #expect(batches.take().isEmpty && batches.dividedCount == 0)
    }

    @Test("Of several changes to one key, a batch has the last")
    func last() {
        var batches = ChangeBatches()
        _ = batches.add([Self.put(1, [1]), Self.put(2)])
        _ = batches.add([.delete(Array("1".utf8))])
        _ = batches.add([Self.put(1, [3])])
        #expect(batches.take() == [Self.put(1, [3]), Self.put(2)])
    }

    @Test("Thousands of changes made together become one transaction, within the limits of a server")
    func large() {
        var batches = ChangeBatches()
        let none = batches.add((0..<4096).map { Self.put($0) })
        #expect(none.isEmpty && batches.dividedCount == 0)
        let transaction = ChangeBatches.transaction(batches.take())
        let inner = transaction.then.map { step in
            if case .transaction(let inner) = step.kind { inner.then.count } else { 0 }
        }
        #expect(inner.reduce(0, +) == 4096)
        // A server subtracts the length of the outer list from its limit for the inner ones.
        #expect(inner.count + (inner.max() ?? 0) <= 128)
    }

    @Test("More than that is divided, in order, and counted")
    func divided() {
        var batches = ChangeBatches()
        var full = batches.add((0..<5000).map { Self.put($0) })
        #expect(full.map(\.count) == [4096] && batches.take().count == 904 && batches.dividedCount == 1)
        let value = [UInt8](repeating: 0, count: 1_500_000)
        full = batches.add((0..<3).map { Self.put($0, value) })
        #expect(full.map(\.count) == [2] && batches.take().count == 1 && batches.dividedCount == 2)
    }

    @Test("A key or value above the cluster's limits is found, with its size")
    func limits() {
        var limits = ImportLimits()
        #expect(limits.problem(EtcdKeyValue(key: [UInt8](repeating: 1, count: 8192))) == nil)
        #expect(limits.problem(EtcdKeyValue(key: [UInt8](repeating: 1, count: 8193)))?.contains("8193") == true)
        let entry = EtcdKeyValue(key: [1], value: [UInt8](repeating: 0, count: 1_572_865))
        #expect(limits.problem(entry)?.contains("1572865") == true)
        limits.maximumValueBytes = 2 << 20
        #expect(limits.problem(entry) == nil)
    }
}

@Suite("The events of etcd's watches")
struct RevisionEventsTests {
    private static func update(_ revisions: [Int64], isFragment: Bool = false) -> EtcdWatchUpdate {
        var update = EtcdWatchUpdate()
        update.events = revisions.map { EtcdEvent(EtcdKeyValue(key: [1], modRevision: $0)) }
        update.isFragment = isFragment
        return update
    }

    @Test("Events are grouped by revision, also across the fragments of a response")
    func grouped() {
        var events = RevisionEvents()
        func add(_ revisions: [Int64], isFragment: Bool = false) -> [[Int64]] {
            events.add(Self.update(revisions, isFragment: isFragment)).map { [$0.number, Int64($0.events.count)] }
        }
        #expect(add([4, 4, 5]) == [[4, 2], [5, 1]])
        #expect(add([6, 7, 7], isFragment: true) == [[6, 1]])
        #expect(add([7], isFragment: true) == [])
        #expect(add([7, 8]) == [[7, 4], [8, 1]])
        #expect(add([]) == [])
    }
}

@Suite("The leases of an import")
struct LeaseMirrorTests {
    @Test("A lease is kept alive here only if it was kept alive at etcd")
    func renewal() {
        var leases = LeaseMirror()
        leases.add(7, time: .seconds(60), renewed: .seconds(100), now: .seconds(100))
        #expect(leases.due(now: .seconds(119)) == [])
        #expect(leases.due(now: .seconds(120)) == [7])
        #expect(leases.due(now: .seconds(121)) == [], "it was just looked at")
        // Nobody keeps it alive: half of its time was left when it was copied.
        var isWanted = leases.note(7, left: .seconds(10), now: .seconds(120))
        #expect(!isWanted)
        // Kept alive two seconds ago.
        isWanted = leases.note(7, left: .seconds(58), now: .seconds(120))
        #expect(isWanted)
        leases.renewed(7, at: .seconds(120))
        isWanted = leases.note(7, left: .seconds(38), now: .seconds(140))
        #expect(!isWanted, "it lasts until 180 seconds here")
    }

    @Test("A lease that has ended at etcd is left to itself")
    func ended() {
        var leases = LeaseMirror()
        leases.add(7, time: .seconds(60), renewed: nil, now: .seconds(100))
        #expect(leases.due(now: .seconds(100)) == [7], "an earlier import may have granted it long ago")
        let isWanted = leases.note(7, left: nil, now: .seconds(100))
        #expect(!isWanted && !leases.contains(7))
    }
}
