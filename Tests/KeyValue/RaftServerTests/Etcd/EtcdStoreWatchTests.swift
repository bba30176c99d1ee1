import Raft
import RaftEtcd
import RaftKeyValue
import RaftKeyValueModel
import TestSupport
import Testing

@testable import RaftServer

@Suite("Watches of etcd's clients", .live, .timeLimit(.minutes(20)))
struct EtcdStoreWatchTests {
    @Test("A watch reports each change and, when asked, its progress; one from before the history says where it begins")
    func progress() async throws {
        let lab = try await EtcdLab()
        let (watch, seen) = lab.watch(EtcdWatchRequest(.single([1])))
        try await seen.wait { seen.begin != nil }
        let change = try await lab.put([1]).revision
        let other = try await lab.put([2]).revision
        try await seen.wait { !seen.events.isEmpty }
        #expect(seen.events.map(\.entry.modRevision) == [change])
        watch.requestProgress()
        try await seen.wait { seen.completeRevision >= other }

        _ = try await lab.compact(other)
        let (_, late) = lab.watch(EtcdWatchRequest(.single([1]), startRevision: change))
        try await late.wait { late.end != nil }
        #expect(late.end == .compacted(first: other))
        watch.cancel()
        await lab.stop()
    }

    @Test("Without a leader, a watch stays open, and the node notices the loss for those that require one")
    func leaderless() async throws {
        let labs = try await EtcdLab.pair()
        let lab = labs[0]
        await labs[1].stop()
        try await eventually("node 1 steps down") { !lab.store.hasLeader && lab.node.gate.isOpen }
        let (_, seen) = lab.watch(EtcdWatchRequest(.single([1])))
        for _ in 1...1000 where !lab.store.hasLostLeader {
            lab.front.checkHistory()
            try await Task.sleep(for: .milliseconds(20))
        }
        // More ticks than end a watch of our own protocol.
        for _ in 1...100 { lab.front.check() }
        _ = try await lab.node.read(.local) { _ in }
        #expect(lab.store.hasLostLeader && seen.end == nil)
        await lab.stop()
    }

    @Test("Events of the past and the present have the previous contents of their key, and can be limited to one kind")
    func options() async throws {
        let lab = try await EtcdLab()
        func change() async throws -> Int64 {
            let first = try await lab.put([1], [5]).revision
            _ = try await lab.put([1], [6])
            _ = try await lab.delete(.single([1]))
            return first
        }
        let start = try await change()
        var request = EtcdWatchRequest(.single([1]), startRevision: start, wantsPrevious: true)
        let (all, seen) = lab.watch(request)
        request.skipsPuts = true
        let (deletions, deleted) = lab.watch(request)
        request.skipsPuts = false
        request.skipsDeletions = true
        request.wantsPrevious = false
        let (puts, set) = lab.watch(request)
        try await seen.wait { seen.events.count == 3 }
        _ = try await change()
        try await seen.wait { seen.events.count == 6 && deleted.events.count == 2 && set.events.count == 4 }
        #expect(seen.events.map(\.previous?.value) == [nil, [5], [6], nil, [5], [6]])
        #expect(deleted.events.allSatisfy { $0.isDeletion && $0.previous?.value == [6] })
        #expect(set.events.allSatisfy { !$0.isDeletion && $0.previous == nil })
        for watch in [all, deletions, puts] { watch.cancel() }
        await lab.stop()
    }

    @Test("Watches that get the same change share its bytes, whatever their ranges")
    func shared() async throws {
        let lab = try await EtcdLab()
        let watches = (2...20).map { lab.watch(EtcdWatchRequest(.range([1], upTo: [$0]))) }
        for (_, seen) in watches { try await seen.wait { seen.begin != nil } }
        _ = try await lab.put([1], [UInt8](repeating: 1, count: 100))
        for (_, seen) in watches { try await seen.wait { !seen.events.isEmpty } }
        #expect(Set(watches.map { $0.seen.events[0].entry.value.withUnsafeBytes(\.baseAddress) }).count == 1)
        await lab.stop()
    }

    @Test("A watch whose reader has no room gets nothing, and later everything from the history")
    func paused() async throws {
        let lab = try await EtcdLab()
        let (watch, seen) = lab.watch(EtcdWatchRequest(.single([1])))
        let (_, other) = lab.watch(EtcdWatchRequest(.single([1])))
        try await seen.wait { seen.begin != nil && other.begin != nil }
        seen.isFull.withLock { $0 = true }
        for value in UInt8(1)...3 { _ = try await lab.put([1], [value]) }
        try await other.wait { other.events.count == 3 }
        #expect(seen.events.isEmpty)
        seen.isFull.withLock { $0 = false }
        watch.requestProgress()
        try await seen.wait { seen.events.count == 3 }
        #expect(seen.events == other.events)
        await lab.stop()
    }

    @Test("A deletion of more than 64 MiB succeeds, and reaches watches with and without the previous contents")
    func largeDeletion() async throws {
        let lab = try await EtcdLab()
        let value = [UInt8](repeating: 1, count: 1 << 20)
        for key in UInt8(1)...66 { _ = try await lab.node.propose(.put(key: [key], value: value)) }
        let (_, keys) = lab.watch(EtcdWatchRequest(.from([1])))
        let (_, last) = lab.watch(EtcdWatchRequest(.single([66]), wantsPrevious: true))
        try await keys.wait { keys.begin != nil && last.begin != nil }
        #expect(try await lab.delete(.from([1])).count == 66)
        try await keys.wait { keys.events.count == 66 && last.events.count == 1 }
        #expect(last.events.first?.previous?.value.count == value.count)
        await lab.stop()
    }

    @Test("The keys of expired leases are deleted, also if the leases are more than one page")
    func manyLeases() async throws {
        let lab = try await EtcdLab()
        let last = UInt64(LeaseExpirer.pageCount + 1)
        let grants = (1...last).map {
            NestedTransaction.Step.grant(lease: $0, milliseconds: $0 == last ? 1000 : 3_600_000)
        }
        let transaction = NestedTransaction(then: grants + [.put([1], [1], lease: last)])
        _ = try await lab.node.propose(.transaction(KeyValueTransaction(transaction)))
        let (_, seen) = lab.watch(EtcdWatchRequest(.single([1]), startRevision: 1))
        try await seen.wait {
            lab.front.checkLeases()
            return seen.events.last?.isDeletion == true
        }
        await lab.stop()
    }
}
