import Testing

@testable import Raft

@Suite("Reads that wait for an index")
struct IndexReadsTests {
    @Test("In any role they are served once the entry is applied, and refused above the limit on waiting calls")
    func waits() {
        let desk = Desk(FollowerRules(), term: 2, log: [1, 1], commit: 1) { $0.maximumWaitingCalls = 1 }
        desk.expect(.read(PendingCall(), .atLeast(1)), .stay, [.serveReads(1, at: 1)])
        let waiting = PendingCall()
        desk.expect(.read(waiting, .atLeast(2)))
        desk.expect(.read(PendingCall(), .atLeast(3)), .stay, [.fail(1, .overloaded)])
        waiting.fail(RaftError(.deadlineExceeded, ""))
        desk.expect(.read(PendingCall(), .atLeast(2)))  // The other read has expired.
        let append = AppendRequest(
            term: 2, leader: 2, stream: StreamID(9), sequence: 1, previous: LogID(2, 1), leaderCommit: 2, entries: [])
        desk.step([desk.request(.append(append))])
        #expect(desk.step([.applied(through: 2)]).acts == [.serveReads(1, at: 2)])
    }

    @Test("Only the reads that are due are taken, in order of arrival")
    func order() {
        var reads = IndexReads()
        let calls = (0..<4).map { _ in PendingCall() }
        for (call, index) in zip(calls, [7, 9, 5, 8] as [LogIndex]) { _ = reads.add(call, at: index, limit: 4) }
        let taken = [reads.take(through: 4), reads.take(through: 7), reads.takeAll()]
        #expect(taken.map { $0.map { call in calls.firstIndex { $0 === call } } } == [[], [0, 2], [1, 3]])
    }
}
