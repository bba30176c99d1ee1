import TestSupport
import Testing

@testable import Raft

@Suite("When a node hashes a Codable state, and what its leader compares")
struct CodedDigesterTests {
    /// The multiples of 4096 entries at which a state is hashed, if one passes every `interval`.
    private func taken(cost: Int, every interval: Duration) -> [Int] {
        var pace = DigestPace(isShared: false)
        pace.cost = cost
        return (1...16).filter { pace.takesDigest(after: LogIndex(UInt64($0) * 4096), now: interval * $0) }
    }

    @Test("Under load a state is hashed once in as many entries as it has values, unless that takes long")
    func load() {
        #expect(taken(cost: 4000, every: .milliseconds(1)) == Array(1...16))
        #expect(taken(cost: 30_000, every: .milliseconds(1)) == [8, 16])
        #expect(taken(cost: 1_000_000, every: .seconds(30)) == [4, 8, 12, 16])
    }

    @Test("An idle node pauses in proportion to its state, and longer on a host", arguments: [false, true])
    func idle(isShared: Bool) {
        var pace = DigestPace(isShared: isShared)
        pace.cost = isShared ? 1000 : 100_000
        #expect((0...25).filter { pace.takesDigest(after: 7, now: .seconds($0)) } == [0, 10, 20])
    }

    @Test("A large state of values is hashed on the snapshots' loop", .timeLimit(.minutes(20)))
    func large() async throws {
        let loop = ThreadLoop(name: "digests")
        defer { loop.stop() }
        let builder = SnapshotBuilder(store: MemorySnapshotStore(), builds: loop, reads: loop)
        let machine = Holder(value: Array(0...CodedDigester.maximumBlockingCost + 1000))
        let digest = await withCheckedContinuation { continuation in
            CodedDigester(Configuration(id: 1), builder: builder).digest(machine, after: 5, now: .zero) {
                continuation.resume(returning: $0)
            }
        }
        #expect(try digest.value == CodedDigest(of: machine).value && digest.index == 5 && digest.scope != 0)
    }

    @Test("Only members of one scope are compared, and one that is upgraded leaves its old scope")
    func scopes() {
        var comparison = CodedStateComparison()
        func note(_ member: NodeID, _ value: UInt64, scope: UInt32) -> String? {
            var digest = StateDigest(index: 9, value: value)
            digest.scope = scope
            return comparison.note(digest, of: member)
        }
        #expect([note(1, 7, scope: 1), note(2, 8, scope: 2)] == [nil, nil])
        #expect(note(3, 9, scope: 1) != nil && comparison.differing == [1, 3])
        #expect(note(3, 8, scope: 2) == nil && comparison.differing == [] && comparison.comparedIndex == 9)
        #expect(note(1, 6, scope: 2) != nil && comparison.differing == [1])
    }
}
