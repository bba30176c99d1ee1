internal import Raft

extension HostedApplication {
    private static var sampledTimerCount: Int { 64 }

    /// Visits what a fingerprint has beside the application's own fields. The names are stored, so they must not change.
    func forEachAddedField(_ visit: (_ name: String, any Encodable) -> Void) {
        guard !context.earlier.hasListedFingerprint else { return forEachListedField(visit) }
        let timers = context.timers
        // Unlike a digest, the fields of the sample can be compared with those of another release.
        visit("(timers)", timers.records(in: timers.queue.sample(limit: Self.sampledTimerCount)))
        visit("(times of timers)", timers.queue.scheduleDigest)
        // Every build runs the logged values. But one that requests more for old entries would log and run those.
        visit("(effects)", context.earlier.runsUnloggedEffects ? listedEffects : pendingEffectCount)
        if Machine.emitsEvents { visit("(events)", context.events.end) }
        if messageApplier != nil { visit("(messages)", context.messageStore.isEmpty ? 0 : context.messageStore.digest) }
    }

    package var unfinishedEffects: [(effect: Machine.Effect, id: EffectID)] {
        context.effects.ids(ofEntries: 0...UInt64.max).compactMap { id in context.effects[id].map { ($0, id) } }
    }
}
