internal import HeapModule

/// The timers of an application, in the order of their times and then in the order in which they were set.
struct TimerTable<Timer: Codable & Hashable & Sendable>: Sendable {
    /// A timer as a snapshot holds it.
    struct Record: Codable {
        var timer: Timer
        var due: Int64

        var isHeld: Bool { LeaderTime(nanoseconds: due).isHeld }
    }
    private struct Slot: Comparable {
        let due: LeaderTime
        let number: UInt64
        let timer: Timer

        static func < (a: Slot, b: Slot) -> Bool { (a.due, a.number) < (b.due, b.number) }
        static func == (a: Slot, b: Slot) -> Bool { a.number == b.number }
    }

    private var current: [Timer: (due: LeaderTime, number: UInt64)] = [:]
    /// Also holds slots that were moved or cancelled, but never as its first.
    private var queue = Heap<Slot>()
    /// The number of the next slot.
    private(set) var mark: UInt64 = 0

    /// The number of timers that wait for an operator.
    private(set) var heldCount = 0

    init(_ records: [Record] = []) {
        for record in records { set(record.timer, at: LeaderTime(nanoseconds: record.due)) }
    }

    var records: [Record] {
        queue.unordered.filter(isCurrent).sorted().map { Record(timer: $0.timer, due: $0.due.nanoseconds) }
    }

    var count: Int { current.count }
    var slotCount: Int { queue.count }
    var nextDue: LeaderTime? { queue.min?.due }
    func dueTime(of timer: Timer) -> LeaderTime? { current[timer]?.due }

    mutating func set(_ timer: Timer, at due: LeaderTime) {
        if current.updateValue((due, mark), forKey: timer)?.due.isHeld == true { heldCount -= 1 }
        if due.isHeld { heldCount += 1 }
        queue.insert(Slot(due: due, number: mark, timer: timer))
        mark += 1
        dropOldSlots()
    }

    mutating func cancel(_ timer: Timer) {
        if current.removeValue(forKey: timer)?.due.isHeld == true { heldCount -= 1 }
        dropOldSlots()
    }

    /// Removes the first timer, if it is due and was set before `mark` was read.
    mutating func takeDue(at now: LeaderTime, setBefore mark: UInt64) -> Timer? {
        guard let first = queue.min, first.due <= now, first.number < mark else { return nil }
        cancel(first.timer)
        return first.timer
    }

    private func isCurrent(_ slot: Slot) -> Bool { current[slot.timer]?.number == slot.number }

    private mutating func dropOldSlots() {
        if queue.count > 2 * current.count + 16 { queue = Heap(queue.unordered.filter(isCurrent)) }
        while let first = queue.min, !isCurrent(first) { queue.removeMin() }
    }
}
