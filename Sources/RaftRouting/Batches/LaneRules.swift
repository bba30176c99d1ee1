/// Decides which calls for one group travel together, and when. Pure.
///
/// While few calls are on their way, the next one leaves at once. Otherwise it waits until a batch ends, or the waiting
/// calls fill one. A call that does not fit leaves alone, and the lane does not wait for it.
///
/// Invariant: no call waits, here or for its batch, beyond its deadline. So only batches need a timer.
struct LaneRules<Call: Sendable> {
    struct Batch {
        let number: Int
        let calls: [Call]
        /// When its calls must go on without it.
        let deadline: Duration
        /// Until when any of them can use its answer.
        let lastDeadline: Duration
    }

    /// The calls that leave the lane now.
    struct Departure {
        var batch: Batch?
        var alone: [Call] = []
    }

    enum End {
        case answered
        /// The node has failed all calls, or could not be asked. The waiting ones look for another.
        case failed
        /// The node runs a release without batches.
        case unsupported
    }

    static var maximumCallBytes: Int { 16 << 10 }
    /// A batch with so many bytes is full.
    static var fullBytes: Int { 32 << 10 }
    /// For how long calls go alone after ``End/unsupported``.
    static var pause: Duration { .seconds(30) }

    /// That of the last connection.
    var roundTrip = Duration.zero
    private let attemptTimeout: Duration
    private var waiting: [(call: Call, byteCount: Int, deadline: Duration)] = []
    private var waitingBytes = 0
    private var sent: [(number: Int, count: Int, deadline: Duration)] = []
    private var sentCount = 0
    private var lastNumber = 0
    private var pausedUntil = Duration.zero

    init(attemptTimeout: Duration) { self.attemptTimeout = attemptTimeout }

    var waitingCount: Int { waiting.count }

    /// Waiting costs up to a round trip, and saves little for a few calls.
    private var sendsAtOnce: Bool { sentCount < (roundTrip < .milliseconds(10) ? 4 : 64) }

    /// Returns nil if the call waits.
    mutating func add(_ call: Call, byteCount: Int, deadline: Duration, now: Duration) -> Departure? {
        let sendsAtOnce = sendsAtOnce
        guard byteCount <= Self.maximumCallBytes, now >= pausedUntil,
            sendsAtOnce || sent.allSatisfy({ $0.deadline <= deadline })
        else { return Departure(alone: [call]) }
        waiting.append((call, byteCount, deadline))
        waitingBytes += byteCount
        let isFull = waitingCount >= ClientMethods.maximumBatchCount || waitingBytes >= Self.fullBytes
        return sendsAtOnce || isFull ? depart(now) : nil
    }

    mutating func end(_ number: Int, _ end: End, now: Duration) -> Departure {
        if let at = sent.firstIndex(where: { $0.number == number }) { sentCount -= sent.remove(at: at).count }
        if end == .unsupported { pausedUntil = now + Self.pause }
        guard end == .answered else {
            defer { clear() }
            return Departure(alone: waiting.map(\.call))
        }
        return sendsAtOnce ? depart(now) : Departure()
    }

    /// Removes a call that still waits, and returns whether it did.
    mutating func remove(where isCall: (Call) -> Bool) -> Bool {
        guard let at = waiting.firstIndex(where: { isCall($0.call) }) else { return false }
        waitingBytes -= waiting.remove(at: at).byteCount
        return true
    }

    /// A batch ends at the earliest deadline of its calls. So a call with less than half the time of others goes alone.
    private mutating func depart(_ now: Duration) -> Departure {
        guard let latest = waiting.lazy.map(\.deadline).max() else { return Departure() }
        defer { clear() }
        var deadline = min(latest, now + attemptTimeout)
        let earliest = now + max((deadline - now) / 2, .nanoseconds(1))
        var (calls, alone): ([Call], [Call]) = ([], [])
        calls.reserveCapacity(waiting.count)
        for item in waiting {
            if item.deadline < earliest {
                alone.append(item.call)
            } else {
                calls.append(item.call)
                deadline = min(deadline, item.deadline)
            }
        }
        guard !calls.isEmpty else { return Departure(alone: alone) }
        lastNumber += 1
        sent.append((lastNumber, calls.count, deadline))
        sentCount += calls.count
        return Departure(
            batch: Batch(number: lastNumber, calls: calls, deadline: deadline, lastDeadline: latest), alone: alone)
    }

    private mutating func clear() {
        waiting.removeAll(keepingCapacity: true)
        waitingBytes = 0
    }
}
