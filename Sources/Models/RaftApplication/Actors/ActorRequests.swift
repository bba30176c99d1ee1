/// What an actor has asked for in one call. Timers, effects and messages are each in their order.
@usableFromInline
struct ActorRequests {
    struct TimerChange {
        let timer: any Codable & Hashable & Sendable
        /// Nil cancels the timer.
        var due: LeaderTime?
        /// The time that the actor has named, which may have passed.
        var wanted: LeaderTime?
        /// Nil unless it is a lease.
        var lease: Duration?
    }

    var timers: [TimerChange] = []
    var effects: [any Codable & Sendable] = []
    var messages: [OutgoingMessage] = []
    var isRemoved = false
    var isRefused = false
    /// Set by the default of ``ReplicatedActor/undelivered(_:in:)``.
    var ignoresUndelivered = false

    var changesAgenda: Bool { !timers.isEmpty || !effects.isEmpty || !messages.isEmpty }
}

struct OutgoingMessage {
    let message: AddressedMessage
    /// Why it cannot be sent; nil if it can.
    let fault: String?
}
