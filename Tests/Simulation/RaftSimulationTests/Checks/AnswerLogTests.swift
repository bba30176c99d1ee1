import Testing

@testable import Raft
@testable import RaftSimulation

@Suite("What has arrived at a leader")
struct AnswerLogTests {
    private let millisecond: Int64 = 1_000_000

    /// The leader of term 2 since time 0, with an election timeout of a second and ten entries.
    private func log() -> AnswerLog {
        var log = AnswerLog(term: 2, since: 0)
        log.look(last: 10, among: [1, 2], timeout: .seconds(1), now: 0)
        return log
    }

    private func heartbeat(term: Term = 2, isFull: Bool = false) -> PeerReply {
        .heartbeat(
            HeartbeatReply(term: term, stream: StreamID(rawValue: 1), round: 1, isRejected: false, isFull: isFull))
    }

    @Test("Silence counts from the start of the term")
    func start() {
        #expect(log().isPresent(2, now: 500 * millisecond) && !log().answers(2, now: 500 * millisecond))
        #expect(!log().isPresent(2, now: 1000 * millisecond))
    }

    @Test("A member that returns is present once it holds what is committed, and an answer of another term is none")
    func returning() {
        var log = log()
        log.arrived(heartbeat(term: 1), from: 2, now: 20_000 * millisecond)
        #expect(!log.isPresent(2, now: 20_010 * millisecond))
        log.arrived(heartbeat(), from: 2, now: 20_020 * millisecond)
        log.noteReturns(committed: 1, among: [2], unseen: [], now: 20_030 * millisecond)
        #expect(!log.isPresent(2, now: 20_030 * millisecond) && log.answers(2, now: 20_030 * millisecond))
        let reply = AppendReply(term: 2, stream: StreamID(rawValue: 1), sequence: 1, outcome: .accepted(through: 1))
        log.arrived(.append(reply), from: 2, now: 20_040 * millisecond)
        log.noteReturns(committed: 1, among: [2], unseen: [], now: 20_050 * millisecond)
        #expect(log.isPresent(2, now: 20_050 * millisecond))
    }

    @Test("A member that is behind stays present as long as it stores more", arguments: [true, false])
    func behind(isAdvancing: Bool) {
        var log = log()
        for step in UInt64(1)...100 {
            let outcome = AppendReply.Outcome.accepted(through: LogIndex(isAdvancing ? step : 1))
            let reply = AppendReply(term: 2, stream: StreamID(rawValue: 1), sequence: step, outcome: outcome)
            log.arrived(.append(reply), from: 2, now: Int64(step) * 200 * millisecond)
        }
        #expect(log.isPresent(2, now: 20_010 * millisecond) == isAdvancing)
    }

    @Test("A member with a full disk may be taken for absent")
    func full() {
        var log = log()
        log.arrived(heartbeat(isFull: true), from: 2, now: 100 * millisecond)
        #expect(!log.isPresent(2, now: 200 * millisecond))
        log.arrived(heartbeat(), from: 2, now: 300 * millisecond)
        log.noteReturns(committed: 0, among: [2], unseen: [], now: 400 * millisecond)
        #expect(log.isPresent(2, now: 400 * millisecond))
    }
}
