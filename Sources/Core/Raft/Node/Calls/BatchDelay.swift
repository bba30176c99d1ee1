/// Decides how long a new batch waits for more commands. Pure.
///
/// Tasks that have just been answered usually write again. A batch that waits for them shares its syncs and messages among many
/// more commands. Without such tasks, nothing waits.
struct BatchDelayRules {
    /// Beyond this many commands, a larger batch saves little.
    static let worthwhileCount = 512
    /// A delay ends at its second check at the latest.
    static let checkInterval = Duration.milliseconds(2)

    /// The tasks that have their answers, and have not run yet.
    private var answeredCount = 0
    /// The tasks that have run since the delay began; nil while nothing is delayed.
    private var continuedCount: Int?
    private var isCheckDue = false
    /// Whether the delay is as old as the check that is due.
    private var endsAtCheck = false

    mutating func noteAnswered(_ count: Int) { answeredCount += count }

    /// Returns whether a new batch must wait, and whether the caller must arrange a ``check()``.
    mutating func delay() -> (waits: Bool, needsCheck: Bool) {
        guard answeredCount > 0 else { return (false, false) }
        continuedCount = continuedCount ?? 0
        return (true, arrangeCheck())
    }

    /// Returns whether the delay ends. It does when all tasks have run. In a large crowd half of them are enough, so that the node
    /// works while the others run.
    mutating func noteContinued() -> Bool {
        answeredCount = max(answeredCount - 1, 0)
        guard let count = continuedCount.map({ $0 + 1 }) else { return false }
        continuedCount = count
        guard answeredCount == 0 || count >= max(Self.worthwhileCount, answeredCount) else { return false }
        end()
        return true
    }

    /// Call it ``checkInterval`` after it was asked for.
    mutating func check() -> (endsDelay: Bool, needsCheck: Bool) {
        isCheckDue = false
        guard endsAtCheck else { return (false, continuedCount != nil && arrangeCheck()) }
        // These tasks do not get to run, perhaps because their actor is busy. They must not delay the next batch too.
        answeredCount = 0
        end()
        return (true, false)
    }

    private mutating func arrangeCheck() -> Bool {
        guard !isCheckDue else { return false }
        isCheckDue = true
        endsAtCheck = true
        return true
    }

    private mutating func end() {
        continuedCount = nil
        endsAtCheck = false
    }
}

/// Delays a node's new batches, as the ``BatchDelayRules`` say. Any thread may use it.
final class BatchDelay: Sendable {
    private struct State {
        var rules = BatchDelayRules()
        var releases: [Block] = []
    }

    private let loop: any Loop
    private let state = Locked(State())

    init(loop: any Loop) { self.loop = loop }

    /// Call it before the tasks are resumed. Each must be followed by one ``noteContinued()``.
    func noteAnswered(_ count: Int) { state.withLock { $0.rules.noteAnswered(count) } }

    func noteContinued() {
        let releases = state.withLock { $0.rules.noteContinued() ? exchange(&$0.releases, with: []) : [] }
        for release in releases { release.activate() }
    }

    /// Calls `release` when a new batch may go to the node, which usually is at once.
    @inline(__always)
    func delay(until release: @escaping @Sendable () -> Void) {
        let (waits, needsCheck) = state.withLock { state in
            let decision = state.rules.delay()
            if decision.waits { state.releases.append(Block(release)) }
            return decision
        }
        if needsCheck { checkLater() }
        if !waits { release() }
    }

    private func checkLater() { loop.after(BatchDelayRules.checkInterval, Block { [self] in check() }) }

    private func check() {
        let (releases, needsCheck) = state.withLock { state in
            let (endsDelay, needsCheck) = state.rules.check()
            return (endsDelay ? exchange(&state.releases, with: []) : [], needsCheck)
        }
        for release in releases { release.activate() }
        if needsCheck { checkLater() }
    }
}
