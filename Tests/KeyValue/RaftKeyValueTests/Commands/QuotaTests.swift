import Raft
import TestSupport
import Testing

@testable import RaftKeyValue

@Suite("The quota of the key-value state")
struct QuotaTests {
    let directory: TemporaryDirectory
    let machine: KeyValueMachine
    private let refused = KeyValueOutput.refused(RefusalReason.noSpace(quota: 300).encoded)

    /// Three keys that count 110 bytes each have reached the lower of two quotas.
    init() throws {
        directory = try TemporaryDirectory(isInMemory: true)
        machine = try KeyValueMachine(in: directory)
        let quotas = [(1, 1000), (2, 300)].map { KeyValueCommand(.setQuota(MemberQuota(member: $0, byteCount: $1))) }
        try machine.run(from: 1, quotas + ["a", "b", "c"].map { .put($0, "123456789") })
    }

    private func transaction(_ steps: NestedTransaction.Step...) -> KeyValueCommand {
        .transaction(KeyValueTransaction(NestedTransaction(then: steps)))
    }

    @Test("Every command that writes to a full state without shrinking it is refused, and changes nothing")
    func growth() throws {
        #expect(try machine.usage().byteCount == 330 && machine.usage().isFull)
        let (before, digest) = (try machine.dump(), machine.stateDigest)
        let commands: [KeyValueCommand] = [
            .put("d", ""), .put("a", "987654321"), .swap("d", .absent, ""), .grant(milliseconds: 5000),
            .transaction(KeyValueTransaction(then: [.put(key: [1], value: [])])),
            transaction(.delete(KeyRange(key: [97])), .put([1], []), .put([2], [])),
            transaction(.grant(lease: 7, milliseconds: 5000)),
        ]
        #expect(try machine.run(from: 6, commands) == commands.map { _ in refused })
        #expect(try machine.dump() == before && machine.stateDigest == digest)
        #expect(try machine.changes(after: ChangePosition(revision: 5)).changes.isEmpty)
        try machine.verify()
    }

    @Test("Commands that shrink a full state work, and a deletion makes room at once")
    func noGrowth() throws {
        let commands: [KeyValueCommand] = [
            .put("a", "87654321"), transaction(.delete(KeyRange(key: [99, 99]))),
            transaction(.delete(KeyRange(key: [98])), .put([1], [1])), .compact(through: 5),
            .delete("c"), .put("e", "1"),
        ]
        #expect(try !machine.run(from: 6, commands).contains(refused))
        #expect(try machine.run(from: 12, [.put("f", "1")]) == [refused])
    }

    @Test("A member that starts from a snapshot or from its files decides the same")
    func everywhere() throws {
        let other = try KeyValueMachine(in: directory, "other")
        try other.restore(from: machine, through: 5)
        try machine.close()
        for machine in [other, try KeyValueMachine(in: directory)] {
            let lifted = KeyValueCommand(.setQuota(MemberQuota(member: 2, byteCount: 0)))
            let outputs = try machine.run(from: 6, [.put("d", ""), lifted, .put("d", "")])
            #expect(outputs[0] == refused && outputs[2] == .done(revision: 8, previous: nil))
            #expect(try machine.usage().quota == 1000 && machine.stateDigest == other.stateDigest)
        }
    }

    @Test("A quota waits for the version that knows it, and no client's transaction can hold one")
    func encoding() throws {
        let command = KeyValueCommand(.setQuota(MemberQuota(member: 2, byteCount: 300)))
        #expect(command.requiredVersion == 3)
        guard case .transaction(let transaction) = command else { throw Unexpected("\(command)") }
        var bytes: [UInt8] = []
        transaction.encode(into: &bytes)
        #expect(try KeyValueTransaction(decoding: bytes[...]).enclosure == nil)
    }
}
