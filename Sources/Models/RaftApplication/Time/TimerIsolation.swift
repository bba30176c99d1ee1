internal import Raft

/// Keeps apart the actors whose timers fire in one entry.
///
/// A faulty actor may fire other timers, draw more random numbers or request more effects on one replica than on another. So
/// neither the random numbers of an actor nor the ids of its effects may depend on what has happened earlier in the entry.
/// Replays depend on how both are derived, so that must never change.
struct TimerIsolation<Machine: ReplicatedApplication> {
    private let actors: ActorHooks<Machine>
    private let seed: UInt64
    /// By the owner of the timers.
    private var firedCounts: [UInt64: UInt64] = [:]

    /// Nil for an application without actors.
    init?(for context: ApplicationContext<Machine>) {
        guard !context.earlier.mixesTimersOfActors, let actors = Machine.actorHooks else { return nil }
        var random = context.random
        self.actors = actors
        seed = random.next()
    }

    /// Gives the timer that fires next its own random numbers.
    mutating func prepare(_ context: inout ApplicationContext<Machine>, for timer: Machine.Timer) {
        let owner = actors.ownerOfTimer(timer)
        let count = firedCounts[owner] ?? 0
        firedCounts[owner] = count + 1
        if let entrySeed = context.origins.seed {
            context.random = RandomSource(key: entrySeed.key(for: .actorSeed, owner, count))
        } else {
            context.random = RandomSource(seed: StableHash.mix(StableHash.mix(seed, owner), count))
        }
    }

    /// Numbers each actor's effects from a hash of its address on. Actors do not see these ids while they run.
    func finish(_ context: inout ApplicationContext<Machine>) {
        let index = context.entry.index
        // With 31 bits, there is room to count on.
        context.effects.renumber(ofLastEntry: index) { UInt32(actors.effect($0).address.stableHash >> 33) }
    }
}
