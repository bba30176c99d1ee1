import Raft
import TestSupport
import Testing

@testable import RaftKeyValue

@Suite("Quotas that cover index and history")
struct BudgetTests {
    let directory: TemporaryDirectory
    init() throws { directory = try TemporaryDirectory(isInMemory: true) }

    private let key = String(repeating: "k", count: 432)

    private func quota(history: UInt64) -> KeyValueCommand {
        KeyValueCommand(.setQuota(MemberQuota(member: 1, byteCount: 1000, historyBytes: history)))
    }

    @Test("The index counts only after a quota of version 4, so an older log gives the same results")
    func index() throws {
        let machine = try KeyValueMachine(in: directory)
        #expect([0, 1].map { quota(history: $0).requiredVersion } == [3, 4])
        let outputs = try machine.run(
            from: 1, [quota(history: 0), .put(key, ""), .put("a", ""), quota(history: 9000), .put("b", "")])
        #expect(outputs[2] == .done(revision: 3, previous: nil))
        #expect(outputs[4] == .refused(RefusalReason.noSpace(quota: 1000).encoded))
        #expect(try machine.usage().byteCount == 532 + 800 + 101)
        #expect(try machine.run(from: 6, [.delete(key), .put("b", "")])[1] == .done(revision: 7, previous: nil))
    }

    @Test("The history stays between one and two limits, alike after any batches, restarts and snapshots")
    func history() throws {
        let commands = [quota(history: 2000)] + (0..<60).map { .put("a", String(repeating: "v", count: 100 + $0)) }
        let whole = try KeyValueMachine(in: directory, "whole")
        try whole.run(from: 1, commands)
        var (machine, name) = (try KeyValueMachine(in: directory), "state")
        for (index, command) in zip(UInt64(1)..., commands) {
            try machine.run(from: index, [command])
            if (10..<40).contains(index) { #expect(try (2000..<4900).contains(machine.historyBytes())) }
            if index.isMultiple(of: 11) {
                try machine.close()
                machine = try KeyValueMachine(in: directory, name)
            } else if index == 40 || index == 58 {
                name = "restored-\(index)"
                let restored = try KeyValueMachine(in: directory, name)
                try restored.restore(from: machine, through: index)
                machine = restored
            }
        }
        #expect(whole.compacted > 45 && machine.compacted == whole.compacted)
        #expect(machine.stateDigest == whole.stateDigest)
    }

    @Test("A quota of version 3 compacts nothing")
    func olderHistory() throws {
        let machine = try KeyValueMachine(in: directory)
        try machine.run(from: 1, [quota(history: 0)] + Array(repeating: .put("a", key), count: 30))
        #expect(machine.compacted == 0)
    }
}
