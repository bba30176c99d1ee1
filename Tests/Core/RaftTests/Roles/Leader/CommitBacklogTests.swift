import Testing

@testable import Raft

@Suite("A leader with more bytes than its disks store")
struct CommitBacklogTests {
    private let desk = LeaderRulesTests.leader()
    private let command = String(repeating: "x", count: 100_000)

    /// Commits and applies the whole log after some time, and returns how many commands enter it then.
    private func commit(after time: Duration) -> Int {
        let last = desk.summary.last
        desk.now += time
        desk.step([
            .durable(desk.lastWrite!), LeaderRulesTests.accepted(2, last.index),
            LeaderRulesTests.accepted(3, last.index),
        ])
        desk.step([.applied(through: last.index)])
        return desk.summary.last.index.distance(above: last.index)
    }

    @Test("It admits what they store in a tenth of a second, and more again when they are faster")
    func followsTheRate() {
        desk.step((0..<400).map { _ in .command(command) })
        #expect(desk.summary.last.index.distance(above: 3) == 40)
        #expect(commit(after: .seconds(1)) == 4)
        #expect(desk.rules.overload(desk.state) == .replication)
        #expect(commit(after: .ms(100)) == 4)
        #expect(commit(after: .ms(1)) == 16)
        #expect(commit(after: .ms(1)) == 64)
    }

    @Test("A long round trip alone does not count as a lack of bandwidth")
    func longRoundTrip() {
        desk.now += .seconds(1)
        desk.step([.command("a")])
        _ = commit(after: .ms(200))
        desk.step((0..<600).map { _ in .command(command) })
        let firstCount = desk.summary.last.index.distance(above: 4)
        #expect(firstCount >= 100 && commit(after: .ms(200)) >= firstCount)
    }
}
