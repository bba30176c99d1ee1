internal import Raft
internal import RaftCodable

extension HostedApplication {
    private static var sampledTimerCount: Int { 64 }

    /// Visits what a fingerprint has beside the application's own fields. The names are stored, so they must not change.
    func forEachAddedField(_ visit: (_ name: String, any Encodable) -> Void) {
        if context.clusterVersion >= .pagedTimers {
            let timers = context.timers
            // Unlike a digest, the fields of the sample can be compared with those of another release.
            visit("(timers)", timers.records(in: timers.queue.sample(limit: Self.sampledTimerCount)))
            visit("(times of timers)", timers.queue.scheduleDigest)
            if context.logsEffects {
                // Every build runs the logged values. But one that requests more for old entries would log and run those.
                visit("(effects)", pendingEffectCount)
            } else {
                let hasManyEffects = pendingEffectCount > Fingerprinter.maximumKeyCount
                visit("(effects)", hasManyEffects ? pendingEffectCount : context.effects.records)
            }
        } else if timerCount + pendingEffectCount > Fingerprinter.maximumKeyCount {
            visit("(timers)", timerCount)
            visit("(effects)", pendingEffectCount)
        } else {
            visit("(timers)", context.timers.records)
            visit("(effects)", context.effects.records)
        }
        if messageApplier != nil {
            let digest = context.messageStore.isEmpty ? 0 : context.messageStore.digest(at: context.clusterVersion)
            visit("(messages)", digest)
        }
    }
}
