/// Decides which calls for one group travel together, and when. Pure.
///
/// While few calls are on their way, the next one leaves at once. Otherwise it waits as ``Pace`` says, or until the waiting
/// calls fill a batch. A call that does not fit leaves alone, and the lane does not wait for it.
///
/// Many callers make their next call as soon as they have an answer. In an idle lane the first of these would leave one by
/// one, and the others would miss a round. So an answered batch may keep its place for a moment, to gather the next calls.
///
/// Invariant: no call waits, here or for its batch, beyond its deadline, or ``deadlineTolerance`` after it if it cannot be
/// repeated. So only batches need a timer.
struct LaneRules<Call: Sendable> {
    /// What a call waits for.
    enum Pace {
        /// The end of a batch. A program's calls are spread over many groups, so that few of them arrive together.
        case rounds
        /// The next turn of the connection's thread, for which a single call would wait too. Writes of keys may not be safe
        /// to repeat, and then their batch waits for a silent node until its deadline. No call may be stuck behind it.
        case turns
    }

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
        /// Whether ``LaneRules/depart(_:)`` must be called in the next turn of the connection's thread.
        var needsTurn = false
    }

    enum End {
        case answered
        /// The node has failed all calls, or could not be asked. The waiting ones look for another.
        case failed
    }

    private struct Waiting {
        let call: Call
        let byteCount: Int
        let deadline: Duration
    }

    private struct Sent {
        let number: Int
        let count: Int
        let sentAt: Duration
        let deadline: Duration
    }

    /// An answered batch that keeps its place in the lane.
    private struct Gathering {
        let number: Int
        /// After so many further calls it gives up that place.
        var awaitedCount: Int
    }

    /// Batches save little for fewer calls than this.
    static var busyCount: Int { 4 }
    /// The longest time for which an answered batch gathers the next calls.
    static var longestGathering: Duration { .milliseconds(5) }
    /// By how much the deadlines in a batch may differ if its calls cannot be repeated.
    static var deadlineTolerance: Duration { .milliseconds(10) }
    /// With so many calls in batches, further ones bypass the lane, so that the connection's limit of calls makes them wait.
    static var maximumSentCount: Int { 2048 }

    /// That of the last connection.
    var roundTrip = Duration.zero
    /// Lower in an overload.
    var maximumBatchCount = Int.max
    private let pace: Pace
    private let attemptTimeout: Duration?
    private var waiting: [Waiting] = []
    private var waitingBytes = 0
    /// The deadlines with which a call can join the waiting ones; nil for any.
    private var sharedDeadlines: ClosedRange<Duration>?
    private var sent: [Sent] = []
    private var sentCount = 0
    private var gathering: Gathering?
    private var bypassCount = 0
    private var lastNumber = 0

    /// - Parameter attemptTimeout: nil if the calls cannot be repeated, so that their only attempt gets all their time. That
    ///   needs ``Pace/turns``.
    init(_ pace: Pace = .rounds, attemptTimeout: Duration?) {
        self.pace = pace
        self.attemptTimeout = attemptTimeout
    }

    var waitingCount: Int { waiting.count }

    var maximumCallBytes: Int { pace == .rounds ? 16 << 10 : WriteBatchRequest.maximumRequestBytes }

    /// A batch with this many bytes is full. One of writes stays below 16 KiB, above which it would queue with large requests.
    private var fullBytes: Int { pace == .rounds ? 32 << 10 : 12_000 }

    /// Waiting for a round costs up to a round trip, so more calls leave at once if that is long.
    private var atOnceCount: Int { roundTrip >= .milliseconds(10) ? 64 : Self.busyCount }

    private var sendsAtOnce: Bool { pace == .rounds && sentCount < atOnceCount }

    /// Returns whether a call should go alone without entering the lane, which is cheaper than a batch of one. It then counts
    /// as on its way until ``endBypass()``.
    mutating func beginBypass(byteCount: Int) -> Bool {
        let isBusy = !waiting.isEmpty || sentCount + bypassCount >= Self.busyCount
        if isBusy, sentCount < Self.maximumSentCount, byteCount <= maximumCallBytes { return false }
        bypassCount += 1
        return true
    }

    mutating func endBypass() { bypassCount -= 1 }

    /// Returns nil if the call waits, and there is nothing to do.
    mutating func add(_ call: Call, byteCount: Int, deadline: Duration, now: Duration) -> Departure? {
        guard byteCount <= maximumCallBytes, canWait(until: deadline) else { return Departure(alone: [call]) }
        let earlier = sharedDeadlines?.contains(deadline) == false ? depart(now) : nil
        waiting.append(Waiting(call: call, byteCount: byteCount, deadline: deadline))
        waitingBytes += byteCount
        if pace == .turns, waitingCount == 1 {
            if attemptTimeout == nil {
                // Threads may arrive here in another order than they have read the clock.
                let earliest = deadline - .milliseconds(1)
                sharedDeadlines = earliest...earliest + Self.deadlineTolerance
            }
            var departure = earlier ?? Departure()
            departure.needsTurn = true
            return departure
        }
        gathering?.awaitedCount -= 1
        if let gathering, gathering.awaitedCount == 0 { removeBatch(gathering.number) }
        let isFull =
            waitingCount >= min(maximumBatchCount, ClientMethods.maximumBatchCount) || waitingBytes >= fullBytes
        return sendsAtOnce || isFull ? depart(now) : nil
    }

    private func canWait(until deadline: Duration) -> Bool {
        pace == .turns || sendsAtOnce || sent.allSatisfy { $0.deadline <= deadline }
    }

    /// Lets an answered batch keep its place until as many calls have arrived as it has answered.
    ///
    /// - Returns: the time after which ``end(_:_:now:)`` must be called in any case; nil to call it now. It is at most an
    ///   eighth of the batch's round, which limits the loss if the calls do not come, and ends before the batch's deadline.
    mutating func beginGathering(after number: Int, now: Duration) -> Duration? {
        guard pace == .rounds, gathering == nil, let batch = sent.first(where: { $0.number == number }) else {
            return nil
        }
        let freesLane = !sendsAtOnce && sentCount - batch.count < atOnceCount
        guard freesLane, batch.count >= Self.busyCount else { return nil }
        let span = min(now - batch.sentAt, batch.deadline - now)
        let time = min(Duration(attoseconds: span.attoseconds >> 3), Self.longestGathering)
        guard time > .zero else { return nil }
        gathering = Gathering(number: number, awaitedCount: batch.count)
        return time
    }

    private mutating func removeBatch(_ number: Int) {
        if gathering?.number == number { gathering = nil }
        if let at = sent.firstIndex(where: { $0.number == number }) { sentCount -= sent.remove(at: at).count }
    }

    mutating func end(_ number: Int, _ end: End, now: Duration) -> Departure {
        removeBatch(number)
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

    /// Lets all waiting calls leave.
    ///
    /// A batch of repeatable calls ends at their earliest deadline. So a call with less than half the time of others goes alone.
    mutating func depart(_ now: Duration) -> Departure {
        guard let latest = waiting.lazy.map(\.deadline).max() else { return Departure() }
        defer { clear() }
        var deadline = attemptTimeout.map { min(latest, now + $0) } ?? latest
        let longest = deadline
        var calls: [Call] = []
        var alone: [Call] = []
        calls.reserveCapacity(waiting.count)
        for item in waiting {
            // This avoids the division of a `Duration`, which is slow.
            if item.deadline <= now || item.deadline < longest && item.deadline - now < longest - item.deadline {
                alone.append(item.call)
            } else {
                calls.append(item.call)
                if attemptTimeout != nil { deadline = min(deadline, item.deadline) }
            }
        }
        guard !calls.isEmpty else { return Departure(alone: alone) }
        lastNumber += 1
        sent.append(Sent(number: lastNumber, count: calls.count, sentAt: now, deadline: deadline))
        sentCount += calls.count
        return Departure(
            batch: Batch(number: lastNumber, calls: calls, deadline: deadline, lastDeadline: latest), alone: alone)
    }

    private mutating func clear() {
        waiting.removeAll(keepingCapacity: true)
        waitingBytes = 0
        sharedDeadlines = nil
    }
}
