internal import Raft

// The file `applied` can have the fingerprint of a state at an earlier version, and the next start must find the same one.

extension HostedApplication {
    /// See ``EarlierRules/hasListedFingerprint``.
    func forEachListedField(_ visit: (_ name: String, any Encodable) -> Void) {
        if timerCount + pendingEffectCount > Fingerprinter.maximumKeyCount {
            visit("(timers)", timerCount)
            visit("(effects)", pendingEffectCount)
        } else {
            visit("(timers)", context.timers.records)
            visit("(effects)", context.effects.records)
        }
        guard messageApplier != nil else { return }
        visit("(messages)", context.messageStore.isEmpty ? 0 : context.messageStore.digestOfBytes)
    }

    /// What stands for effects that are not logged.
    var listedEffects: any Encodable {
        pendingEffectCount > Fingerprinter.maximumKeyCount ? pendingEffectCount : context.effects.records
    }
}
