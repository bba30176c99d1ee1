internal import Raft

/// Derives the keys of effects from what has caused them, and not from their place in the log. Pure.
///
/// A key is a hash of the cause, of the effect's value, and of the number of equal values that this cause has requested before.
/// So the order of the requests does not count. The cause is one of these:
///
/// - The seed of the entry. No other entry has it, in any group or after any restore.
/// - A timer: its value, the id of the group, and its *origin*, a random number that it got when it was set. A backup has all
///   three, so the timer is the same cause when it fires again.
/// - The key of an effect that is given up.
/// - The origin of a message between actors, which follows from its own cause, its two actors and its value in the same way.
///
/// The origin of a timer that another one sets follows from that one and from the wanted time. So a schedule of fixed dates
/// repeats its keys after a restore, and a schedule that counts from the current time gets new ones.
///
/// Programs store and return keys, so none of this may ever change.
struct Origins: Sendable {
    /// Follows from the first seed in the log. It tells groups apart for timers that were set earlier, and have no origin.
    var groupID: UInt64?
    /// That of the current entry; nil if it has none, and its effects get no keys.
    private(set) var seed: SecretKey?
    private var firing: (timer: any Encodable & Sendable, origin: UInt64)?
    /// Stands for an effect that is given up, or for a message.
    private var inherited: SecretKey?
    /// Computed only for a timer that requests or sets something.
    private var timerDigest: UInt64?
    /// By the digest of an effect or a message.
    private var requestCounts: [UInt64: UInt64] = [:]

    mutating func beginEntry(seed: SecretKey?) {
        self.seed = seed
        if groupID == nil { groupID = seed?.number(for: .groupID) }
        inherited = nil
        if firing != nil { firing = nil }
        forgetRequests()
    }

    /// The timer is the cause until the next timer or entry begins.
    mutating func beginFiring(_ timer: some Encodable & Sendable, of origin: UInt64) {
        firing = (timer, origin)
        forgetRequests()
    }

    /// The effect is the cause for the rest of the entry.
    mutating func beginGivingUp(_ id: EffectID) { inherited = id.key.map { SecretKey(low: $0.low, high: $0.high) } }

    /// The message is the cause for the rest of the entry.
    mutating func beginReceiving(_ message: AddressedMessage) {
        if message.origin != 0 { inherited = SecretKey(low: message.origin, high: message.pair) }
    }

    mutating func key(of effect: some Encodable) -> EffectID.Key? {
        guard let (secret, cause) = cause() else { return nil }
        let digest = CodedValue.digest(of: effect)
        let bits = secret.key(for: .effectKey, cause, digest, count(digest))
        return EffectID.Key(high: bits.high, low: bits.low)
    }

    /// - Returns: 0 only if the entry has no seed.
    mutating func origin(ofTimerFor time: LeaderTime) -> UInt64 {
        guard let (secret, cause) = cause() else { return 0 }
        return max(secret.number(for: .timerOrigin, cause, UInt64(bitPattern: time.nanoseconds)), 1)
    }

    /// - Returns: 0 only if the entry has no seed.
    mutating func origin(of message: AddressedMessage) -> UInt64 {
        guard let (secret, cause) = cause() else { return 0 }
        let contents = StableHash.mix(StableHash.fnv(message.name.utf8), StableHash.fnv(message.body))
        let digest = StableHash.mix(message.pair, contents)
        return max(secret.hash(SeedUse.messageOrigin.rawValue, cause, digest, count(digest)), 1)
    }

    /// Returns the number of equal requests before this one.
    private mutating func count(_ request: UInt64) -> UInt64 {
        defer { requestCounts[request, default: 0] += 1 }
        return requestCounts[request] ?? 0
    }

    private mutating func cause() -> (secret: SecretKey, timerDigest: UInt64)? {
        guard let seed, let groupID else { return nil }
        if let inherited { return (inherited, 0) }
        guard let (timer, origin) = firing else { return (seed, 0) }
        let value: any Encodable & Sendable = (timer as? any PlacedTimer)?.withoutPlace ?? timer
        let digest = timerDigest ?? CodedValue.digest(of: value)
        timerDigest = digest
        return (SecretKey(low: groupID, high: origin), digest)
    }

    private mutating func forgetRequests() {
        timerDigest = nil
        if !requestCounts.isEmpty { requestCounts = [:] }
    }
}

/// A timer that holds an index of the log, which may be another one after a restore.
protocol PlacedTimer {
    var withoutPlace: any Encodable & Sendable { get }
}

extension ActorGroup.Timer: PlacedTimer {
    /// Its origin tells two actors with one id apart.
    var withoutPlace: any Encodable & Sendable { Self(kind: kind, id: id, birth: 0, value: value) }
}
