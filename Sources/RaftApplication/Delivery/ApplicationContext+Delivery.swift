internal import Raft

/// An application whose parts send each other messages.
protocol HasMail: Application {
    /// Whether each route ends in this state machine.
    var holdsAllGroups: Bool { get }

    /// The version of the service for which a message waits.
    ///
    /// - Throws: why this program cannot apply it.
    static func requiredVersion(of message: AddressedMessage) throws -> UInt32

    /// - Parameter route: on which it has come.
    mutating func receive(
        _ message: AddressedMessage, on route: MessageRoute, in context: inout ApplicationContext<Self>) throws
}

extension HasMail {
    var postOffice: AnyObject {
        PostOffice<Self>(holdsAllGroups: holdsAllGroups) { try $0.receive($1, on: $2, in: &$3) }
    }
}

/// What a ``HostedApplication`` needs of one that ``HasMail``. It is found once, so that no message needs a cast.
final class PostOffice<Machine: Application>: Sendable {
    typealias Receive =
        @Sendable (inout Machine, AddressedMessage, MessageRoute, inout ApplicationContext<Machine>) throws -> Void

    let holdsAllGroups: Bool
    let receive: Receive
    /// Hears that a snapshot has taken its view of the state.
    let onSnapshot = LockedFunction<Void>()
    /// Nil until the node has led.
    let pace = Locked<BatchLimit?>(nil)

    init(holdsAllGroups: Bool, receive: @escaping Receive) {
        self.holdsAllGroups = holdsAllGroups
        self.receive = receive
    }
}

extension ApplicationContext {
    var stamp: MessageStore.Stamp { MessageStore.Stamp(id: entry, time: now) }

    /// Returns the acknowledgement for a delivery.
    mutating func apply(_ entry: DeliveryEntry, to application: inout Machine, _ office: PostOffice<Machine>?) throws
        -> Acknowledgement?
    {
        guard let office else { throw RaftError(.corrupt, "the entry is for actors, and \(Machine.self) has none") }
        switch entry {
        case .confirmations(let all):
            for confirmation in all { messageStore.confirm(confirmation) }
            return nil
        case .retry:
            let stamp = stamp
            try messageStore.retryHeld(in: stamp)
            return nil
        case .drop:
            messageStore.dropHeld()
            return nil
        case .delivery(let delivery):
            let stamp = stamp
            let (isNext, acknowledgement) = messageStore.accept(delivery, at: stamp.time)
            guard isNext else { return acknowledgement }
            let message = try AddressedMessage(decoding: delivery.message)
            if delivery.isHeld, message.purpose != .message {
                messageStore.hold(delivery.message, in: delivery.route.destination)
            } else if let reason = delivery.refusal {
                messageStore.sendBack(message, because: reason, on: delivery.route.reversed, in: stamp)
            } else if let pace = office.pace.withLock({ $0 }) {
                try pace.measure { try office.receive(&application, message, delivery.route, &self) }
            } else {
                try office.receive(&application, message, delivery.route, &self)
            }
            return acknowledgement
        }
    }
}
