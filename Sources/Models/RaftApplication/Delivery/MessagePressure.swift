internal import Raft
internal import Synchronization

/// Tells a leader's other threads which new work its waiting messages leave no room for.
///
/// The leader refuses such work before the log. The sizes may differ between replicas, so no entry may depend on them.
final class MessagePressure: Sendable {
    struct Level: Equatable {
        var parking = ParkingUsage.Excess()
        /// Whether the actors send messages faster than the log takes them.
        var isLogBehind = false
    }

    private let current = Locked(Level())
    /// Saves the lock in the usual case.
    private let isRaised = Atomic(false)

    /// Nil if there is room for all work.
    var level: Level? { isRaised.load(ordering: .relaxed) ? current.withLock { $0 } : nil }

    /// Why this leader has no room for a client's message; nil if it has.
    func refusal<Machine: ReplicatedApplication>(of command: Machine.Command, for _: Machine.Type) -> RaftError? {
        guard let level, let actor = Machine.actorHooks?.receiver(command),
            let reason = level.parking.refusal(ofWorkFor: actor)
        else { return nil }
        return RaftError(.invalidConfiguration, reason, isHeld: true)
    }

    func update(from store: MessageStore) {
        set(
            Level(
                parking: store.parked.usage.excess,
                isLogBehind: store.unlogged.size.reaches(MessageStore.maximumBacklog)))
    }

    func reset() { set(Level()) }

    private func set(_ level: Level) {
        current.withLock { current in
            current = level
            isRaised.store(level != Level(), ordering: .relaxed)
        }
    }
}
