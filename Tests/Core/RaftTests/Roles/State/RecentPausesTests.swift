import Testing

@testable import Raft

@Suite("Timers allow for the pauses of the voters")
struct RecentPausesTests {
    private let near: [NodeID: Duration] = [2: .ms(1), 3: .ms(1)]

    private func leader() -> Desk<LeaderRules> {
        let desk = LeaderRulesTests.leader(versions: .init(cluster: .newest))
        Places.pass(.seconds(2), desk, answering: near)
        #expect(desk.state.timing.electionTimeout.lowerBound == .ms(400))
        return desk
    }

    @Test("A pause is remembered for ten minutes after the last one like it, and an outage not at all")
    func memory() {
        var pauses = RecentPauses()
        pauses.note(.seconds(100), now: .zero)
        #expect(pauses.longestMilliseconds(now: .zero) == 0)
        pauses.note(.ms(500), now: .zero)
        pauses.note(.ms(300), now: .seconds(100))
        pauses.note(.ms(150), now: .seconds(200))
        #expect(pauses.longestMilliseconds(now: .seconds(699)) == 500)
        #expect(pauses.longestMilliseconds(now: .seconds(700)) == 0)
        pauses.note(.ms(150), now: .seconds(700))
        #expect(pauses.longestMilliseconds(now: .seconds(700)) == 150)
    }

    @Test("A pause of the leader lengthens the timers at once, and they stay while round trips are short")
    func own() {
        let desk = leader()
        desk.step([.paused(.ms(250))])
        Places.pass(.ms(1), desk, answering: near)
        #expect(desk.state.timing.electionTimeout.lowerBound == .ms(800))
        Places.pass(.seconds(35), desk, answering: near)
        #expect(desk.state.timing.electionTimeout.lowerBound == .ms(800))
    }

    @Test("A voter's pause counts, up to a limit, until it is forgotten", arguments: [(250, 800), (65_535, 1920)])
    func reported(pause: Int, timeout: Int) {
        let desk = leader()
        desk.step([Places.beats(2, desk) { $0.pauseMilliseconds = UInt16(pause) }])
        Places.pass(.ms(1), desk, answering: near)
        #expect(desk.state.timing.electionTimeout.lowerBound == .milliseconds(timeout))
        Places.pass(.seconds(35), desk, answering: near)
        #expect(desk.state.timing.electionTimeout.lowerBound == .ms(400))
    }

    @Test("A candidate knows why it campaigns")
    func reason() {
        for (isTransfer, reason) in [(false, "node 2 was silent for 500 ms"), (true, "node 2 has handed over")] {
            let desk = Desk(CandidateRules(isTransfer: isTransfer), term: 3, log: [1])
            (desk.state.leader, desk.state.lastLeaderContact) = (2, desk.now - .ms(500))
            desk.begin()
            #expect(desk.rules.reason == reason)
        }
    }
}
