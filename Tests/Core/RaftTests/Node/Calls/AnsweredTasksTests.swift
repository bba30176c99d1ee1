import RaftPlatform
import Testing

@testable import Raft

@Suite("Which calls of tasks park")
struct AnsweredTasksTests {
    @Test("A call after a pause does not park, so it sets no timer; one that follows closely does")
    func loneCall() {
        let queue = AnsweredTasks(RAFT_POOL_MEDIUM)
        let milliseconds = [1000, 1025, 1026, 1035, 1050]
        #expect(milliseconds.map { queue.parksCall(at: $0 * 1_000_000) } == [false, false, true, true, false])
    }
}
