internal import Raft

/// Applies the entries for messages between actors, on every replica.
final class MessageApplier<Machine: ReplicatedApplication>: Sendable {
    /// Whether each route ends in this state machine.
    let hasAllGroups: Bool
    /// Hears that a snapshot has taken its view of the state.
    let onSnapshot = LockedFunction<Void>()
    let actors: ActorHooks<Machine>
    /// Nil until the node has led.
    private let batchLimit = Locked<BatchLimit?>(nil)

    init(_ actors: ActorHooks<Machine>, of application: Machine) {
        self.actors = actors
        hasAllGroups = actors.hasAllGroups(application)
    }

    /// From now on, tells `limit` how long each message takes.
    func measure(for limit: BatchLimit) { batchLimit.withLock { $0 = limit } }

    /// Returns an acknowledgement if the entry is a delivery on a route.
    func apply(_ entry: DeliveryEntry, to application: inout Machine, in context: inout ApplicationContext<Machine>)
        throws -> Acknowledgement?
    {
        let stamp = context.stamp
        switch entry {
        case .delivery(let delivery) where delivery.isParked:
            let message = try AddressedMessage(decoding: delivery.message)
            guard context.messageStore.parked.accept(delivery, of: message.pair, in: stamp.id) else { break }
            try deliver(
                message, unless: delivery.refusal, answeringOn: routeBack(of: message), to: &application, in: &context)
        case .delivery(let delivery):
            let arrival = context.messageStore.accept(delivery, at: stamp.time)
            if arrival.isNext { try take(delivery, to: &application, in: &context) }
            return arrival.acknowledgement
        case .confirmations(let all): for confirmation in all { context.messageStore.confirm(confirmation) }
        case .retry: try context.messageStore.retryHeld(in: stamp)
        case .drop: context.messageStore.dropHeld()
        case .record(let record): try context.messageStore.apply(record, in: stamp)
        case .order(let order):
            try context.messageStore.carryOut(order, in: stamp, version: context.version, groupCount: actors.groupCount)
        }
        return nil
    }

    /// Takes the next message of a route.
    private func take(
        _ delivery: Delivery, to application: inout Machine, in context: inout ApplicationContext<Machine>
    ) throws {
        var message = try AddressedMessage(decoding: delivery.message)
        var back = delivery.route.reversed
        let stamp = context.stamp
        if stamp.logsMessages {
            message.noteSent(at: delivery.entry.index)
            let waitsBehindOthers = delivery.refusal == nil && context.messageStore.parked.hasQueue(for: message)
            // An invalid id may have been cut, and would not name this group when the message goes back later.
            if delivery.isHeld || waitsBehindOthers, routeBack(of: message).source == back.source {
                return context.messageStore.park(message, as: delivery.endsRound ? .leftOut : .queued, in: stamp)
            }
            // After a retry, a reply does not come from the group of its sender.
            if message.purpose == .reply, delivery.refusal != nil { back = routeBack(of: message) }
        } else if delivery.isHeld, message.purpose != .message {
            return context.messageStore.hold(delivery.message, in: delivery.route.destination)
        }
        try deliver(message, unless: delivery.refusal, answeringOn: back, to: &application, in: &context)
    }

    private func deliver(
        _ message: AddressedMessage, unless refusal: String?, answeringOn back: MessageRoute,
        to application: inout Machine,
        in context: inout ApplicationContext<Machine>
    ) throws {
        if let refusal {
            let stamp = context.stamp
            context.messageStore.sendBack(message, because: refusal, on: back, in: stamp)
        } else if let limit = batchLimit.withLock({ $0 }) {
            try limit.measure { try actors.receive(&application, message, back, &context) }
        } else {
            try actors.receive(&application, message, back, &context)
        }
    }

    private func routeBack(of message: AddressedMessage) -> MessageRoute {
        MessageRoute(from: message.receiver, to: message.sender, groupCount: actors.groupCount)
    }
}

extension ApplicationContext {
    var stamp: MessageStore.Stamp {
        MessageStore.Stamp(id: entry, time: now, logsMessages: !earlier.sendsUnloggedMessages)
    }
}
