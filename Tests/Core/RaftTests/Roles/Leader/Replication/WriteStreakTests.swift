import TestSupport
import Testing

@testable import Raft

@Suite("How long a commit waits for the next append")
struct WriteStreakTests {
    /// The delay after each of some writes that take 2 ms, with these pauses before them.
    private func delays(afterPauses pauses: [Duration]) -> [Duration] {
        var streak = WriteStreak()
        var now = Instant.zero
        return pauses.map { pause in
            now += pause
            streak.noteAppend(now: now)
            now += .ms(2)
            streak.noteCommit(now: now)
            return streak.noticeDelay
        }
    }

    @Test("A write after a pause is announced at once")
    func lone() {
        #expect(delays(afterPauses: [.zero, .ms(2), .seconds(1)]) == [.zero, .zero, .zero])
    }

    @Test("The delay grows with a streak up to its limit, and a pause ends it")
    func streak() {
        let found = delays(afterPauses: [.zero, .zero, .zero, .ms(1), .zero, .ms(2)])
        #expect(found == [.zero, .ms(2), .ms(4), .ms(5), .ms(5), .zero])
    }
}
