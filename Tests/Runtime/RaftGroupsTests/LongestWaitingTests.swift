import Raft
import Testing

@testable import RaftGroups

@Suite("The groups that have waited longest")
struct LongestWaitingTests {
    @Test("They are the first ones of the sorted list", arguments: [0, 3, 9, 1000])
    func picks(count: Int) {
        var (random, waiting) = (RandomSource(seed: UInt64(count)), LongestWaiting(limit: 4))
        let all = (0..<count).map { (since: Instant.zero + .seconds(random.next() % 50), name: "g\($0)") }
        for (since, name) in all { waiting.offer(name, since: since) }
        #expect(waiting.names == all.sorted(by: <).prefix(4).map(\.name))
    }
}
