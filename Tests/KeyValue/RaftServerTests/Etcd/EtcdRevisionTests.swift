import RaftClient
import RaftEtcd
import RaftKeyValue
import RaftTransport
import TestSupport
import Testing

@testable import Raft
@testable import RaftServer

@Suite("Revisions and large answers for clients of etcd", .live, .timeLimit(.minutes(20)))
struct EtcdRevisionTests {
    @Test("Every answer of a follower has the revision of the last change, and its own reads see its writes")
    func lastChange() async throws {
        let labs = try await EtcdLab.pair()
        let follower = labs[1]
        for number in 1...30 as ClosedRange<UInt8> {
            let created = try await labs[0].put([number]).revision
            let absent = EtcdComparison(.single([number]), .createRevision(0))
            let creation = EtcdTransaction([absent], success: [.put(EtcdPutRequest(key: [number], value: []))])
            #expect(try await follower.transact(creation).revision == created)
            #expect(try await follower.delete(.single([200])).revision == created)
            let (empty, lease) = (try await follower.grant(seconds: 60).id, try await follower.grant(seconds: 60).id)
            #expect(
                try await follower.answer { follower.store.revokeLease(empty, for: follower.caller, answer: $0) }
                    == created)
            #expect(try await follower.range().revision == created && follower.store.header.revision == created)

            let changed = try await follower.put([number], [2]) { $0.lease = number % 2 == 0 ? lease : 0 }.revision
            #expect(
                try await follower.range(.single([number])) { $0.isSerializable = true }.entries.first?.modRevision
                    == changed)
            let revoked = try await follower.answer {
                follower.store.revokeLease(lease, for: follower.caller, answer: $0)
            }
            #expect(try await follower.range(.single([number])) { $0.revision = revoked }.count == Int64(number % 2))
        }
        for lab in labs { await lab.stop() }
    }

    @Test("The progress of a watch is the revision of the last change, also after entries without one")
    func progress() async throws {
        let lab = try await EtcdLab()
        let changed = try await lab.put([1]).revision
        _ = try await lab.grant(seconds: 60)
        let (watch, seen) = lab.watch(EtcdWatchRequest(.single([2]), startRevision: changed + 1000))
        watch.requestProgress()
        try await seen.wait { seen.completeRevision > 0 }
        #expect(seen.begin == changed && seen.completeRevision == changed)
        await lab.stop()
    }

    @Test("A watch begins and stays at a node without a leader")
    func withoutLeader() async throws {
        let network = LocalNetwork()
        let first = try await EtcdLab(id: 1, of: [1, 2], on: network)
        // Like a node that has caught up before it lost its leader.
        first.node.gate.set(.floor(0))
        let seen = first.watch(EtcdWatchRequest(.single([1]))).seen
        try await seen.wait { seen.begin != nil }
        for _ in 0...WatchHub.maximumLeaderlessTicks { first.front.check() }
        let second = try await EtcdLab(id: 2, of: [1, 2], on: network)
        _ = try await first.node.untilLeader(within: .seconds(60))
        _ = try await first.put([1])
        try await seen.wait { !seen.events.isEmpty || seen.end != nil }
        #expect(seen.end == nil)
        for lab in [first, second] { await lab.stop() }
    }

    @Test("A leader counts as lost after two election timeouts, and after two seconds at the earliest")
    func absence() {
        for (timeout, seconds) in [(Duration.milliseconds(400), 2), (.seconds(3), 6)] {
            var absence = LeaderAbsence()
            let isLong = (0...8).map { second in
                absence.note(hasLeader: second == 0 || second == 8, electionTimeout: timeout, at: .seconds(second))
                return absence.isLong
            }
            #expect(isLong == (0...8).map { $0 > seconds && $0 < 8 })
        }
    }

    @Test("Leases are compared with their sign")
    func signedLeases() async throws {
        let lab = try await EtcdLab()
        _ = try await lab.grant(seconds: 60, id: -9)
        _ = try await lab.put([1]) { $0.lease = -9 }
        for operations in [[], [EtcdOperation.put(EtcdPutRequest(key: [3], value: []))]] {
            for (key, isGreater) in [([1], false), ([2], true)] as [([UInt8], Bool)] {
                var comparison = EtcdComparison(.single(key), .lease(-7))
                comparison.relation = .greater
                #expect(
                    try await lab.transact(EtcdTransaction([comparison], success: operations)).succeeded == isGreater)
            }
        }
        await lab.stop()
    }

    @Test("A range above the usual size comes whole; above the limit, a page is shorter and other requests fail")
    func largeRange() async throws {
        let lab = try await EtcdLab()
        let value = [UInt8](repeating: 1, count: 1 << 20)
        for number in 1...40 as ClosedRange<UInt8> { _ = try await lab.node.propose(.put(key: [number], value: value)) }
        let large = EtcdStore(
            node: lab.node, lab.front, cluster: "c", maximumValueBytes: 100, maximumAnswerBytes: 64 << 20,
            on: lab.store.eventLoop
        ) { _, _, _, _, _ in }
        var caller = lab.caller
        let connection = AcceptedConnection(caller.principal)
        defer { withExtendedLifetime(connection) {} }
        caller.answerMemory = connection.memory.answers
        func mebibytes(_ store: EtcdStore, _ change: (inout EtcdRangeRequest) -> Void) async throws -> Int {
            var request = EtcdRangeRequest(.from([0]))
            change(&request)
            return try await lab.answer { [request, caller] in store.encodedRange(request, for: caller, answer: $0) }
                .count >> 20
        }
        #expect(try await mebibytes(large) { _ in } == 40)
        #expect(try await mebibytes(large) { $0.limit = 10_000 } == 40)
        #expect(try await mebibytes(large) { $0.order = .descending } == 40)
        #expect(try await mebibytes(lab.store) { $0.limit = 10_000 } == 31)
        let error = await #expect(throws: RPCStatus.self) { try await mebibytes(lab.store) { _ in } }
        #expect(error?.message.contains("--max-memory") == true)
        await lab.stop()
    }
}
