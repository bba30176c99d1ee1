/// Searches for an order of the calls on one key that explains every answer.
///
/// This is the search of Wing and Gong with the memoization of Lowe ("Testing for linearizability", Lowe 2017). It goes
/// through the answers in the order in which they arrived (the levels), and lets a call take effect only when the next
/// answer needs it. A position consists of the state of the key, the calls in progress that have already taken effect,
/// and the calls with an unknown outcome that were used.
///
/// The search is depth-first, so checking a good history costs little more than reading it. Positions that lead nowhere
/// are remembered, so that the search of a bad history ends.
///
/// Each rule below preserves this property: if some order completes a position, then an order that is not longer
/// completes one of the positions that the search still examines. So it misses no explanation.
///
/// 1. A read that fits takes effect at once. It changes nothing, so it can be moved here from any later place in an
///    order.
/// 2. A put whose value no call can have found takes effect together with the next put, directly before it. If it is
///    moved there from a later place, the value before it stays at that place, and no call can notice the difference.
/// 3. Of two calls that do the same, the one with the earlier answer goes first; a call without an answer goes last. In
///    an order with the opposite sequence, the two can be exchanged.
/// 4. A call with an unknown outcome takes effect only if another call in progress needs its result. Otherwise the next
///    call to take effect is a put, and the order without the unknown call is just as good.
/// 5. A position is skipped if the search has examined another one with the same state and the same completed calls,
///    whose used unknown calls are a subset. An order that completes the skipped position completes that one, too.
/// 6. A state that no call can produce again is kept while reads of it remain. A position is given up if it needs a
///    state that no call can produce.
/// 7. Appending can only extend a text. If the current state is not a prefix of the value that a call will find, then a
///    put or a swap must first write a prefix of that value.
/// 8. All states that make no difference to any remaining call are treated as one state, ``RegisterStates/any``,
///    whatever is appended to them. A call with an unknown outcome need not lead there, unless a compare-and-swap
///    failed because of it.
struct RegisterSearch {
    typealias State = RegisterStates.State

    enum Outcome: Hashable {
        case explained
        /// No order of the calls explains the answers.
        case impossible
        case tooLong
    }

    private struct Position {
        var level: Int
        var state: State
        /// The calls that have taken effect, by slot.
        var done: BitSet
        /// The open calls that were used, by position.
        var used: BitSet
    }
    private struct Place: Hashable {
        let level: Int
        let state: State
        let done: BitSet
    }

    private var history: RegisterHistory
    private var stack: [Position] = []
    private var seen: [Place: [BitSet]] = [:]
    private(set) var stepCount = 0

    init(_ operations: [HistoryOperation]) { history = RegisterHistory(operations) }

    mutating func run(maximumStepCount: Int) -> Outcome {
        let start = Position(
            level: 0, state: RegisterStates.absent, done: BitSet(capacity: history.slotCount),
            used: BitSet(capacity: history.open.count))
        guard !history.answered.isEmpty, let first = settled(start) else { return .explained }
        stack.append(first)
        while let position = stack.popLast() {
            guard !isHopeless(position) else { continue }
            // Positions that advance to the next level are pushed last, so that they are examined first.
            var advanced: [Position] = []
            var others: [Position] = []
            for next in successors(of: position) {
                stepCount += 1
                guard let next = settled(next) else { return .explained }
                guard remember(next) else { continue }
                if next.level > position.level { advanced.append(next) } else { others.append(next) }
            }
            stack += others.reversed()
            stack += advanced.reversed()
            if stepCount > maximumStepCount { return .tooLong }
        }
        return .impossible
    }

    /// Applies rule 5. Returns false if the position need not be examined.
    private mutating func remember(_ position: Position) -> Bool {
        let place = Place(level: position.level, state: position.state, done: position.done)
        guard let before = seen[place] else {
            seen[place] = [position.used]
            return true
        }
        if before.contains(where: { $0.isSubset(of: position.used) }) { return false }
        seen[place] = before.filter { !position.used.isSubset(of: $0) } + [position.used]
        return true
    }

    /// Returns the position after every call that can take effect without a choice: it applies rule 1, and moves to the
    /// next level once the call of this level has taken effect. Returns nil after the last level.
    private mutating func settled(_ position: Position) -> Position? {
        var position = position
        while true {
            for place in history.active[position.level] {
                let call = history.answered[place]
                if call.action.isRead, !position.done.contains(call.slot),
                    history.apply(call.action, to: position.state) != nil
                {
                    position.done.insert(call.slot)
                }
            }
            let due = history.answered[position.level]
            guard position.done.contains(due.slot) else {
                if !isOfInterest(position.state, at: position) { position.state = RegisterStates.any }
                return position
            }
            position.done.remove(due.slot)
            position.level += 1
            if position.level == history.answered.count { return nil }
        }
    }

    // MARK: The next positions

    private mutating func successors(of position: Position) -> [Position] {
        var successors: [Position] = []
        var tried: [RegisterHistory.Action] = []
        for place in history.active[position.level] {
            let call = history.answered[place]
            guard !call.action.isRead, !position.done.contains(call.slot), !tried.contains(call.action) else {
                continue
            }
            tried.append(call.action)
            guard let state = history.apply(call.action, to: position.state) else { continue }
            var next = position
            next.state = state
            next.done.insert(call.slot)
            if case .put = call.action { absorb(into: &next) }
            successors.append(next)
        }
        for place in 0..<history.openCounts[position.level] where !position.used.contains(place) {
            let call = history.open[place]
            if let twin = call.twin, !position.used.contains(twin) { continue }
            guard !tried.contains(call.action), let state = history.apply(call.action, to: position.state),
                state != position.state, isNeeded(state, at: position)
            else { continue }
            var next = position
            next.state = state
            next.used.insert(place)
            if !history.hasFailedSwaps, !isOfInterest(state, at: next) { continue }
            if case .put = call.action { absorb(into: &next) }
            successors.append(next)
        }
        return successors
    }

    /// Applies rule 2 after a put.
    private func absorb(into position: inout Position) {
        for place in history.active[position.level] {
            let call = history.answered[place]
            if !position.done.contains(call.slot), history.isUnseen(call.action) { position.done.insert(call.slot) }
        }
    }

    /// Applies rule 8: whether a remaining call depends on whether the key holds `state`.
    private mutating func isOfInterest(_ state: State, at position: Position) -> Bool {
        if state == RegisterStates.any { return false }
        let (places, openPlaces) = history.interested(in: state)
        return isAvailable(places, openPlaces, at: position, by: .max)
    }

    /// Applies rule 4: whether a call in progress depends on `state` and could take effect on it.
    private func isNeeded(_ state: State, at position: Position) -> Bool {
        for place in history.active[position.level] {
            let call = history.answered[place]
            guard !position.done.contains(call.slot) else { continue }
            switch call.action {
            case .read(state), .append: return true
            case .swap(let from, _) where from == state: return true
            // This read could not take effect until now, because the key held the one state that it did not find.
            case .readOther(let other) where other != state: return true
            case .read, .readOther, .swap, .put: continue
            }
        }
        for place in 0..<history.openCounts[position.level] where !position.used.contains(place) {
            switch history.open[place].action {
            case .append: return true
            case .swap(let from, _) where from == state: return true
            case .swap, .put, .read, .readOther: continue
            }
        }
        return false
    }

    // MARK: Positions that lead nowhere

    /// Applies rules 6 and 7.
    private mutating func isHopeless(_ position: Position) -> Bool {
        if history.hasAppends { return cannotGrow(position) }
        if let target = history.answered[position.level].action.found, target != position.state,
            !canBeMade(target, from: position, by: position.level)
        {
            return true
        }
        guard !canBeMade(position.state, from: position, by: history.answered.count - 1) else { return false }
        // All calls in progress that fit have taken effect. The remaining ones begin later and must find this state.
        if isLeft(history.readers[position.state], at: position, moreThan: 0) { return true }
        return isLeft(history.swappers[position.state], at: position, moreThan: 1)
    }

    private func isDone(_ call: RegisterHistory.Answered, at position: Position) -> Bool {
        call.level < position.level || call.firstLevel <= position.level && position.done.contains(call.slot)
    }

    /// Whether more than `limit` of these calls have not taken effect.
    private func isLeft(_ places: [Int]?, at position: Position, moreThan limit: Int) -> Bool {
        guard let places else { return false }
        var count = 0
        for place in places.reversed() {
            if place < position.level { return false }
            if !isDone(history.answered[place], at: position) {
                count += 1
                if count > limit { return true }
            }
        }
        return false
    }

    /// Whether a call that has not taken effect, and began by `level`, produces `state`.
    private func canBeMade(_ state: State, from position: Position, by level: Int) -> Bool {
        isAvailable(history.makers[state, default: []], history.openMakers[state, default: []], at: position, by: level)
    }

    private func isAvailable(_ places: [Int], _ openPlaces: [Int], at position: Position, by level: Int) -> Bool {
        for place in places.reversed() {
            if place < position.level { break }
            let call = history.answered[place]
            if call.firstLevel <= level, !isDone(call, at: position) { return true }
        }
        return openPlaces.contains { history.open[$0].firstLevel <= level && !position.used.contains($0) }
    }

    /// How many of the next calls that find a state are examined.
    private static let foresight = 8

    /// Applies rule 7.
    private mutating func cannotGrow(_ position: Position) -> Bool {
        let finders = history.finders
        var (low, high) = (0, finders.count)
        while low < high {
            let middle = (low + high) / 2
            if finders[middle] < position.level { low = middle + 1 } else { high = middle }
        }
        var left = Self.foresight
        while low < finders.count, left > 0 {
            let call = history.answered[finders[low]]
            low += 1
            guard !isDone(call, at: position), let target = call.action.found else { continue }
            left -= 1
            if history.states.isPrefix(position.state, of: target) { continue }
            let (places, openPlaces) = history.beginners(of: target)
            if !isAvailable(places, openPlaces, at: position, by: call.level) { return true }
        }
        return false
    }
}
