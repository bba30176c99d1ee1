import Testing

@testable import RaftCommandLine

@Suite("Requests to stop")
struct SignalsTests {
    private let start = ContinuousClock.now

    private func repeated(_ signals: (Signals.Signal, Duration)...) -> Signals.Signal? {
        var requests = StopRequests()
        for (signal, time) in signals { requests.note(signal, at: start + time) }
        return requests.repeated
    }

    @Test("A second SIGTERM counts like a second Ctrl-C")
    func second() {
        #expect(repeated((.terminate, .zero)) == nil)
        #expect(repeated((.terminate, .zero), (.terminate, .seconds(1))) == .terminate)
        #expect(repeated((.interrupt, .zero), (.interrupt, .seconds(9))) == .interrupt)
    }

    @Test("One signal delivered twice, two different signals and other signals do not count as a repetition")
    func once() {
        #expect(repeated((.terminate, .zero), (.terminate, .milliseconds(1))) == nil)
        #expect(repeated((.interrupt, .zero), (.terminate, .seconds(1))) == nil)
        #expect(repeated((.hangUp, .zero), (.hangUp, .seconds(1)), (.childEnded, .seconds(2))) == nil)
    }
}
