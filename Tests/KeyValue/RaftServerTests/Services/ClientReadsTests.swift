import Dispatch
import NIOCore
import NIOPosix
import Raft
import RaftEtcd
import RaftTransport
import TestSupport
import Testing

@testable import RaftServer

@Suite("Long reads of clients", .live, .timeLimit(.minutes(20)))
struct ClientReadsTests {
    private func fill(_ lab: EtcdLab) async throws {
        for first: UInt8 in 1...4 {
            let puts = (0..<100).map { EtcdOperation.put(EtcdPutRequest(key: [first, $0], value: [$0])) }
            _ = try await lab.transact(EtcdTransaction(success: puts))
        }
    }

    @Test("Writes and short reads go on while long reads wait, which end at their deadline or with one revision")
    func besideWrites() async throws {
        let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        let lab = try await EtcdLab(longReads: LargeWork(on: group.next()))
        try await fill(lab)
        let gate = DispatchSemaphore(value: 0)
        group.next().execute { gate.wait() }
        let results = Locked<[Result<EtcdRangeResponse, RPCStatus>]>([])
        var request = EtcdRangeRequest(.from([0]))
        request.isSerializable = true
        for timeout in [nil, Duration.seconds(5)] {
            lab.store.range(request, for: EtcdCaller(lab.caller.principal, timeout: timeout)) { result in
                results.withLock { $0.append(result) }
            }
        }
        let before = try await lab.range(.single([1, 1])).revision
        _ = try await lab.delete(.from([2]))
        #expect(try await lab.range().count == 100)
        lab.skippedTime.withLock { $0 += .seconds(5) }
        #expect(results.withLock { $0.allSatisfy { (try? $0.get()) == nil } })

        gate.signal()
        while results.withLock({ $0.count }) < 2 { try await Task.sleep(for: .milliseconds(1)) }
        let answers = results.withLock { $0.compactMap { try? $0.get() } }
        #expect(answers.map(\.entries.count) == [400] && answers.map(\.revision) == [before])
        await lab.stop()
        try await group.shutdownGracefully()
    }

    @Test("A range that is encoded key by key has the bytes of one that is collected first")
    func encoding() async throws {
        let lab = try await EtcdLab()
        try await fill(lab)
        let lease = try await lab.grant(seconds: 600).id
        let past = try await lab.put([2, 5], []) { $0.lease = lease }.revision
        _ = try await lab.delete(.from([4]))
        let changes: [(inout EtcdRangeRequest) -> Void] = [
            { _ in }, { $0.limit = 7 }, { $0.limit = 300 }, { $0.wantsKeysOnly = true }, { $0.wantsCountOnly = true },
            { $0.revision = past }, { $0.order = .descending }, { $0.minimumModRevision = past },
            { $0.keys = .single([2, 5]) }, { $0.keys = .range([7], upTo: [8]) },
        ]
        for change in changes {
            var changed = EtcdRangeRequest(.from([0]))
            change(&changed)
            let request = changed
            let collected = try await lab.answer { lab.store.range(request, for: lab.caller, answer: $0) }
            let encoded = try await lab.answer { lab.store.encodedRange(request, for: lab.caller, answer: $0) }
            #expect(encoded == lab.store.header.response(collected), "\(request)")
        }
        await lab.stop()
    }

    @Test("Identities take turns, and so do the connections of one")
    func fairness() throws {
        let (busy, quiet) = (
            try Principal(cluster: "c", role: .client, name: "a"), try Principal(cluster: "c", role: .client, name: "b")
        )
        var queue = FairQueue<Int>()
        for number in 1...3 { queue.append(number, of: busy, nil) }
        queue.append(10, of: busy, ObjectIdentifier(Int.self))
        for number in 20...21 { queue.append(number, of: quiet, nil) }
        #expect((0..<7).map { _ in queue.popFirst() } == [1, 20, 10, 21, 2, 3, nil])
        #expect(queue.isEmpty)
    }
}
