/// The time that messages to a peer and back take, measured by heartbeats. Their replies wait for no disk.
struct RoundTrip: Sendable {
    /// A peer with at least this round trip counts as being in another data center.
    static var farAway: Duration { .milliseconds(2) }
    private static let maximumCount = 32
    /// Reads can cause thousands of heartbeats per second. So many measurements would cost time and cover only a moment.
    private static let spacing = Duration.milliseconds(20)
    private struct Sample {
        let measured: Duration
        /// The same, unless the heartbeat has waited in a queue that the leader has filled itself.
        let unqueued: Duration
    }
    /// The latest measurements, in no particular order.
    private var samples: [Sample] = []
    private var next = 0
    /// The shortest of them: the way itself, without any waiting. Nil before the first one.
    private(set) var shortest: Duration?
    /// The heartbeat whose reply is the next measurement.
    private var awaited: (round: UInt64, since: Instant)?
    private var isAwaitedQueued = false
    private var lastRound: UInt64 = 0
    /// When a measurement last began.
    private var begunAt: Instant?
    /// Load can lengthen all of `samples`, so a round trip below ``farAway`` is remembered for longer.
    private static let nearPeriod = Duration.seconds(60)
    private var nearAt: Instant?

    var wasNearRecently: Bool { nearAt != nil }

    mutating func noteNear(now: Instant) { nearAt = now }

    /// Only the first heartbeat of a round is measured: its reply cannot be taken for that of another one.
    ///
    /// - Returns: Whether this one is measured.
    @discardableResult
    mutating func sent(round: UInt64, now: Instant) -> Bool {
        guard round > lastRound else { return false }
        lastRound = round
        guard awaited == nil, begunAt.map({ now - $0 >= Self.spacing }) ?? true else { return false }
        awaited = (round, now)
        isAwaitedQueued = false
        begunAt = now
        return true
    }

    /// The heartbeat that is being measured waits behind other data, so it cannot show that the way has become longer.
    mutating func noteQueued() { isAwaitedQueued = true }

    mutating func answered(round: UInt64, now: Instant) {
        guard let awaited, round >= awaited.round else { return }
        self.awaited = nil
        // A reply to a later round says only that the time is below this.
        guard round == awaited.round else { return }
        let time = now - awaited.since
        let known = isAwaitedQueued ? samples.lazy.map(\.unqueued).min() : nil
        let sample = Sample(measured: time, unqueued: min(time, known ?? time))
        if samples.count < Self.maximumCount { samples.append(sample) } else { samples[next] = sample }
        next = (next + 1) % Self.maximumCount
        shortest = samples.lazy.map(\.measured).min()
        if time < Self.farAway { noteNear(now: now) }
        if let since = nearAt, now - since > Self.nearPeriod { nearAt = nil }
    }

    /// Forgets a heartbeat whose reply will not come. The peer may return in another place.
    mutating func streamEnded() {
        awaited = nil
        nearAt = nil
    }

    /// The time that nine of ten messages need at most, or nil if too few were measured. The rest were probably lost once
    /// and sent again.
    var longest: Duration? {
        guard samples.count >= 8 else { return nil }
        return samples.map(\.unqueued).sorted()[samples.count * 9 / 10 - 1]
    }
}

/// How many bytes of entries to send to a peer before it answers: twice what it takes in while an answer is under way, so
/// that a long link stays full and a slow one holds no long queue.
struct SendWindow: Sendable {
    /// What a peer gets before its speed is known.
    private static let first = 4 << 20
    private var since: Instant?
    private var bytes = 0
    private(set) var maximumBytes = SendWindow.first

    /// - Parameter wasFull: Whether entries waited for this answer. Otherwise the peer could have taken more.
    mutating func acknowledged(_ count: Int, roundTrip: Duration?, wasFull: Bool, now: Instant) {
        guard let since else {
            self.since = now
            return
        }
        bytes += count
        let (elapsed, delay) = (now - since, max(roundTrip ?? .zero, .milliseconds(20)))
        guard elapsed >= delay else { return }
        // An acknowledgement waits for the disk as well as for the way, hence the addition.
        let taken = Int(Double(bytes) * ((delay + .milliseconds(50)) / elapsed)) * 2
        if taken > maximumBytes || wasFull { maximumBytes = max(taken, maximumBytes / 2, 1 << 20) }
        self.since = now
        bytes = 0
    }

    /// Begins to measure anew, because nothing is in flight.
    mutating func restart() { (since, bytes) = (nil, 0) }
}
