/// The actor with the mistakes. It shares groups and routes with the accounts, which must not suffer.
///
/// It does not implement `undelivered`.
struct Raffle: ReplicatedActor, Equatable {
    /// A ticket.
    typealias Timer = Int

    static let kind = "raffle"
    static let messages: [any ActorMessage<Self>.Type] = [Sell.self, Enter.self, Draw.self, Prize.self]
    /// Each release adds one.
    static var migrations: [StateMigration<Self>] {
        let program = SimulatedBank.world?.program
        return stride(from: 1, through: program?.version ?? 0, by: 1).map { version in
            StateMigration<Self>(to: version) { raffle in
                // The check of initial states cannot find a fault that depends on the data.
                if raffle.pot > 0 { SimulatedBank.world?.program.migrate(to: version) }
                raffle.version = version
            }
        }
    }

    /// The ids of six raffles for each group.
    static let ids = (0..<SimulatedBank.groupCount).map { index in
        Array((0...).lazy.map { "r\($0)" }.filter { group(of: $0) == index }.prefix(6))
    }
    static let allIDs = Array(ids.joined())

    static func group(of id: String) -> Int { SimulatedBank.groupIndex(of: kind, id) }

    var tickets: [Int] = []
    var pot = 0
    /// The reply to each draw.
    var draws: [Int: Int] = [:]
    var version: UInt32?

    mutating func fire(_ ticket: Int, in context: inout Context) { enter(ticket, version: context.version) }

    private mutating func enter(_ ticket: Int, version: UInt32) {
        SimulatedBank.world?.program.enter(ticket, version: version)
        tickets.append(ticket)
    }

    struct Sell: ActorMessage {
        enum Way: Codable {
            case message(to: String)
            case timer
            case unlistedMessage
        }

        static let name = "sell"
        let ticket: Int
        let way: Way

        func apply(to raffle: inout Raffle, in context: inout Raffle.Context) {
            switch way {
            case .message(let receiver): context.send(Enter(ticket: ticket), to: receiver)
            case .timer: context.setTimer(ticket, after: .milliseconds(100))
            case .unlistedMessage: context.send(Voucher(), to: Raffle.allIDs[ticket % Raffle.allIDs.count])
            }
        }
    }

    struct Enter: ActorMessage {
        static let name = "enter"
        let ticket: Int

        func apply(to raffle: inout Raffle, in context: inout Raffle.Context) {
            raffle.enter(ticket, version: context.version)
        }
    }

    /// It is not deterministic: the reply, the state, and the number and the receivers of its messages differ between replicas.
    struct Draw: ActorMessage {
        enum Source: Codable {
            /// As with `Date()`, each replay gives another result.
            case clock
            /// As with a fix that does not ask for the version, each build gives another result.
            case build
            /// As with a setting that `apply` reads, one host gives another result.
            case host
            /// As with `UUID()` in a message, only the contents of the prizes differ. No seal shows that.
            case reference
        }

        static let name = "draw"
        let serial: Int
        let source: Source
        /// From this build on it is deterministic.
        let correctedBuild: Int

        func apply(to raffle: inout Raffle, in context: inout Raffle.Context) -> Int {
            let drawn = SimulatedBank.world?.program.draw(self) ?? 0
            let number = source == .reference ? 3 : drawn
            let draw = context.random.next()
            raffle.pot += number
            raffle.draws[serial] = number
            for rank in 0..<(number % 4) {
                context.send(
                    Prize(draw: draw, number: drawn), to: Raffle.allIDs[(number + 7 * rank) % Raffle.allIDs.count])
            }
            return number
        }
    }

    struct Prize: ActorMessage {
        static let name = "prize"
        var draw: UInt64 = 0
        var number = 0

        func apply(to raffle: inout Raffle) {
            SimulatedBank.world?.program.receivePrize(of: draw, number: number)
            raffle.pot += 1
        }
    }

    /// It is not listed, so it cannot be delivered.
    struct Voucher: ActorMessage {
        static let name = "voucher"

        func apply(to raffle: inout Raffle) {}
    }
}
