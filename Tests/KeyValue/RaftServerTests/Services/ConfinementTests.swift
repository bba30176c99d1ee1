import Raft
import RaftClient
import RaftEtcd
import RaftKeyValue
import RaftTransport
import TestSupport
import Testing

@testable import RaftServer

/// The labs make the calls of etcd's protocol as user a.
@Suite("Rules for single users", .live, .timeLimit(.minutes(20)))
struct ConfinementTests {
    private let rule = AccessChange.confine(user: "a", [1], .readWrite)

    @Test("A grant confines its user at every member, and nobody else")
    func confines() async throws {
        let labs = try await EtcdLab.pair()
        let watch = labs[0].watch(EtcdWatchRequest(.single([2]))).seen
        try await watch.wait { watch.begin != nil }
        try await labs[1].change(rule)
        for lab in labs {
            _ = try await lab.put([1])
            await #expect(throws: EtcdError.permissionDenied) { try await lab.put([2]) }
            await #expect(throws: EtcdError.permissionDenied) { try await lab.range(.single([2])) }
            try await lab.call(ClientMethods.put, PutRequest(key: [2], value: [], forwards: true).encoded(), by: "b")
        }
        try await watch.wait { watch.end != nil }
        #expect(watch.events.isEmpty)
        for lab in labs { await lab.stop() }
    }

    @Test("After the rules are disabled, even a new one waits until they are enabled")
    func disabled() async throws {
        let lab = try await EtcdLab()
        try await lab.change(rule, .enforce(false), rule)
        _ = try await lab.put([2])
        try await lab.change(.enforce(true))
        await #expect(throws: EtcdError.permissionDenied) { try await lab.put([2]) }
        await lab.stop()
    }

    @Test("While a member may run 0.8.0, a grant is accepted, and waits until the rules are enabled")
    func olderVersion() async throws {
        let lab = try await EtcdLab(version: 4)
        try await lab.change(.enforce(false), rule)
        #expect(!lab.front.published.policy.rules.hasScope)
        try await lab.change(.enforce(true))
        _ = try await lab.put([1])
        await #expect(throws: EtcdError.permissionDenied) { try await lab.put([2]) }
        await lab.stop()
    }
}
