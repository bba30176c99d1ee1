import Testing

@testable import Raft

@Suite("Measured round trips")
struct RoundTripTests {
    /// A measurement for each of these times, one after another.
    static func measured(_ times: [Duration]) -> RoundTrip {
        var trip = RoundTrip()
        var now = Instant.seconds(1)
        for (number, time) in times.enumerated() {
            trip.sent(round: UInt64(number + 1), now: now)
            trip.answered(round: UInt64(number + 1), now: now + time)
            now += max(time, .milliseconds(100))
        }
        return trip
    }

    @Test("The shortest recent measurement is the way itself; the longest leaves out one in ten, which was sent twice")
    func spread() {
        let times = (1...30).map { Duration.milliseconds($0) }
        let trip = Self.measured(times)
        #expect(trip.shortest == .milliseconds(1) && trip.longest == .milliseconds(27))
        #expect(Self.measured(Array(times.prefix(7))).longest == nil, "too few")
        let later = Self.measured(times + Array(repeating: .milliseconds(50), count: 32))
        #expect(later.shortest == .milliseconds(50), "old measurements are forgotten")
    }

    @Test("A reply counts for the first heartbeat of its round only, and never for an earlier round")
    func ownRound() {
        var trip = RoundTrip()
        trip.sent(round: 3, now: .seconds(1))
        trip.sent(round: 3, now: .seconds(1) + .milliseconds(30))
        trip.answered(round: 2, now: .seconds(1) + .milliseconds(1))
        #expect(trip.shortest == nil)
        trip.answered(round: 3, now: .seconds(1) + .milliseconds(40))
        #expect(trip.shortest == .milliseconds(40))
        trip.answered(round: 3, now: .seconds(1) + .milliseconds(41))
        trip.sent(round: 4, now: .seconds(2))
        trip.sent(round: 5, now: .seconds(3))
        trip.answered(round: 5, now: .seconds(3) + .milliseconds(1))
        #expect(trip.shortest == .milliseconds(40), "the reply to round 4 was lost, so nothing was measured")
        trip.sent(round: 6, now: .seconds(4))
        trip.answered(round: 6, now: .seconds(4) + .milliseconds(7))
        #expect(trip.shortest == .milliseconds(7))
    }

    @Test("A heartbeat of a stream that has ended is not waited for")
    func streamEnds() {
        var trip = RoundTrip()
        trip.sent(round: 1, now: .seconds(1))
        trip.streamEnded()
        trip.answered(round: 1, now: .seconds(9))
        #expect(trip.shortest == nil)
        trip.sent(round: 2, now: .seconds(9))
        trip.answered(round: 2, now: .seconds(9) + .milliseconds(2))
        #expect(trip.shortest == .milliseconds(2))
    }

    @Test("Of the many rounds that reads cause, only one in twenty milliseconds is measured")
    func sampled() {
        var trip = RoundTrip()
        var now = Instant.seconds(1)
        for round in 1...100 as ClosedRange<UInt64> {
            trip.sent(round: round, now: now)
            now += .milliseconds(1)
            trip.answered(round: round, now: now)
        }
        #expect(trip.shortest == .milliseconds(1) && trip.longest == nil, "five measurements")
    }
}

@Suite("How much is sent to a peer before it answers")
struct SendWindowTests {
    /// Acknowledges `bytes` every ten milliseconds for a second.
    static func acknowledge(
        _ bytes: Int, _ window: inout SendWindow, roundTrip: Duration = .milliseconds(50), wasFull: Bool = true,
        from start: Instant = .zero
    ) {
        for step in 0...100 {
            window.acknowledged(
                bytes, roundTrip: roundTrip, wasFull: wasFull, now: start + .milliseconds(Int64(step) * 10))
        }
    }

    @Test("A fast peer far away gets twice what it takes in during a round trip and a write")
    func fast() {
        var window = SendWindow()
        let first = window.maximumBytes
        Self.acknowledge(1 << 20, &window)
        #expect(window.maximumBytes > first)
        // A hundred MiB a second, for 100 ms, twice.
        #expect((19 << 20...21 << 20).contains(window.maximumBytes))
    }

    @Test("A slow peer gets less, but always enough for one append")
    func slow() {
        var window = SendWindow()
        Self.acknowledge(1 << 10, &window)
        #expect(window.maximumBytes == 1 << 20)
    }

    @Test("A peer that could have taken more keeps its window")
    func idle() {
        var window = SendWindow()
        let first = window.maximumBytes
        Self.acknowledge(1 << 10, &window, wasFull: false)
        #expect(window.maximumBytes == first)
    }

    @Test("Time in which nothing was in flight does not make a peer look slow")
    func pause() {
        var window = SendWindow()
        Self.acknowledge(1 << 20, &window)
        let before = window.maximumBytes
        window.restart()
        window.acknowledged(1 << 10, roundTrip: .milliseconds(50), wasFull: true, now: .seconds(60))
        #expect(window.maximumBytes == before)
    }
}
