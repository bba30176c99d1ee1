internal import Raft

/// The timers of an application, in the order of their times and then in the order in which they were set.
///
/// The ``queue`` holds them, and is all that snapshots and digests need. An index finds them by their values. Only the
/// program's `==` can tell whether two timers are the same, so the index needs decoded timers. After a restore it is filled
/// for one owner at a time, when one of that owner's timers is first used.
struct TimerTable<Timer: Codable & Hashable & Sendable>: Sendable {
    /// A timer with its time. Digests, and snapshots below cluster version 5, depend on the names of its properties.
    struct Record: Codable {
        var timer: Timer
        var due: Int64

        var isHeld: Bool { LeaderTime(nanoseconds: due).isHeld }
    }

    /// Invariant: each row of the queue is either in `places` or in `undecoded`.
    private struct Index {
        var places: [Timer: TimerRow.Place] = [:]
        /// By owner.
        var undecoded: [UInt64: [TimerRow.Place]] = [:]
    }

    /// An owner with more timers has them decoded during a restore, so that no command has to wait for it.
    private static var maximumUndecodedCount: Int { 1000 }

    private(set) var queue = TimerQueue()
    /// Nil from the first entry that finds no lease.
    var leaseClock: LeaseClock?
    /// The number of the next timer that is set.
    private(set) var mark: UInt64 = 0
    /// Copies of the table share it until one of them changes. It has a lock because a lookup may fill it.
    private var index = Locked(Index())
    /// Why a saved timer could not be decoded.
    private let fault = Locked<String?>(nil)
    private let owner: (@Sendable (Timer) -> UInt64)?

    /// - Parameter owner: Returns a number that equal timers share in every process. Without it, all have one owner.
    init(owner: (@Sendable (Timer) -> UInt64)? = nil) { self.owner = owner }

    // MARK: Reading

    var count: Int { queue.count }
    /// The number of timers that wait for an operator.
    var heldCount: Int { queue.heldCount }
    var nextDue: LeaderTime? { queue.first?.due }

    /// An estimate of the memory: each timer's row and bytes, and its value there and in an index that is half full.
    var byteCount: Int {
        count * (2 * MemoryLayout<TimerRow>.stride + queue.meanSavedSize + 3 * MemoryLayout<Timer>.stride)
    }

    func dueTime(of timer: Timer) -> LeaderTime? {
        guard let leaseClock else { return place(of: timer)?.due }
        return place(of: timer).flatMap { queue[$0] }.map(leaseClock.dueTime)
    }

    private func place(of timer: Timer) -> TimerRow.Place? {
        decodeTimers(of: owner?(timer) ?? 0)
        return index.withLock { $0.places[timer] }
    }

    /// - Parameter substitute: Stands for the time that marks a held timer, unless it is nil.
    func dueTime(of timer: Timer, ifHeld substitute: LeaderTime?) -> LeaderTime? {
        guard let due = dueTime(of: timer) else { return nil }
        return due.isHeld ? substitute ?? due : due
    }

    /// Decodes all timers that a snapshot has brought. Prefer one of the narrower forms.
    var records: [Record] { records(in: queue.rows) }
    var heldRecords: [Record] { records(in: queue.heldRows) }
    func records(limit: Int) -> [Record] { records(in: queue.rows.prefix(limit)) }
    func records(dueThrough time: LeaderTime) -> [Record] { records(in: queue.rows.prefix { $0.place.due <= time }) }
    func records(of owner: UInt64) -> [Record] { records(in: queue.rows.filter { $0.owner == owner }) }

    func records(in rows: some Sequence<TimerRow>) -> [Record] { rows.compactMap(record) }

    // MARK: Changes

    /// - Parameter origin: see ``Origins``. A timer that is only moved keeps its own, as a backup has it.
    mutating func set(_ timer: Timer, at due: LeaderTime, lease: Int64 = 0, origin: @autoclosure () -> UInt64 = 0) {
        let owner = owner?(timer) ?? 0
        let place = TimerRow.Place(due: due, number: mark)
        mark += 1
        prepareIndex(for: owner)
        let oldPlace = index.withLock { $0.places.updateValue(place, forKey: timer) }
        let old = oldPlace.flatMap { queue.remove(at: $0) }
        queue.insert(TimerRow(timer, at: place, owner: owner, origin: old?.origin ?? origin(), lease: lease))
    }

    /// Like `set`, but a lease stays one.
    mutating func move(_ timer: Timer, to due: LeaderTime) {
        set(timer, at: due, lease: place(of: timer).flatMap { queue[$0] }?.lease ?? 0)
    }

    /// Moves the first timer, if it has come up but is a lease that has started again. Call it before `takeDue`.
    mutating func postponeRestartedLease(at now: LeaderTime) -> Bool {
        guard let leaseClock, let first = queue.first, first.due <= now, let row = queue[first] else { return false }
        let due = leaseClock.dueTime(of: row)
        guard due > first.due, let timer = record(in: row)?.timer else { return false }
        set(timer, at: due, lease: row.lease)
        return true
    }

    /// Call it for each entry while there is a ``leaseClock``.
    mutating func noteEntry(in term: Term, at time: LeaderTime, after previous: LeaderTime) {
        if queue.leaseCounts.isEmpty { leaseClock = nil }
        leaseClock?.noteEntry(in: term, at: time, after: previous)
    }

    mutating func cancel(_ timer: Timer) {
        if let place = removeFromIndex(timer) { queue.remove(at: place) }
    }

    /// Removes the first timer, if it is due and was set before `mark` was read.
    mutating func takeDue(at now: LeaderTime, setBefore mark: UInt64) -> (timer: Timer, origin: UInt64)? {
        guard let first = queue.first, first.due <= now, first.number < mark else { return nil }
        guard let timer = queue[first].flatMap(record)?.timer else { return nil }
        _ = removeFromIndex(timer)
        return (timer, queue.remove(at: first)?.origin ?? 0)
    }

    private mutating func removeFromIndex(_ timer: Timer) -> TimerRow.Place? {
        prepareIndex(for: owner?(timer) ?? 0)
        return index.withLock { index in
            defer { index.places.shrinkIfSparse() }
            return index.places.removeValue(forKey: timer)
        }
    }

    /// Afterwards the index has all timers of the owner, and no copy of the table shares it.
    private mutating func prepareIndex(for owner: UInt64) {
        if !isKnownUniquelyReferenced(&index) { index = Locked(index.withLock { $0 }) }
        decodeTimers(of: owner)
    }

    // MARK: Saved timers

    mutating func add(_ records: [Record]) {
        for record in records { set(record.timer, at: LeaderTime(nanoseconds: record.due)) }
    }

    /// Fills an empty table with the timers of a snapshot.
    ///
    /// - Parameter isOfThisProgram: Whether this build has written them. Otherwise each one is decoded now, which is the
    ///   test of a new release, and the next snapshot encodes it again, in this release's form.
    mutating func restore(_ saved: TimerQueue, isOfThisProgram: Bool) throws {
        guard isOfThisProgram else {
            for row in saved.rows {
                set(try row.timer(as: Timer.self), at: row.place.due, lease: row.lease, origin: row.origin)
            }
            return
        }
        var undecoded: [UInt64: [TimerRow.Place]] = [:]
        for row in saved.rows { undecoded[row.owner, default: []].append(row.place) }
        queue = saved
        mark = UInt64(saved.count)
        index = Locked(Index(undecoded: undecoded))
        for (owner, places) in undecoded where places.count > Self.maximumUndecodedCount { decodeTimers(of: owner) }
        try checkFault()
    }

    /// The methods that a program calls cannot throw, so the replica asks here before it answers.
    ///
    /// - Throws: If `init(from:)` has failed for bytes that it has read before. This replica may then differ from the others.
    func checkFault() throws(RaftError) {
        guard let reason = fault.withLock({ $0 }) else { return }
        throw RaftError(.corrupt, "a saved timer cannot be read: \(reason)")
    }

    private func decodeTimers(of owner: UInt64) {
        index.withLock { index in
            guard !index.undecoded.isEmpty, let places = index.undecoded.removeValue(forKey: owner) else { return }
            index.undecoded.shrinkIfSparse()
            for place in places {
                if let timer = queue[place].flatMap(record)?.timer { index.places[timer] = place }
            }
        }
    }

    private func record(in row: TimerRow) -> Record? {
        do {
            var record = try Record(row)
            if let leaseClock { record.due = leaseClock.dueTime(of: row).nanoseconds }
            return record
        } catch {
            fault.withLock { $0 = CodedValue.reason(error) }
            return nil
        }
    }
}

extension TimerTable.Record {
    init(_ row: TimerRow) throws { self.init(timer: try row.timer(as: Timer.self), due: row.place.due.nanoseconds) }
}
