internal import Raft

/// An application whose parts send each other letters.
protocol HasMail: Application {
    /// Whether each route ends in this state machine.
    var holdsAllGroups: Bool { get }

    /// The version of the service for which a letter waits.
    ///
    /// - Throws: why this program cannot apply it.
    static func requiredVersion(of letter: Letter) throws -> UInt32

    /// - Parameter route: on which it has come.
    mutating func receive(_ letter: Letter, on route: MailRoute, in context: inout ApplicationContext<Self>) throws
}

extension HasMail {
    var postOffice: AnyObject {
        PostOffice<Self>(holdsAllGroups: holdsAllGroups) { try $0.receive($1, on: $2, in: &$3) }
    }
}

/// What a ``HostedApplication`` needs of one that ``HasMail``. It is found once, so that no letter needs a cast.
final class PostOffice<Machine: Application>: Sendable {
    typealias Receive = @Sendable (inout Machine, Letter, MailRoute, inout ApplicationContext<Machine>) throws -> Void

    let holdsAllGroups: Bool
    let receive: Receive
    /// Hears that a snapshot has taken its view of the state.
    let onSnapshot = LockedFunction<Void>()
    /// Nil until the node has led.
    let pace = Locked<LetterPace?>(nil)

    init(holdsAllGroups: Bool, receive: @escaping Receive) {
        self.holdsAllGroups = holdsAllGroups
        self.receive = receive
    }
}

extension ApplicationContext {
    var stamp: Mail.Stamp { Mail.Stamp(id: entry, time: now) }

    /// Returns the receipt for a delivery.
    mutating func apply(_ entry: MailEntry, to application: inout Machine, _ office: PostOffice<Machine>?) throws
        -> MailReceipt?
    {
        guard let office else { throw RaftError(.corrupt, "the entry is for actors, and \(Machine.self) has none") }
        switch entry {
        case .confirmations(let all):
            for confirmation in all { mail.confirm(confirmation) }
            return nil
        case .retry:
            let stamp = stamp
            try mail.retryHeld(in: stamp)
            return nil
        case .drop:
            mail.dropHeld()
            return nil
        case .delivery(let delivery):
            let stamp = stamp
            let (isNext, receipt) = mail.accept(delivery, at: stamp.time)
            guard isNext else { return receipt }
            let letter = try Letter(decoding: delivery.letter)
            if delivery.isHeld, letter.purpose != .message {
                mail.hold(delivery.letter, in: delivery.route.destination)
            } else if let reason = delivery.refusal {
                mail.sendBack(letter, because: reason, on: delivery.route.reversed, in: stamp)
            } else if let pace = office.pace.withLock({ $0 }) {
                try pace.measure { try office.receive(&application, letter, delivery.route, &self) }
            } else {
                try office.receive(&application, letter, delivery.route, &self)
            }
            return receipt
        }
    }
}
