internal import DequeModule
internal import HeapModule
internal import Raft

/// The effects that share slots, and the order in which they get them. Pure.
struct EffectQueue {
    private struct Retry: Comparable {
        let due: Instant
        let id: EffectID
        static func < (a: Retry, b: Retry) -> Bool { (a.due, a.id) < (b.due, b.id) }
    }

    /// Enough for the effects that are requested between two polls of the state, however long a run of commands is.
    static let maximumPreparedCount = 8192

    /// Nil for the performer's limit.
    var maximumConcurrent: Int?
    private var new = Deque<EffectID>()
    /// How many of the first `new` ones ``prepare()`` has returned.
    private var preparedCount = 0
    private var retries = Heap<Retry>()
    private var runningCount = 0
    private var runningRetryCount = 0
    /// New effects and retries take turns, so that neither starves the other.
    private var prefersRetry = false

    var isIdle: Bool { runningCount == 0 && new.isEmpty && retries.isEmpty }

    mutating func append(_ id: EffectID) { new.append(id) }
    mutating func retry(_ id: EffectID, at due: Instant) { retries.insert(Retry(due: due, id: id)) }

    /// Returns the new effects that get a slot soon, each only once. The caller keeps their values ready.
    mutating func prepare() -> [EffectID] {
        let start = preparedCount
        preparedCount = min(new.count, Self.maximumPreparedCount)
        return Array(new[start..<preparedCount])
    }

    /// Removes the effect that gets the next slot; nil if there is no such effect, or no slot.
    ///
    /// - Parameter onlyPrepared: whether the other new effects must wait.
    mutating func next(now: Instant, usualSlotCount: Int, onlyPrepared: Bool = false) -> EffectID? {
        guard runningCount < slotCount(usualSlotCount) else { return nil }
        let hasRetry = nextRetry(usualSlotCount: usualSlotCount).map { $0 <= now } ?? false
        prefersRetry.toggle()
        if hasRetry, prefersRetry || new.isEmpty { return retries.removeMin().id }
        if onlyPrepared, preparedCount == 0 { return nil }
        preparedCount = max(preparedCount - 1, 0)
        return new.popFirst()
    }

    /// When the next retry is due, if it would get a slot.
    func nextRetry(usualSlotCount: Int) -> Instant? {
        let count = slotCount(usualSlotCount)
        // Effects that time out again and again would otherwise come to hold every slot.
        return runningCount < count && runningRetryCount < max(count / 2, 1) ? retries.min?.due : nil
    }

    mutating func takeSlot(isRetry: Bool) {
        runningCount += 1
        if isRetry { runningRetryCount += 1 }
    }

    mutating func freeSlot(isRetry: Bool) {
        runningCount -= 1
        if isRetry { runningRetryCount -= 1 }
    }

    /// - Parameter usual: 0 while nothing runs effects.
    private func slotCount(_ usual: Int) -> Int { usual == 0 ? 0 : max(maximumConcurrent ?? usual, 1) }
}
