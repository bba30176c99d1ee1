/// The timers, effects and messages that an actor has asked for in one call, each in their order.
struct ActorRequests<Target: ReplicatedActor> {
    struct TimerChange {
        let timer: Target.Timer
        /// Nil cancels the timer.
        let due: LeaderTime?
    }

    var timers: [TimerChange] = []
    var effects: [Target.Effect] = []
    var messages: [OutgoingMessage] = []
}

struct OutgoingMessage {
    let message: AddressedMessage
    /// Why it cannot be sent; nil if it can.
    let fault: String?
}
