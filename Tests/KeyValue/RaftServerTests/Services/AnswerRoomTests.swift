import Raft
import RaftClient
import RaftEtcd
import RaftTransport
import TestSupport
import Testing

@testable import RaftServer

@Suite("Reads and the memory for their answers", .live, .timeLimit(.minutes(20)))
struct AnswerRoomTests {
    @Test("Large ranges wait for memory and are built one at a time, while small reads and writes go on")
    func ranges() async throws {
        let lab = try await EtcdLab()
        for key: UInt8 in 1...40 {
            _ = try await lab.put([UInt8](repeating: key, count: 400), [UInt8](repeating: 1, count: 100))
        }
        let connection = AcceptedConnection(lab.caller.principal)
        let memory = connection.memory.answers
        let caller = EtcdCaller(lab.caller.principal, timeout: nil, answerMemory: memory)
        let full = connection.limits.maximumQueuedBytes / 4
        /// Also shows that the reads before it were tried.
        func readSmall() async throws {
            var request = EtcdRangeRequest(.from([0]))
            request.limit = 1
            let asked = request
            #expect(try await lab.answer { lab.store.range(asked, for: caller, answer: $0) }.entries.count == 1)
        }
        memory.change(by: full)
        let (results, feed) = AsyncStream.makeStream(of: Int?.self)
        let builtCount = Locked(0)
        for _ in 0..<3 {
            lab.store.range(EtcdRangeRequest(.from([0])), for: caller) { result in
                let count = try? result.get().entries.count
                if count != nil {
                    builtCount.withLock { $0 += 1 }
                    memory.change(by: full)
                }
                feed.yield(count)
            }
        }
        try await readSmall()
        _ = try await lab.put([50])
        #expect(builtCount.withLock { $0 } == 0)

        var answers = results.makeAsyncIterator()
        memory.change(by: -full)
        #expect(await answers.next() == 41)
        try await readSmall()
        #expect(builtCount.withLock { $0 } == 1)

        connection.memory.close()
        for _ in 0..<2 { #expect(await answers.next() == .some(nil), "nothing is built for a client that has left") }
        await lab.stop()
    }

    @Test("Watches that lag wait for memory, and then miss nothing")
    func watches() async throws {
        let lab = try await EtcdLab()
        let first = try await lab.put([1]).revision
        let connection = AcceptedConnection(lab.caller.principal)
        let memory = connection.memory.answers
        memory.change(by: connection.limits.maximumQueuedBytes)
        let request = EtcdWatchRequest(.single([1]), startRevision: first)
        let waiting = (0..<3).map { _ in lab.watch(request, memory: memory).seen }
        let other = lab.watch(request).seen
        let second = try await lab.put([1]).revision
        try await other.wait { other.events.count == 2 }
        #expect(waiting.allSatisfy { $0.events.isEmpty })

        memory.change(by: -connection.limits.maximumQueuedBytes)
        for seen in waiting {
            try await seen.wait { seen.events.count >= 2 }
            #expect(seen.events.map(\.entry.modRevision) == [first, second])
        }
        await lab.stop()
    }

    @Test("Concurrent large writes and reads of our own client succeed on a node with little memory")
    func ownClient() async throws {
        let lab = try ServiceLab()
        var configuration = try lab.configuration()
        configuration.limits.maximumMemoryBytes = 1 << 20
        let service = try await NodeService.start(configuration, logger: lab.logger)
        let client = try lab.client("client", service)
        try await withThrowingTaskGroup { group in
            for key: UInt8 in 1...24 {
                group.addTask {
                    _ = try await client.put([key], [UInt8](repeating: key, count: 1_000_000))
                    #expect(try await client.get([key])?.value.count == 1_000_000)
                }
            }
            try await group.waitForAll()
        }
        await client.close()
        await service.stop()
        _ = await service.untilEnded()
    }
}
