public import Raft

/// One call of an actor's code: what its ``ActorContext`` begins with, and what the actor has asked for in the end.
///
/// The group knows the type of the service, and a message knows that of its actor. This passes between them, and has neither.
@usableFromInline
struct ActorInvocation {
    /// What the actor may know of the timers and messages that its group had before this call.
    @usableFromInline
    struct Agenda {
        var earliestDueTime = LeaderTime(nanoseconds: .min)
        /// The entry that has created the actor, which is a part of each of its timers.
        var birth: UInt64 = 0
        /// Nil if the actor can have no timer.
        var dueTime: ((_ timer: any Codable & Hashable & Sendable, _ birth: UInt64) -> LeaderTime?)?
        /// Nil if no message waits.
        var backlogs: RouteBacklogs?
        /// See ``EarlierRules/believesRefusals``.
        var checksRefusal = false
        /// Whether the call is a message with an idempotency key.
        var hasKey = false
    }

    @usableFromInline var id: String
    @usableFromInline var entry = LogID.zero
    @usableFromInline var now = LeaderTime(nanoseconds: 0)
    @usableFromInline var version: UInt32 = 0
    @usableFromInline var caller: String?
    @usableFromInline var sender: ActorAddress?
    @usableFromInline var isNew = false
    @usableFromInline var random = RandomSource(seed: 0)
    @usableFromInline var pendingEffectCount = 0
    @usableFromInline var agenda = Agenda()
    @usableFromInline var requests = ActorRequests()

    /// Whether the actor has refused, and has asked for nothing that a refusal does not include.
    var isOnlyRefusal: Bool { requests.isRefused && !requests.changesAgenda && (isNew || !requests.isRemoved) }

    @inlinable
    mutating func withContext<Target, Value>(for _: Target.Type, _ body: (inout ActorContext<Target>) -> Value) -> Value
    {
        var context = ActorContext<Target>(self)
        let value = body(&context)
        random = context.random
        requests = context.requests
        return value
    }
}
