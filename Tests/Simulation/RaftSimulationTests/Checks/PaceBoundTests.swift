import Testing

@testable import RaftSimulation

@Suite("How much longer a node may wait")
struct PaceBoundTests {
    @Test("Only an answer after the next round has begun allows longer elections, once for rounds of one length")
    func late() {
        var bound = PaceBound()
        bound.asked(round: 1, isPreVote: true)
        bound.asked(round: 2, isPreVote: false)
        bound.answered(round: 1, isOnOpenLink: true)
        #expect(bound.factor == 1)
        bound.asked(round: 3, isPreVote: true)
        for round: UInt64 in [1, 2] { bound.answered(round: round, isOnOpenLink: true) }
        #expect(bound.factor == 2)
        bound.restore()
        #expect(bound.factor == 1)
    }

    @Test("A write that has not ended allows no longer ones")
    func stall() {
        var bound = PaceBound()
        bound.look(isWriting: true, now: 100)
        #expect(bound.longestWrite(pausedUntil: 0) == 0)
        bound.wrote(now: 150)
        #expect(bound.longestWrite(pausedUntil: 0) == 400)
    }
}
