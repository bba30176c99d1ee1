public import Raft

/// The time, the timers, the effects and the events of a ``ReplicatedApplication``, while it applies a command or fires a timer.
public struct ApplicationContext<Machine: ReplicatedApplication>: Sendable {
    /// The entry that is being applied.
    /// Its index can serve as a unique id.
    public private(set) var entry = LogID.zero
    /// The time at which the leader accepted the entry. It is the same on every member, and never goes backwards
    /// unless an operator resets it.
    ///
    /// The node stops if this is read for an entry without a time: see ``hasTime``.
    public private(set) var now: LeaderTime {
        @inline(__always) get {
            misuse?.note("reads the time")
            return time
        }
        @inline(__always) set { time = newValue }
    }
    /// The `Configuration.applicationVersion` that the cluster had when the entry was written. It is the same on every
    /// member and in every replay, so `if context.version >= 2` changes what a command does for new entries only.
    public internal(set) var version: UInt32 = 0
    /// False for a command that was written before ``ReplicatedApplication/firstVersion``. The node stops if such a command reads the
    /// time, sets a timer or requests an effect, because members with the earlier program have done none of that.
    public var hasTime: Bool { misuse == nil }
    /// The identity of the client that has sent the command, such as `raft://prod/client/shop`. Nil for a timer, for a
    /// command of the program itself, and without ``hasTime``.
    public private(set) var caller: String?
    /// Random numbers that are the same on every member and in every replay: `Int.random(in: 1...6, using: &context.random)`.
    ///
    /// They follow from a secret that the leader has put into the entry, so only those who can read the log can predict them.
    /// That holds from cluster version 8 on, and only with ``hasTime``.
    public var random = RandomSource(seed: 0)

    /// The version of the cluster when the entry was written. This library changes what an entry does only from a new
    /// version on, so that old entries replay as before, and members of an older release reach the same state.
    var clusterVersion = ClusterVersion.first
    private var time = LeaderTime(sinceEpoch: .zero)
    /// Set while an entry without a time is applied.
    var misuse: ContextMisuse?
    var timers = TimerTable<Machine.Timer>(owner: Machine.actorHooks?.ownerOfTimer)
    var effects = PendingEffects<Machine.Effect>()
    var origins = Origins()
    var events = EventLog()
    /// Those of the current run of entries.
    var eventSealParts: [SealPart] = []
    // Only actors use these four.
    var messageStore = MessageStore()
    var sender: ActorAddress?
    var keys = MessageKeys()
    /// Set while a message with a new idempotency key is applied.
    var keyedMessage: KeyedMessage?
    private var requestCount: UInt32 = 0

    /// Sets a timer, or moves it if it is set. It never fires early, and fires late while there is no leader.
    ///
    /// A time that has passed counts as ``now``.
    /// Such a timer fires after those that are already due.
    public mutating func setTimer(_ timer: Machine.Timer, at time: LeaderTime) {
        misuse?.note("sets a timer")
        if earlier.setsTrappedTimersAside, isSetAside(timer) { return }
        timers.set(timer, at: max(time, earliestDueTime), origin: origins.origin(ofTimerFor: time))
    }

    /// A timer that set itself for a past time again and again would stay the first one, and no other would fire.
    @inline(__always)
    var earliestDueTime: LeaderTime { earlier.allowsPastTimers ? LeaderTime(nanoseconds: .min) : time }

    /// Sets a timer for `delay` after ``now``.
    public mutating func setTimer(_ timer: Machine.Timer, after delay: Duration) { setTimer(timer, at: now + delay) }

    /// Sets or renews a lease: a timer for `duration` after ``now`` that starts again after an outage.
    ///
    /// It starts again under each new leader, and after the cluster could not write for half of its duration (at least a
    /// second), or the clocks have jumped that far. After `setTimer` it is a plain timer.
    public mutating func setLease(_ timer: Machine.Timer, for duration: Duration) {
        let due = now + duration
        guard due > time else { return setTimer(timer, at: due) }
        misuse?.note("sets a timer")
        if timers.leaseClock == nil { timers.leaseClock = LeaseClock(term: entry.term) }
        let lease = LeaderTime(sinceEpoch: duration).nanoseconds
        timers.set(timer, at: due, lease: lease, origin: origins.origin(ofTimerFor: due))
    }

    /// Removes a timer or a lease, if it is set.
    public mutating func cancelTimer(_ timer: Machine.Timer) { timers.cancel(timer) }

    /// When a timer is due; nil if it is not set. A timer that is held is due ``now``.
    public func dueTime(of timer: Machine.Timer) -> LeaderTime? { timers.dueTime(of: timer, ifHeld: dueTimeOfHeld) }

    /// The table marks a held timer by a distant time. A program that added a delay to that would lose the timer.
    var dueTimeOfHeld: LeaderTime? { earlier.setsTrappedTimersAside ? nil : time }

    /// Asks for work outside the cluster. The leader does it at least once, with
    /// `RaftNode.performEffects(maximumConcurrent:timeout:_:)`.
    ///
    /// The leader logs the effects of an entry before it runs them. So an id keeps its value, even if a changed program
    /// requests other effects for that entry.
    ///
    /// - Returns: the id that every attempt gets.
    @discardableResult
    public mutating func request(_ effect: Machine.Effect) -> EffectID {
        misuse?.note("requests an effect")
        let id = EffectID(index: entry.index, number: requestCount, key: origins.key(of: effect))
        requestCount += 1
        effects.append(effect, id)
        return id
    }

    /// The number of effects that are not known to be done. They take memory on every member, so refuse new work while
    /// there are too many.
    public var pendingEffectCount: Int { effects.count }

    mutating func setBack(to time: LeaderTime) {
        now = min(now, time)
        timers.leaseClock?.setBack(to: time)
    }

    /// Inlined, like all that each command uses: a call would look up the type of the context.
    @inline(__always)
    mutating func begin(_ entry: LogID, at time: LeaderTime, for caller: String?, seed: SecretKey? = nil) {
        if timers.leaseClock != nil { timers.noteEntry(in: entry.term, at: max(self.time, time), after: self.time) }
        self.entry = entry
        self.caller = caller
        now = max(now, time)
        requestCount = 0
        origins.beginEntry(seed: seed)
        // Replays depend on both forms, so they must never change.
        if let seed {
            random = RandomSource(key: seed)
        } else {
            random = RandomSource(seed: StableHash.mix(entry.index.rawValue, UInt64(bitPattern: time.nanoseconds)))
        }
    }
}
