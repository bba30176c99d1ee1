import Raft
import RaftEtcd
import RaftTransport
import TestSupport
import Testing

@testable import RaftServer

@Suite("Writes of etcd's clients at a leader that hands over", .live, .timeLimit(.minutes(20)))
struct EtcdHandOverTests {
    @Test("A put that a node refuses although its status says that it leads is applied once by the next leader")
    func retried() async throws {
        let labs = try await EtcdLab.pair(others: .ordinary)
        var (key, revision): ([UInt8], Int64?) = ([], nil)
        // On a slow machine, a transfer may fail or another election may interfere.
        try await eventually("a put outlasts a transfer") {
            guard let leader = labs.first(where: { $0.node.status.role == .leader }) else { return false }
            key.append(1)
            revision = try await putDuringTransfer(key, at: leader)
            return revision != nil
        }
        for lab in labs {
            var read: EtcdRangeResponse?
            try await eventually("a read succeeds") {
                read = try? await lab.range(.single(key))
                return read != nil
            }
            let entry = try #require(read?.entries.first)
            #expect(entry.version == 1 && entry.modRevision == revision)
        }
        for lab in labs { await lab.stop() }
    }

    /// - Returns: the revision of the put; nil unless both the put and the transfer succeed.
    private func putDuringTransfer(_ key: [UInt8], at lab: EtcdLab) async throws -> Int64? {
        let (node, store, caller) = (lab.node, lab.store, lab.caller)
        let transfer = Locked<Result<Void, RaftError>?>(nil)
        let response: EtcdPutResponse? = try? await lab.answer { answer in
            // The node takes no step during a block on its loop, so the put sees the old status.
            lab.loops.loop.post(
                Block {
                    node.leadership.transfer { result in transfer.withLock { $0 = result } }
                    store.put(EtcdPutRequest(key: key, value: [1]), for: caller, answer: answer)
                })
        }
        try await eventually("the transfer ends") { transfer.withLock { $0 != nil } }
        guard case .success? = transfer.withLock({ $0 }) else { return nil }
        return response?.revision
    }
}
