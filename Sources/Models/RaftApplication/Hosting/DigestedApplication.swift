internal import Raft

/// All that the digest of an application covers.
struct DigestedApplication<Machine: Application>: Encodable {
    private enum CodingKeys: CodingKey { case state, time, timers, effects, messages, keys }

    /// Up to this many timers are hashed one by one, which lets a test name the one that differs.
    private static var maximumListedTimers: Int { 64 }

    let state: any Encodable
    let context: ContextCopy<Machine>

    func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: CodingKeys.self)
        try container.encode(state, forKey: .state)
        try container.encode(context.time.nanoseconds, forKey: .time)
        if context.clusterVersion >= .pagedTimers, context.timers.count > Self.maximumListedTimers {
            let budget = DictionaryDigest(encoder)
            let digest = try context.timers.digest(of: Machine.Timer.self) { try budget?.spend($0) }
            try container.encode(digest, forKey: .timers)
        } else {
            try container.encode(context.timerRecords(), forKey: .timers)
        }
        try container.encode(context.effects.records, forKey: .effects)
        if !context.messageStore.isEmpty {
            try container.encode(context.messageStore.digest(at: context.clusterVersion), forKey: .messages)
        }
        if context.keys.count > 0 { try container.encode(context.keys.digest, forKey: .keys) }
    }
}
