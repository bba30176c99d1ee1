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
    /// Whether the logs have entries on which a new build would rightly refuse to start, and a replica may rightly close.
    var replaysDifferently = false
    var drawsWronglyOn: NodeID?
    var drawCount = 0
    /// Whether the log has effects whose values differ between replicas. A digest shows that if it precedes their record, also
    /// in a later replay.
    var hasUnstableEffects = false
    /// The version whose migration traps.
    var faultyMigration: UInt32?
    /// The transfers of a ``trap`` that some host has applied without trapping.
    private(set) var survivors: Set<Int> = []
    /// The host whose decoder throws, which stops a replica.
    var failingDecoder: NodeID?
    /// From this transfer on, the program sends in a loop over a `Set`, whose order differs each time.
    var firstUnorderedTransfer = Int.max
    /// The host whose accounts ignore payments, as after a change of `apply` without a version.
    var ignoresPaymentsOn: NodeID?
    /// The versions that add a case to a reply, under `if context.version`. That is correct.
    var versionsWithNewReply: Set<UInt32> = []
    /// Whether effects wait for the outside world, and a query takes seconds. Both are correct.
    var isPartnerSlow = false
    var isNextQuerySlow = false
    private(set) lazy var payrollPartner = PayrollPartner(world)
    /// The number that the prizes of each draw have.
    private var drawnNumbers: [UInt64: Int] = [:]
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
        if version == faultyMigration, world.runningHost == nil { world.currentHost?.trap() }
    }

    func draw(_ draw: Raffle.Draw) -> Int {
        guard let host = world.currentHost, host.build < draw.correctedBuild else { return 0 }
        switch draw.source {
        case .clock, .reference: return Int(world.random.next() % 1000)
        case .build: return host.build
        case .host: return host.id == drawsWronglyOn ? 1 : 0
        }
    }

    /// Invariant E7: All messages of one call are those that one replica has computed.
    func receivePrize(of draw: UInt64, number: Int) {
        guard let other = drawnNumbers.updateValue(number, forKey: draw), other != number else { return }
        world.fail("E7", "one draw has sent prizes for the numbers \(other) and \(number)")
    }

    /// The version of the release whose code is running.
    var version: UInt32 { world.currentHost?.version ?? 0 }
    var ignoresPayments: Bool { ignoresPaymentsOn != nil && world.currentHost?.id == ignoresPaymentsOn }

    func answerQuery() {
        guard isNextQuerySlow, let host = world.runningHost, let tasks = host.platform?.tasks else { return }
        let duration = world.time(upTo: 6000)
        let end = TrapScope.prolong()
        world.scheduler.current?.hang(nanoseconds: duration)
        host.slowQueryCount += 1
        isNextQuerySlow = false
        tasks.later(duration) {
            end()
            host.slowQueryCount -= 1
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
