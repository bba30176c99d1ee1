public import Raft

/// The id, time, timers and effects of a ``ReplicatedActor``, while it applies a message or fires a timer.
public struct ActorContext<Target: ReplicatedActor> {
    /// The id of the actor.
    public internal(set) var id = ""
    /// The entry that is being applied. Its index rises with each message to this actor, so it can be a fencing token.
    public internal(set) var entry = LogID.zero
    /// The time at which the leader accepted the entry: see ``ApplicationContext/now``.
    public internal(set) var now = LeaderTime(sinceEpoch: .zero)
    /// The ``ActorService/version`` that the group had when the entry was written: see ``ApplicationContext/version``.
    public internal(set) var version: UInt32 = 0
    /// The identity of the client, such as `raft://prod/client/ann`. Nil for a timer, and for a host's own message.
    public internal(set) var caller: String?
    /// Random numbers that are the same on every replica: see ``ApplicationContext/random``.
    public var random = RandomSource(seed: 0)
    /// The number of unfinished effects of all actors in this group. Refuse new work while there are too many.
    public internal(set) var pendingEffectCount = 0

    // The group's context has the service in its type, which an actor does not know. So changes are collected here.
    var earlierDueTime: ((Target.Timer) -> LeaderTime?)?
    private(set) var timers: [(timer: Target.Timer, due: LeaderTime?)] = []
    private(set) var effects: [Target.Effect] = []
    private(set) var isRemoved = false
    /// Whether there are timers or effects. Asking the arrays would look up their types.
    private(set) var hasRequests = false

    /// Sets a timer, or moves it if it is set. It never fires early, and fires late while there is no leader.
    public mutating func setTimer(_ timer: Target.Timer, at time: LeaderTime) { change(timer, to: time) }

    /// Sets a timer for `delay` after ``now``.
    public mutating func setTimer(_ timer: Target.Timer, after delay: Duration) { setTimer(timer, at: now + delay) }

    /// Removes a timer, if it is set.
    public mutating func cancelTimer(_ timer: Target.Timer) { change(timer, to: nil) }

    private mutating func change(_ timer: Target.Timer, to due: LeaderTime?) {
        timers.append((timer, due))
        hasRequests = true
    }

    /// When a timer is due; nil if it is not set.
    public func dueTime(of timer: Target.Timer) -> LeaderTime? {
        if let change = timers.last(where: { $0.timer == timer }) { return change.due }
        return earlierDueTime?(timer)
    }

    /// Asks for work outside the actor. The host that leads its group does it at least once.
    public mutating func request(_ effect: Target.Effect) {
        effects.append(effect)
        pendingEffectCount += 1
        hasRequests = true
    }

    /// Removes the actor after this message or timer. The next message creates it anew.
    ///
    /// Its effects still run. Its timers never fire, but take memory until they are due: cancel distant ones.
    public mutating func remove() { isRemoved = true }
}
