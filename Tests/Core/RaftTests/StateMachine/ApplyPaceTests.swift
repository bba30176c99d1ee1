import Testing

@testable import Raft

@Suite("How many commands a state machine gets per run")
struct ApplyPaceTests {
    /// The lengths of successive runs for a state machine that needs `perRun` for each run and `each` for each command,
    /// with a large backlog.
    private func runs(_ count: Int, each: Duration, perRun: Duration = .zero) -> [Int] {
        var pace = ApplyPace()
        return (0..<count).map { _ in
            let length = pace.limit
            pace.note(count: length, time: perRun + each * length)
            return length
        }
    }

    @Test("With slow commands runs are short, so that no caller waits long for later commands")
    func slow() {
        let lengths = runs(100, each: .milliseconds(10))
        #expect(lengths[0] == 64 && lengths[1...].allSatisfy { (8...11).contains($0) }, "\(lengths)")
        #expect(runs(100, each: .seconds(1)).last == 1)
    }

    @Test("With quick commands runs grow, up to a limit that protects callers if the state machine becomes slow")
    func quick() {
        #expect(runs(5, each: .zero) == [64, 256, 1024, 4096, 4096])
        #expect(runs(50, each: .microseconds(2)).last == ApplyPace.maximumCount)
    }

    @Test("A fixed cost per run, such as a sync, does not shorten the runs")
    func transactions() {
        let lengths = runs(50, each: .microseconds(10), perRun: .milliseconds(300))
        #expect(lengths.suffix(40).reduce(0, +) > 40 * 1000, "\(lengths)")
    }

    @Test(
        "A state machine that becomes slow gets shorter runs at once, and one single delay has no lasting effect"
    )
    func changes() {
        var pace = ApplyPace()
        for _ in 0..<20 { pace.note(count: pace.limit, time: .microseconds(2) * pace.limit) }
        for _ in 0..<60 { pace.note(count: pace.limit, time: .milliseconds(10) * pace.limit) }
        #expect((5...20).contains(pace.limit), "\(pace.limit)")
        for _ in 0..<20 { pace.note(count: 1, time: .microseconds(20)) }
        pace.note(count: 1, time: .milliseconds(200))
        for _ in 0..<60 { pace.note(count: 1, time: .microseconds(20)) }
        #expect(pace.limit > 1000, "\(pace.limit)")
    }
}
