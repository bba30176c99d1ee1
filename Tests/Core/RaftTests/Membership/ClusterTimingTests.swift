import Testing

@testable import Raft

@Suite("Timers for measured round trips")
struct ClusterTimingTests {
    static let bounds: ClosedRange<Duration> = .milliseconds(400)...(.seconds(10))

    func needed(
        _ roundTrips: Duration..., lease: Duration? = nil, within bounds: ClosedRange<Duration> = bounds
    ) -> ClusterTiming {
        let timing = ClusterTiming.needed(for: roundTrips, leaseWindow: lease, within: bounds)
        #expect(timing.fault == nil, "\(timing)")
        return timing
    }

    @Test("In one data center the minimum election timeout is the lower bound")
    func near() {
        let timing = needed(.microseconds(300), .microseconds(300))
        #expect(timing.heartbeatInterval == .milliseconds(50))
        #expect(timing.electionTimeout == .milliseconds(400)...(.microseconds(700_600)))
        #expect(needed(.microseconds(1)).electionTimeout.lowerBound == .milliseconds(400))
    }

    @Test("Three data centers 10 and 60 ms away still need no more than that; a follower may be 70 ms from the other")
    func threeDataCenters() {
        let timing = needed(.milliseconds(10), .milliseconds(60))
        #expect(timing.heartbeatInterval == .milliseconds(50))
        #expect(timing.electionTimeout == .milliseconds(400)...(.milliseconds(770)))
        #expect(needed(.milliseconds(60), .milliseconds(80)).electionTimeout.lowerBound == .milliseconds(560))
    }

    @Test("Members 300 ms away get four times the longest way between two of them")
    func far() {
        let timing = needed(.milliseconds(300), .milliseconds(300))
        #expect(timing.heartbeatInterval == .milliseconds(320))
        #expect(timing.electionTimeout == .milliseconds(2560)...(.milliseconds(5080)))
    }

    @Test("Only the two longest ways count, and the bounds limit the result")
    func bounds() {
        #expect(
            needed(.milliseconds(300), .milliseconds(5), .milliseconds(300), .milliseconds(200))
                == needed(.milliseconds(300), .milliseconds(300)))
        #expect(needed(.seconds(9), .seconds(9)).electionTimeout.lowerBound == .seconds(10))
        #expect(needed(.zero, within: .milliseconds(20)...(.seconds(1))).heartbeatInterval == .milliseconds(5))
    }

    @Test("Round trips that grow under load from 70 to 200 ms change the timers four times, not with each measurement")
    func steps() {
        let timeouts = Set((70...200).map { needed(.milliseconds($0)).electionTimeout.lowerBound })
        #expect(timeouts.sorted() == [400, 480, 560, 640, 800].map { .milliseconds($0) })
    }

    @Test("With leases nobody campaigns before a lease has ended, even above the bounds")
    func leases() {
        #expect(needed(.milliseconds(1), lease: .milliseconds(900)).electionTimeout.lowerBound == .milliseconds(900))
        #expect(needed(.milliseconds(1), lease: .seconds(30)).electionTimeout.lowerBound == .seconds(30))
        #expect(needed(.milliseconds(1), lease: .milliseconds(100)).electionTimeout.lowerBound == .milliseconds(400))
    }

    private static let recorded = ClusterTiming(heartbeatInterval: .ms(50), electionTimeout: .ms(400)...(.ms(700)))

    @Test("Recorded timers apply to a node without its own, unless they are below its bounds or it has no bounds")
    func recordedTimers() {
        var settings = Configuration(id: 1)
        #expect(settings.timing(recorded: nil).electionTimeout == settings.electionTimeout)
        #expect(settings.timing(recorded: Self.recorded) == Self.recorded)
        settings.timingBounds = .seconds(2)...(.seconds(10))
        #expect(settings.timing(recorded: Self.recorded).electionTimeout.lowerBound == .seconds(2))
        settings.timingBounds = nil
        #expect(settings.timing(recorded: Self.recorded).electionTimeout == settings.electionTimeout)
    }

    @Test("An operator's timers win, but a leader sends heartbeats at least as often as the others expect")
    func ownTimers() {
        var settings = Configuration(id: 1)
        settings.electionTimeout = .seconds(5)...(.seconds(9))
        settings.heartbeatInterval = .ms(500)
        let (following, leading) = (
            settings.timing(recorded: Self.recorded), settings.timing(recorded: Self.recorded, isLeader: true)
        )
        #expect(following == ClusterTiming(heartbeatInterval: .ms(500), electionTimeout: settings.electionTimeout))
        #expect(leading == ClusterTiming(heartbeatInterval: .ms(50), electionTimeout: settings.electionTimeout))
        #expect(settings.timing(recorded: nil, isLeader: true).heartbeatInterval == .ms(500))
    }

    @Test("Longer timers replace shorter ones at once; shorter ones only if they save a third, and not always")
    func replacing() {
        let (short, middle, long) = (
            needed(.milliseconds(1)), needed(.milliseconds(130)), needed(.milliseconds(300))
        )
        #expect(middle.electionTimeout.lowerBound == .milliseconds(560))
        #expect(long.isWorthReplacing(short, mayShorten: false) && middle.isWorthReplacing(short, mayShorten: false))
        #expect(short.isWorthReplacing(long, mayShorten: true) && !short.isWorthReplacing(long, mayShorten: false))
        #expect(!short.isWorthReplacing(middle, mayShorten: true) && !short.isWorthReplacing(short, mayShorten: true))
    }
}
