internal import Raft

/// Applies the entries for messages between actors, on every replica.
final class MessageApplier<Machine: Application>: Sendable {
    /// Whether each route ends in this state machine.
    let holdsAllGroups: Bool
    /// Hears that a snapshot has taken its view of the state.
    let onSnapshot = LockedFunction<Void>()
    private let actors: ActorHooks<Machine>
    /// Nil until the node has led.
    private let batchLimit = Locked<BatchLimit?>(nil)

    init(_ actors: ActorHooks<Machine>, of application: Machine) {
        self.actors = actors
        holdsAllGroups = actors.holdsAllGroups(application)
    }

    /// From now on, tells `limit` how long each message takes.
    func measure(for limit: BatchLimit) { batchLimit.withLock { $0 = limit } }

    /// Returns an acknowledgement if the entry is a delivery.
    func apply(_ entry: DeliveryEntry, to application: inout Machine, in context: inout ApplicationContext<Machine>)
        throws -> Acknowledgement?
    {
        let stamp = context.stamp
        switch entry {
        case .delivery(let delivery):
            let arrival = context.messageStore.accept(delivery, at: stamp.time)
            if arrival.isNext { try deliver(delivery, to: &application, in: &context) }
            return arrival.acknowledgement
        case .confirmations(let all): for confirmation in all { context.messageStore.confirm(confirmation) }
        case .retry: try context.messageStore.retryHeld(in: stamp)
        case .drop: context.messageStore.dropHeld()
        }
        return nil
    }

    private func deliver(
        _ delivery: Delivery, to application: inout Machine, in context: inout ApplicationContext<Machine>
    ) throws {
        let message = try AddressedMessage(decoding: delivery.message)
        if delivery.isHeld, message.purpose != .message {
            context.messageStore.hold(delivery.message, in: delivery.route.destination)
        } else if let reason = delivery.refusal {
            let stamp = context.stamp
            context.messageStore.sendBack(message, because: reason, on: delivery.route.reversed, in: stamp)
        } else if let limit = batchLimit.withLock({ $0 }) {
            try limit.measure { try actors.receive(&application, message, delivery.route, &context) }
        } else {
            try actors.receive(&application, message, delivery.route, &context)
        }
    }
}

extension ApplicationContext {
    var stamp: MessageStore.Stamp { MessageStore.Stamp(id: entry, time: now) }
}
