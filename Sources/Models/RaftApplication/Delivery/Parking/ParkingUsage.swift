/// How much of the room for parked messages is used, and for which actors. Pure.
///
/// A message that is acknowledged is parked whatever the limits. They only make the leader refuse new messages,
/// and hold timers.
struct ParkingUsage: Sendable {
    /// The actors that take no new work. Entries for timers depend on the names of its properties.
    struct Excess: Codable, Equatable {
        /// By ``ActorAddress/stableHash``.
        var actors: Set<UInt64> = []
        var isOfGroup = false

        var isEmpty: Bool { actors.isEmpty && !isOfGroup }

        func contains(_ actor: ActorAddress) -> Bool { isOfGroup || actors.contains(actor.stableHash) }

        func refusal(ofWorkFor actor: ActorAddress) -> String? {
            guard !isEmpty, contains(actor) else { return nil }
            let owner = isOfGroup ? "in the receiver's group" : "for the receiver"
            return "too many held or undelivered messages wait \(owner); see `raft held list`"
        }
    }

    static let groupLimit = MessageStore.maximumBacklog
    static let actorLimit = SizeLimit(count: groupLimit.count / 4, bytes: groupLimit.bytes / 4)

    private(set) var total = MessageLoad()
    private(set) var excess = Excess()
    private var actors: [UInt64: MessageLoad] = [:]
    /// Counts each actor only up to its own limit, so that one actor cannot shut out the others.
    private var charged = MessageLoad()

    func count(for actor: ActorAddress) -> Int { actors[actor.stableHash]?.count ?? 0 }

    mutating func add(_ message: ParkedMessage) { change(message.receiver) { $0.add(message.bytes) } }
    mutating func remove(_ message: ParkedMessage) { change(message.receiver) { $0.remove(message.bytes) } }

    private mutating func change(_ actor: UInt64, _ body: (inout MessageLoad) -> Void) {
        let limit = Self.actorLimit
        let old = actors[actor] ?? MessageLoad()
        var new = old
        body(&new)
        body(&total)
        actors[actor] = new.count > 0 ? new : nil
        charged.count += min(new.count, limit.count) - min(old.count, limit.count)
        charged.bytes += min(new.bytes, limit.bytes) - min(old.bytes, limit.bytes)
        if new.reaches(limit) { excess.actors.insert(actor) } else { excess.actors.remove(actor) }
        excess.isOfGroup = charged.reaches(Self.groupLimit)
    }
}
