/// The calls on one key, prepared for ``RegisterSearch``: as actions on numbered states, in the order of their answers.
struct RegisterHistory {
    typealias State = RegisterStates.State

    enum Action: Hashable {
        /// Found this state and changed nothing. This includes a compare-and-swap that replaces a value by itself.
        case read(State)
        /// A compare-and-swap that found a state other than this one.
        case readOther(than: State)
        case put(State)
        case swap(from: State, to: State)
        case append(State)

        var isRead: Bool {
            switch self {
            case .read, .readOther: true
            default: false
            }
        }
        /// The state that the action found, if it is a single one.
        var found: State? {
            switch self {
            case .read(let state), .swap(from: let state, to: _): state
            case .readOther, .put, .append: nil
            }
        }
    }

    /// A call with an answer. Its level is its position in the order of the answers. The search leaves a level only
    /// after this call has taken effect.
    struct Answered {
        /// The position of the call in the original list of operations.
        let source: Int
        let action: Action
        let level: Int
        /// The first level at which the call may take effect: that of the first answer that did not come before the
        /// call.
        let firstLevel: Int
        /// The bit for this call while it is in progress. Before and after that, other calls use the same bit.
        var slot = 0
    }

    /// A call with an unknown outcome that changes the state if it takes effect.
    struct Open {
        let action: Action
        let firstLevel: Int
        /// The position of the previous call with the same action, which began earlier.
        var twin: Int?
    }

    private(set) var states = RegisterStates()
    /// Ordered by level.
    private(set) var answered: [Answered] = []
    /// In the order in which the calls were made.
    private(set) var open: [Open] = []
    /// For each level, the calls with an answer that are in progress, in the order of the answers.
    private(set) var active: [[Int]] = []
    /// For each level, how many calls of `open` have begun.
    private(set) var openCounts: [Int] = []
    private(set) var slotCount = 0

    // For each state, the calls that involve it, as positions in `answered` (ascending) and `open`.
    private(set) var readers: [State: [Int]] = [:]
    private(set) var swappers: [State: [Int]] = [:]
    private(set) var makers: [State: [Int]] = [:]
    private(set) var openMakers: [State: [Int]] = [:]
    private var openSwappers: Set<State> = []

    private(set) var hasAppends = false
    private(set) var hasFailedSwaps = false
    /// The levels of the calls that found a single state, ascending.
    private(set) var finders: [Int] = []
    // For each state that was found: the puts and swaps that write a prefix of it.
    private var beginners: [State: [Int]] = [:]
    private var openBeginners: [State: [Int]] = [:]
    // For each state: the calls that depend on whether the key holds it, or a value that begins with it.
    private var interested: [State: [Int]] = [:]
    private var openInterested: [State: [Int]] = [:]

    init(_ operations: [HistoryOperation]) {
        // An answer at t is before a call at u only if t < u. Calls at the same moment are concurrent.
        let order = operations.indices.filter { operations[$0].returnNanoseconds != nil }.sorted {
            let (a, b) = (operations[$0], operations[$1])
            return (a.returnNanoseconds!, a.callNanoseconds, $0) < (b.returnNanoseconds!, b.callNanoseconds, $1)
        }
        let ends = order.map { operations[$0].returnNanoseconds! }
        func firstLevel(_ call: Int64) -> Int {
            var (low, high) = (0, ends.count)
            while low < high {
                let middle = (low + high) / 2
                if ends[middle] < call { low = middle + 1 } else { high = middle }
            }
            return low
        }
        for (level, source) in order.enumerated() {
            let operation = operations[source]
            answered.append(
                Answered(
                    source: source, action: action(operation), level: level,
                    firstLevel: firstLevel(operation.callNanoseconds)))
        }
        let unknown = operations.indices.filter { operations[$0].returnNanoseconds == nil }.sorted {
            (operations[$0].callNanoseconds, $0) < (operations[$1].callNanoseconds, $1)
        }
        var latest: [Action: Int] = [:]
        for source in unknown {
            let action = action(operations[source])
            let level = firstLevel(operations[source].callNanoseconds)
            // A read without an answer proves nothing, and a call that began after the last answer explains none.
            guard !action.isRead, level < order.count else { continue }
            open.append(Open(action: action, firstLevel: level, twin: latest[action]))
            latest[action] = open.count - 1
        }
        fillLevels()
        fillIndexes()
    }

    private mutating func action(_ operation: HistoryOperation) -> Action {
        switch operation.kind {
        case .put(let value): return .put(states.state(value))
        case .append(let text):
            hasAppends = true
            return .append(states.state(text))
        case .get:
            if case .value(let value) = operation.result { return .read(states.state(value)) }
            return .read(RegisterStates.absent)
        case .compareAndSwap(let expected, let new):
            let (from, to) = (states.state(expected), states.state(new))
            if operation.result == .swapped(false) {
                hasFailedSwaps = true
                return .readOther(than: from)
            }
            return from == to ? .read(from) : .swap(from: from, to: to)
        }
    }

    private mutating func fillLevels() {
        var begins = [[Int]](repeating: [], count: answered.count)
        for call in answered { begins[call.firstLevel].append(call.level) }
        var free: [Int] = []
        var current: [Int] = []
        for level in answered.indices {
            for call in begins[level] {
                if let slot = free.popLast() {
                    answered[call].slot = slot
                } else {
                    answered[call].slot = slotCount
                    slotCount += 1
                }
                current.append(call)
            }
            current.sort()
            active.append(current)
            free.append(answered[level].slot)
            current.removeFirst()
        }
        var count = 0
        for level in answered.indices {
            while count < open.count, open[count].firstLevel <= level { count += 1 }
            openCounts.append(count)
        }
    }

    private mutating func fillIndexes() {
        for call in answered {
            switch call.action {
            case .read(let state):
                readers[state, default: []].append(call.level)
                finders.append(call.level)
            case .readOther, .append: break
            case .put(let state): makers[state, default: []].append(call.level)
            case .swap(let from, let to):
                swappers[from, default: []].append(call.level)
                makers[to, default: []].append(call.level)
                finders.append(call.level)
            }
        }
        for (place, call) in open.enumerated() {
            switch call.action {
            case .put(let state): openMakers[state, default: []].append(place)
            case .swap(let from, let to):
                openMakers[to, default: []].append(place)
                openSwappers.insert(from)
            case .read, .readOther, .append: break
            }
        }
    }

    /// Returns the calls with an answer that write a prefix of `target`, ascending, and the open ones.
    mutating func beginners(of target: State) -> (answered: [Int], open: [Int]) {
        if let known = beginners[target] { return (known, openBeginners[target]!) }
        var (places, openPlaces): ([Int], [Int]) = ([], [])
        for (state, makers) in makers where states.isPrefix(state, of: target) { places += makers }
        for (state, makers) in openMakers where states.isPrefix(state, of: target) { openPlaces += makers }
        places.sort()
        openPlaces.sort()
        (beginners[target], openBeginners[target]) = (places, openPlaces)
        return (places, openPlaces)
    }

    /// Returns the calls that depend on whether the key holds `state`: those with an answer, ascending, and the open
    /// ones. They found it, or failed because they did not find it. With appends, this includes values that begin with
    /// `state`.
    mutating func interested(in state: State) -> (answered: [Int], open: [Int]) {
        if let known = interested[state] { return (known, openInterested[state]!) }
        func matters(_ target: State) -> Bool {
            state == target || hasAppends && states.isPrefix(state, of: target)
        }
        var (places, openPlaces): ([Int], [Int]) = ([], [])
        for call in answered {
            switch call.action {
            case .read(let target), .readOther(than: let target), .swap(from: let target, to: _):
                if matters(target) { places.append(call.level) }
            case .put, .append: continue
            }
        }
        for (place, call) in open.enumerated() {
            if case .swap(let target, _) = call.action, matters(target) { openPlaces.append(place) }
        }
        (interested[state], openInterested[state]) = (places, openPlaces)
        return (places, openPlaces)
    }

    /// Whether a put of this state makes no difference to any other call, because none can have found it.
    func isUnseen(_ action: Action) -> Bool {
        guard case .put(let state) = action, !hasAppends, !hasFailedSwaps else { return false }
        return readers[state] == nil && swappers[state] == nil && !openSwappers.contains(state)
    }

    /// Returns the state after `action` has taken effect on `state`, or nil if that is impossible.
    mutating func apply(_ action: Action, to state: State) -> State? {
        switch action {
        case .read(let expected): expected == state ? state : nil
        case .readOther(let other): other == state ? nil : state
        case .put(let new): new
        case .swap(let from, let to): from == state ? to : nil
        case .append(let text): states.append(text, to: state)
        }
    }
}
