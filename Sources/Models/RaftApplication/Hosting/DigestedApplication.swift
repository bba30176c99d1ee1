internal import Raft

/// All that the digest of an application covers.
///
/// Members that run different releases of a program are compared in two cases: if it is a service of actors, or an
/// application whose properties and cases are unchanged. Some changes suspend that until the rollout ends, such as a
/// release with `acceptsChangedReplay`.
struct DigestedApplication<Machine: ReplicatedApplication>: Encodable {
    private enum CodingKeys: CodingKey {
        case state, time, timers, effects, loggedEffects, messages, keys, leases, events
    }

    /// Up to this many timers are hashed one by one, which lets a test name the one that differs.
    private static var maximumListedTimers: Int { 64 }

    let state: any Encodable
    let context: ContextCopy<Machine>

    func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: CodingKeys.self)
        try container.encode(state, forKey: .state)
        try container.encode(context.time.nanoseconds, forKey: .time)
        if context.timers.count > Self.maximumListedTimers {
            let budget = DictionaryDigest(encoder)
            let digest = try context.timers.digest(of: Machine.Timer.self) { try budget?.spend($0) }
            try container.encode(digest, forKey: .timers)
        } else {
            try container.encode(context.timerRecords(), forKey: .timers)
        }
        // The values of logged effects come from the log, and one build may be unable to read those of another.
        try container.encode(context.effects.loggedCount, forKey: .loggedEffects)
        try container.encode(unloggedEffects, forKey: .effects)
        if !context.messageStore.isEmpty {
            try container.encode(context.messageStore.digest, forKey: .messages)
        }
        if context.keys.count > 0 { try container.encode(context.keys.digest, forKey: .keys) }
        if context.events.end != .start { try container.encode(context.events.end, forKey: .events) }
        if let clock = context.leaseClock {
            let digest = StableHash.mix(context.timers.scheduleDigest, CodedValue.digest(of: clock))
            try container.encode(digest, forKey: .leases)
        }
    }

    /// A program may request the effects of an entry in any order, because the log decides their ids.
    private var unloggedEffects: [PendingEffects<Machine.Effect>.Record] {
        var records = context.effects.unloggedRecords
        for at in records.indices { records[at].number = 0 }
        let keys = records.map { (try? CodedValue.sortKey(of: $0)) ?? [] }
        return records.indices.sorted { keys[$0].lexicographicallyPrecedes(keys[$1]) }.map { records[$0] }
    }
}
