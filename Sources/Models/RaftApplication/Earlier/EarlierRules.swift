internal import Raft

/// How an entry is applied that was written below `ClusterVersion.newest`. All are false for later entries.
///
/// Stored logs have such entries, and a leader can add more during an upgrade from 0.8.0, or while the version is
/// held. Each must lead to the same state as on a member of that release, so these rules never change.
struct EarlierRules {
    private let version: UInt16

    init(at version: ClusterVersion) { self.version = version.rawValue }

    /// A timer can be due at a past time, and so overtake others.
    var allowsPastTimers: Bool { version < 5 }
    /// An entry names no holds. A timer that has trapped is set to a distant time, and stays there until an operator resumes it.
    var setsTrappedTimersAside: Bool { version < 5 }
    /// An effect whose `gaveUp` has trapped is dropped.
    var dropsTrappedEffects: Bool { version < 5 }
    /// The actors whose timers fire in one entry share its random numbers and its ids of effects.
    var mixesTimersOfActors: Bool { version < 5 }
    /// A key is stored with its name and a hash of the message's bytes, even if the message is refused.
    var storesNamedKeys: Bool { version < 5 }
    /// Only a message forgets expired keys.
    var keepsKeysInUpkeep: Bool { version < 5 }
    /// A message between actors goes straight into its outbox, and is never parked.
    var sendsUnloggedMessages: Bool { version < 5 }
    /// A fingerprint lists the timers, and covers the bytes of messages.
    var hasListedFingerprint: Bool { version < 5 }
    /// The ids of the effects of one call to an actor follow their sorted values.
    var sortsEffects: Bool { version == 6 }
    /// Effects have no ``EffectRecord``, and the reports of their ends have ``EffectNote``s.
    var runsUnloggedEffects: Bool { version < 7 }
    /// A refusal counts even if its message has changed or requested something.
    var believesRefusals: Bool { version < 8 }
}

extension ApplicationContext {
    @inline(__always)
    var earlier: EarlierRules { EarlierRules(at: clusterVersion) }

    /// Whether the timer must stay as it is. Nothing else would keep it from trapping again.
    func isSetAside(_ timer: Machine.Timer) -> Bool { timers.heldCount > 0 && timers.dueTime(of: timer) == .trapped }

    mutating func setAside(dueTimers ids: [String]) {
        for record in timers.records(dueThrough: now) where ids.contains(ShownValue(record.timer).id) {
            timers.set(record.timer, at: .trapped)
        }
    }
}
