internal import NIOCore

/// Measures the round trip to the other side by pings, and notices when it stops answering. Pure.
///
/// A call may take long, but a ping is answered at once. So pings tell a slow call from a lost server.
struct PingWatch {
    enum Step: Hashable {
        /// Nothing is wrong; check again after this time.
        case wait(TimeAmount)
        /// Ask whether the other side is still there.
        case ping
        /// It does not answer.
        case doubt
    }

    private static let maximumCount = 8
    /// The latest measurements, in no particular order.
    private var samples: [TimeAmount] = []
    private var next = 0
    /// The shortest of them: the way itself, without any waiting. Nil before the first one.
    private(set) var roundTrip: TimeAmount?
    /// When the last ping was sent.
    private(set) var lastPing = NIODeadline.uptimeNanoseconds(0)
    private var isMeasuring = false
    /// Since when a ping waits, without a byte from the other side. Nil if none does.
    private var unansweredSince: NIODeadline?

    /// Whether a ping was sent after which nothing has arrived.
    var isUnanswered: Bool { unansweredSince != nil }

    /// After this long without a byte, a ping is due if a call waits.
    var patience: TimeAmount {
        roundTrip.map { min(max($0 * 2, .milliseconds(50)), .milliseconds(250)) } ?? .milliseconds(250)
    }

    /// After this long without an answer to a ping, the other side is in doubt.
    ///
    /// A busy machine may need a quarter of a second, and so does TCP to repeat a lost packet, beside its round trips.
    /// It is always longer than a round trip, or a client on a slow network would abandon every call.
    var timeout: TimeAmount {
        guard let roundTrip else { return .milliseconds(750) }
        let usual = min(roundTrip * 3 + .milliseconds(300), .milliseconds(750))
        return max(usual, .nanoseconds(roundTrip.nanoseconds / 2 * 3))
    }

    /// - Returns: the number of the ping.
    mutating func sent(at now: NIODeadline) -> UInt64 {
        lastPing = now
        isMeasuring = true
        if unansweredSince == nil { unansweredSince = now }
        return now.uptimeNanoseconds
    }

    /// Bytes have arrived, so the other side is alive.
    mutating func received() { unansweredSince = nil }

    /// Measures the last ping. Answers to earlier ones, and numbers that were never sent, do not count.
    mutating func answered(_ number: UInt64, at now: NIODeadline) {
        guard isMeasuring, number == lastPing.uptimeNanoseconds else { return }
        isMeasuring = false
        let sample = max(now - lastPing, .nanoseconds(1))
        if samples.count < Self.maximumCount { samples.append(sample) } else { samples[next] = sample }
        next = (next + 1) % Self.maximumCount
        roundTrip = samples.min()
    }

    /// Decides what to do while a call or a ping waits.
    ///
    /// - Parameter lastBacklog: when the socket last took bytes while others waited behind them. A ping on a full link
    ///   takes longer.
    func step(at now: NIODeadline, lastRead: NIODeadline, lastBacklog: NIODeadline) -> Step {
        if let unansweredSince {
            let left = timeout - (now - max(unansweredSince, lastBacklog))
            return left > .zero ? .wait(left) : .doubt
        }
        let left = patience - (now - lastRead)
        return left > .zero ? .wait(left) : .ping
    }
}
