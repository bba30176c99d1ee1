import Testing

@testable import Raft

@Suite("The snapshot policy")
struct SnapshotPolicyTests {
    private func isDue(
        _ policy: SnapshotPolicy, entries: Int = 1, bytes: Int = 0, state: UInt64 = 0, age: Duration = .zero,
        chance: UInt64 = 0
    ) -> Bool { policy.isDue(entries: entries, bytes: bytes, stateBytes: state, age: age, chance: chance) }

    @Test("Only the default policy waits ten times as long as the last snapshot took, and only for 256 MiB")
    func slowSnapshots() {
        func isDue(_ policy: SnapshotPolicy, mebibytes: Int, seconds: Int) -> Bool {
            policy.isDue(
                entries: 1, bytes: mebibytes << 20, stateBytes: 0, age: .seconds(seconds), chance: 0,
                buildTime: .seconds(3))
        }
        #expect(!isDue(SnapshotPolicy(), mebibytes: 319, seconds: 29))
        #expect(
            isDue(SnapshotPolicy(), mebibytes: 320, seconds: 29) && isDue(SnapshotPolicy(), mebibytes: 64, seconds: 30))
        #expect(isDue(SnapshotPolicy(logBytes: 32 << 20), mebibytes: 32, seconds: 0))
    }

    @Test("A snapshot is due after enough entries, bytes or time, and never if nothing was applied")
    func each() {
        let byEntries = SnapshotPolicy(entryCount: 3, logBytes: nil)
        #expect(!isDue(byEntries, entries: 2))
        #expect(isDue(byEntries, entries: 3))
        let byBytes = SnapshotPolicy(logBytes: 100)
        #expect(!isDue(byBytes, bytes: 99))
        #expect(isDue(byBytes, bytes: 100))
        let byTime = SnapshotPolicy(logBytes: nil, interval: .seconds(5))
        #expect(!isDue(byTime, age: .seconds(4)))
        #expect(isDue(byTime, age: .seconds(5)))
        #expect(!isDue(byTime, entries: 0, age: .seconds(500)))
        #expect(!isDue(.manual, entries: 1_000_000, bytes: 1 << 40, age: .seconds(500)))
    }

    @Test("The log must be at least as large as the state, so that a large state is not written too often")
    func largeState() {
        let policy = SnapshotPolicy(logBytes: 100)
        #expect(!isDue(policy, bytes: 999, state: 1000))
        #expect(isDue(policy, bytes: 1000, state: 1000))
    }

    @Test("Members with equal logs build snapshots at different times, at most half the byte limit later")
    func spread() {
        let policy = SnapshotPolicy(logBytes: 1 << 20)
        let due = [0, 100, 255].map { chance in
            (1...2048).first { isDue(policy, bytes: $0 << 10, chance: chance) } ?? 0
        }
        #expect(due == [1024, 1224, 1534])
        #expect(!isDue(policy, bytes: .max / 2, state: .max, chance: .max))
    }
}
