import NIOCore
import Testing

@testable import RaftTransport

@Suite("Pings")
struct PingWatchTests {
    private func at(_ milliseconds: Int64) -> NIODeadline {
        .uptimeNanoseconds(1_000_000_000) + .milliseconds(milliseconds)
    }

    /// A watch that has measured this round trip.
    private func measured(_ roundTrip: Int64) -> PingWatch {
        var watch = PingWatch()
        let number = watch.sent(at: at(0))
        watch.received()
        watch.answered(number, at: at(roundTrip))
        return watch
    }

    @Test("The shortest of the last eight measurements counts")
    func roundTrip() {
        var watch = PingWatch()
        #expect(watch.roundTrip == nil)
        for (time, roundTrip) in [60, 12, 15, 90, 70, 70, 70, 70, 70, 70, 70].enumerated() {
            let sent = at(Int64(time) * 2000)
            let number = watch.sent(at: sent)
            watch.answered(number, at: sent + .milliseconds(Int64(roundTrip)))
            #expect(watch.roundTrip == .milliseconds([60, 12, 12, 12, 12, 12, 12, 12, 12, 15, 70][time]))
        }
    }

    @Test("Only the answer to the last ping is measured, and only once")
    func otherAnswers() {
        var watch = PingWatch()
        let first = watch.sent(at: at(0))
        let second = watch.sent(at: at(100))
        watch.answered(first, at: at(101))
        watch.answered(7, at: at(101))
        #expect(watch.roundTrip == nil)
        watch.answered(second, at: at(140))
        watch.answered(second, at: at(141))
        #expect(watch.roundTrip == .milliseconds(40))
    }

    @Test("While a call waits, silence is followed by a ping, and a ping without an answer by doubt")
    func doubt() {
        var watch = measured(60)
        #expect(watch.step(at: at(1000), lastRead: at(970), lastBacklog: at(0)) == .wait(.milliseconds(90)))
        #expect(watch.step(at: at(1090), lastRead: at(970), lastBacklog: at(0)) == .ping)
        _ = watch.sent(at: at(1090))
        #expect(watch.isUnanswered)
        #expect(watch.step(at: at(1190), lastRead: at(970), lastBacklog: at(0)) == .wait(.milliseconds(380)))
        #expect(watch.step(at: at(1570), lastRead: at(970), lastBacklog: at(0)) == .doubt)
        watch.received()
        #expect(watch.step(at: at(1580), lastRead: at(1575), lastBacklog: at(0)) == .wait(.milliseconds(115)))
    }

    @Test("The time until doubt grows with the round trip, from a third of a second to one second")
    func times() {
        for (roundTrip, total) in [(0, 350), (10, 380), (60, 600), (400, 1000)] as [(Int64, Int64)] {
            let watch = measured(roundTrip)
            #expect(watch.patience + watch.timeout == .milliseconds(total) + (roundTrip == 0 ? .nanoseconds(3) : .zero))
        }
        #expect(PingWatch().patience + PingWatch().timeout == .seconds(1))
    }

    @Test("On a slow network, a server that answers as fast as before is not in doubt")
    func slowNetwork() {
        for roundTrip in [700, 900, 3000] as [Int64] { #expect(measured(roundTrip).timeout > .milliseconds(roundTrip)) }
    }

    @Test("While bytes wait for the socket, a late answer means a full link and not a lost server")
    func backlog() {
        var watch = measured(10)
        _ = watch.sent(at: at(1000))
        #expect(watch.step(at: at(1400), lastRead: at(990), lastBacklog: at(0)) == .doubt)
        #expect(watch.step(at: at(1400), lastRead: at(990), lastBacklog: at(1300)) == .wait(.milliseconds(230)))
    }
}
