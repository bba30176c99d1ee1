/// An ordinary mistake of a programmer or an operator that the library does not yet make harmless.
///
/// Only the profile `mistakes` makes them, and it reports violations. docs/internals/invariants.md lists these.
enum Mistake: CaseIterable {
    /// The program sends in a loop over a `Set`, whose order differs between processes.
    case loopOverSet
    /// The program does not implement `undelivered`, so a transfer that comes back is lost.
    case ignoresUndelivered
    /// The operator leaves holds in place until the next release.
    case keepsHolds
}

/// The bugs of the simulated program. The actors ask it while they run on a host.
final class ProgramFaults {
    /// A place where the program may trap.
    struct Trap {
        enum Place { case payment, credit }

        let place: Place
        let transfers: Set<Int>
        /// Whether the build on a host has the bug.
        let strikes: (ServiceHost) -> Bool
    }

    var trap: Trap?
    /// The transfers of a ``trap`` that some host has applied without trapping.
    private(set) var survivors: Set<Int> = []
    /// The host whose decoder throws, which stops a replica.
    var failingDecoder: NodeID?
    var mistake: Mistake?
    private unowned let world: ServiceWorld

    init(_ world: ServiceWorld) { self.world = world }

    func reach(_ place: Trap.Place, of transfer: Int) {
        guard let trap, trap.place == place, trap.transfers.contains(transfer), let host = world.runningHost else {
            return
        }
        if trap.strikes(host) { host.trap() } else { survivors.insert(transfer) }
    }

    func decode() throws(RaftError) {
        guard let failingDecoder, world.runningHost?.id == failingDecoder else { return }
        throw RaftError(.stateMachine, "a fault makes the decoder fail")
    }

    /// Returns the orders of a payment as the program goes through them. Those for one receiver keep their order.
    func arrange(_ orders: [BankAccount.Order]) -> [BankAccount.Order] {
        guard mistake == .loopOverSet, let host = world.runningHost else { return orders }
        func hash(_ order: BankAccount.Order) -> UInt64 {
            StableHash.mix(host.id.rawValue, StableHash.fnv(order.receiver.utf8))
        }
        return orders.sorted { (hash($0), $0.number) < (hash($1), $1.number) }
    }
}
