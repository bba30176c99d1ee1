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

    /// Traps at these tickets, in whichever raffle.
    struct CommonBug {
        let tickets: Range<Int>
        let correctedBuild: Int
        /// The correction stands under `if context.version >= correctedVersion`.
        let correctedVersion: UInt32
    }

    var trap: Trap?
    var commonBug: CommonBug?
    /// Whether the logs have entries on which a new build would rightly refuse to start.
    var replaysDifferently = false
    var drawsWronglyOn: NodeID?
    /// The version whose migration traps.
    var faultyMigration: UInt32?
    /// The transfers of a ``trap`` that some host has applied without trapping.
    private(set) var survivors: Set<Int> = []
    /// The host whose decoder throws, which stops a replica.
    var failingDecoder: NodeID?
    /// From this transfer on, the program sends in a loop over a `Set`, whose order differs each time.
    var firstUnorderedTransfer = Int.max
    private unowned let world: ServiceWorld

    init(_ world: ServiceWorld) { self.world = world }

    func reach(_ place: Trap.Place, of transfer: Int) {
        guard let trap, trap.place == place, trap.transfers.contains(transfer), let host = world.runningHost else {
            return
        }
        if trap.strikes(host) { host.trap() } else { survivors.insert(transfer) }
    }

    func enter(_ ticket: Int, version: UInt32) {
        guard let bug = commonBug, bug.tickets.contains(ticket), let host = world.runningHost else { return }
        if host.build < bug.correctedBuild || version < bug.correctedVersion { host.trap() }
    }

    func migrate(to version: UInt32) {
        if version == faultyMigration { world.startingHost?.trap() }
    }

    func draw(from source: Raffle.Draw.Source) -> Int {
        switch source {
        case .clock: Int(world.random.next() % 1000)
        case .build: (world.startingHost ?? world.runningHost)?.build ?? 0
        case .host: drawsWronglyOn != nil && world.runningHost?.id == drawsWronglyOn ? 1 : 0
        }
    }

    func decode() throws(RaftError) {
        guard let failingDecoder, world.runningHost?.id == failingDecoder else { return }
        throw RaftError(.stateMachine, "a fault makes the decoder fail")
    }

    /// Returns the orders of a payment as the program goes through them. Those for one receiver keep their order.
    func arrange(_ orders: [BankAccount.Order]) -> [BankAccount.Order] {
        guard orders.count > 1, orders[0].number >= firstUnorderedTransfer else { return orders }
        let seed = world.random.next()
        func hash(_ order: BankAccount.Order) -> UInt64 {
            StableHash.mix(seed, StableHash.fnv(order.receiver.utf8))
        }
        return orders.sorted { (hash($0), $0.number) < (hash($1), $1.number) }
    }
}
