internal import DequeModule
internal import HeapModule

/// Ends pending calls at their deadlines, with one timer on the node's loop for any number of calls.
///
/// Settled calls are removed lazily; at most about half of the stored calls are stale. A timer cannot be cancelled. To
/// keep the number of timers small, none runs longer than `reach`, and none is set while an earlier one is pending.
final class Deadlines: Sendable {
    private struct Entry: Comparable, Sendable {
        let due: Instant
        /// Calls with the same deadline end in the order in which they were added.
        let number: UInt64
        let call: PendingCall
        let text: StaticString
        let timeout: Duration
        let outcome: RaftError.Outcome

        var error: RaftError { RaftError(.deadlineExceeded, "\(text) within \(timeout)", outcome: outcome) }

        func failsLike(_ other: Entry) -> Bool {
            text.utf8Start == other.text.utf8Start && timeout == other.timeout && outcome == other.outcome
        }

        static func < (a: Entry, b: Entry) -> Bool { (a.due, a.number) < (b.due, b.number) }
        static func == (a: Entry, b: Entry) -> Bool { a.number == b.number }
    }
    private struct State: Sendable {
        /// Sorted by deadline. Most callers use the same timeout, so their calls arrive in this order.
        var orderly: Deque<Entry> = []
        /// Calls whose deadline was far out of that order.
        var others = Heap<Entry>()
        var number: UInt64 = 0
        /// The times of the timers that have not fired yet.
        var timers = Heap<Instant>()
        /// The number of calls at which settled ones are removed.
        var limit = 64
        var shrunkAt = Instant.zero

        var count: Int { orderly.count + others.count }

        var earliest: Entry? {
            guard let first = orderly.first, let other = others.min else { return orderly.first ?? others.min }
            return min(first, other)
        }

        /// The deadline of ``earliest``. Reading it directly avoids a copy of the entry, and so the reference counting
        /// of its call.
        private var earliestDue: Instant? {
            guard let first = orderly.first?.due, let other = others.min?.due else {
                return orderly.first?.due ?? others.min?.due
            }
            return min(first, other)
        }

        mutating func insert(_ entry: Entry) {
            var place = orderly.count
            // The new entry has the highest number, so it goes after those with the same deadline.
            if place == 0 || orderly[place - 1].due <= entry.due { return orderly.append(entry) }
            let lowest = max(0, place - Deadlines.searched)
            while place > lowest, entry < orderly[place - 1] { place -= 1 }
            if place == 0 || orderly[place - 1] < entry {
                orderly.insert(entry, at: place)
            } else {
                others.insert(entry)
            }
        }

        mutating func removeEarliest() {
            if let other = others.min, orderly.first.map({ other < $0 }) ?? true {
                others.removeMin()
            } else {
                orderly.removeFirst()
            }
        }

        mutating func dropSettled() {
            orderly.removeAll { $0.call.isSettled }
            others = Heap(others.unordered.filter { !$0.call.isSettled })
        }

        /// Returns the memory of a burst of calls, also if one with an early deadline still waits.
        mutating func shrink(at now: Instant) {
            guard limit > 4096, count == 0 || now - shrunkAt >= Deadlines.reach else { return }
            shrunkAt = now
            guard isMostlyStale else { return }
            dropSettled()
            orderly = Deque(Array(orderly))
            limit = max(64, 2 * count)
        }

        /// Looks only at some calls, because the node's loop must not walk those of all waiting callers again and again.
        private var isMostlyStale: Bool {
            guard count > limit / 8 else { return true }
            let unordered = others.unordered
            let samples = stride(from: 0, to: count, by: count / 32).map { place in
                place < orderly.count ? orderly[place] : unordered[place - orderly.count]
            }
            return 2 * samples.count(where: \.call.isSettled) > samples.count
        }

        /// Reserves the next timer and returns its time. Nil if the existing timers are enough.
        mutating func arm(at now: Instant) -> Instant? {
            guard let earliestDue else { return nil }
            let due = min(max(earliestDue, now), now + Deadlines.reach)
            if let earliest = timers.min, earliest <= due { return nil }
            timers.insert(due)
            return due
        }
    }
    private static let reach = Duration.seconds(1)
    /// How many places from the end to search for the position of a new entry.
    private static let searched = 16
    let loop: any Loop
    private let state = Locked(State())

    init(loop: any Loop) { self.loop = loop }

    /// The number of stored calls. For tests.
    var count: Int { state.withLock { $0.count } }
    /// The number of pending timers. For tests.
    var timerCount: Int { state.withLock { $0.timers.count } }

    /// Fails `call` at its deadline, unless it is settled by then.
    ///
    /// - Parameters:
    ///   - timeout: The time from now; zero or less means almost immediately. Nil sets no deadline.
    ///   - start: When the timeout has begun, if that was before now.
    ///   - text: What did not happen, for the error message, such as "there was no result".
    func add(
        _ call: PendingCall, within timeout: Duration?, since start: Instant? = nil, _ text: StaticString,
        outcome: RaftError.Outcome = .nothingHappened
    ) {
        guard let timeout, !call.isSettled else { return }
        let delay = timeout.bounded
        let now = loop.now
        let next = state.withLock { state in
            if state.count >= state.limit {
                state.dropSettled()
                state.limit = max(64, 2 * state.count)
            }
            state.number += 1
            state.insert(
                Entry(
                    due: (start ?? now) + delay, number: state.number, call: call, text: text, timeout: timeout,
                    outcome: outcome))
            return state.arm(at: now)
        }
        if let next { arm(next, at: now) }
    }

    private func arm(_ due: Instant, at now: Instant) {
        loop.after(due - now, AwaitedBlock({ [self] in fire() }, ifEnded: { [self] in removeAll() }))
    }

    /// A stored call can refer to its node, which would then never be freed. The node answers its calls when it ends.
    private func removeAll() { _ = state.withLock { exchange(&$0, with: State()) } }

    /// Ends every stored call now, in the order of the deadlines.
    func failAll(with error: RaftError) {
        let stored = state.withLock { exchange(&$0, with: State()) }
        for entry in (Array(stored.orderly) + stored.others.unordered).sorted() { entry.call.fail(error) }
    }

    private func fire() {
        let now = loop.now
        var late: [Entry] = []
        let next = state.withLock { state -> Instant? in
            // The timer that fires is always the earliest.
            _ = state.timers.popMin()
            while let first = state.earliest, first.due <= now || first.call.isSettled {
                state.removeEarliest()
                late.append(first)
            }
            state.shrink(at: now)
            return state.arm(at: now)
        }
        if let next { arm(next, at: now) }
        // In an overload many calls end alike, and the text of their error would take most of the loop's time.
        var last: (entry: Entry, error: RaftError)?
        for entry in late where !entry.call.isSettled {
            if last?.entry.failsLike(entry) != true { last = (entry, entry.error) }
            if let last { entry.call.fail(last.error) }
        }
    }
}
