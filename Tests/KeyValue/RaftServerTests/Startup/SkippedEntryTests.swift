import Raft
import RaftClient
import RaftKeyValue
import RaftStorage
import RaftTransport
import TestSupport
import Testing

@testable import RaftServer

/// Tests a sole voter in this process whose log contains a command that no version can decode.
@Suite("Skipping a command that stops a node", .live, .serialized, .timeLimit(.minutes(20)))
struct SkippedEntryTests {
    let lab: ServiceLab
    init() throws { lab = try ServiceLab() }

    /// Appends a command to the log of the stopped node.
    private func poison(_ data: String) throws -> LogID {
        var generator = RandomSource(seed: .random(in: 0...UInt64.max))
        let directory = try DataDirectory.open(data, cluster: "test", node: 1, mode: .existing, using: &generator)
        defer { directory.close() }
        let log = try SegmentedLog(directory: directory)
        defer { log.close() }
        let end = try log.open().last
        var builder = EntryBatch.Builder(first: end.index.next, term: end.term)
        builder.append(.command, [0xFF, 0xFF])
        let finished = builder.finish()
        let batch = try #require(finished)
        try log.write([.append(batch)])
        return batch.last
    }

    private func skip(_ id: LogID, _ data: String) throws {
        let log = try OfflineLog(data)
        defer { log.close() }
        _ = try log.skip(id, applied: try KeyValueMachine.applied(in: data + "/state"))
    }

    @Test("The node names the entry and stops at each start until that entry is skipped, and loses nothing else")
    func leftOut() async throws {
        var configuration = try lab.configuration()
        try await lab.withService(configuration) { _, client in _ = try await client.put([1], [2]) }
        configuration.firstStart = .refuse
        let id = try poison(configuration.data)
        for _ in 0..<2 {
            let service = try await NodeService.start(configuration, logger: lab.logger)
            let reason = await service.untilEnded()
            #expect(reason?.code == .stateMachine)
            #expect(reason?.message.contains("entry \(id)") == true)
        }
        #expect(throws: RaftError.self, "this entry was applied") {
            try skip(LogID(term: id.term, index: id.index.previous), configuration.data)
        }
        try skip(id, configuration.data)
        for number in 3...4 as ClosedRange<UInt8> {
            try await lab.withService(configuration) { _, client in
                #expect(try await client.get([1])?.value == [2])
                _ = try await client.put([number], [2])
            }
        }
        // A member that is added later does not skip the entry, so it must not find it in the log.
        try await lab.withService(configuration) { service, _ in
            while service.status.purged < id.index { try await Task.sleep(for: .milliseconds(5)) }
        }
    }
}
