internal import Raft
internal import RaftApplication

/// Runs a bank whose accounts are in three separate groups, and send each other money. The nodes, their senders, backups,
/// restores and recoveries are the library's; the hosts between them are simulated. The same seed gives the same run.
///
/// It checks M1 to M5 of docs/internals/invariants.md.
package final class MailSimulation: @unchecked Sendable {
    // @unchecked: used only by the thread that runs the scheduler.
    struct Group {
        var members: [BankMember] = []
        /// The voters that a move is to reach; nil without a move.
        var goal: [NodeID]?
    }

    private static let tick = Duration.milliseconds(20)

    let scheduler: Scheduler
    let network: SimulatedNetwork
    var groups = [Group](repeating: Group(), count: SimulatedBank.groupCount)
    /// Members that a recovery has left behind. They still send, but nothing is sent to them.
    var remnants: [BankMember] = []
    var ledger = BankLedger()
    /// The number of payments in 100 ticks.
    var load = 0
    /// How many batches and acknowledgements in 100 meet each kind of fault.
    var mishaps = 0
    /// Counts the restores. Hosts of different generations refuse each other.
    var generation = 0
    var faultCount = 0
    private let seed: UInt64
    private let onLine: (@Sendable (String) -> Void)?
    private var random: RandomSource
    private var lastID: UInt64 = 0
    private var trapped: BankMember?
    private var trace: UInt64 = 0

    package init(seed: UInt64, onLine: (@Sendable (String) -> Void)? = nil) {
        (self.seed, self.onLine, random) = (seed, onLine, RandomSource(seed: seed ^ 0x6D61_696C))
        scheduler = Scheduler(seed: seed)
        network = SimulatedNetwork(scheduler: scheduler, profile: NetworkProfile(), seed: seed)
    }

    package func run() throws -> SimulationReport {
        defer {
            for member in members { member.crash(losingPower: false) }
            (groups, remnants) = ([], [])
            network.forget()
            scheduler.end()
        }
        let crashes = LockedFunction<Void>()
        crashes.set { [unowned self] in
            trapped = members.first { $0.id == scheduler.lastNode }
            trapped?.trap()
        }
        for index in groups.indices {
            groups[index].members = (0..<3).map { _ in makeMember(of: index, release: 0) }
            let founders = try configuration(of: groups[index].members)
            for member in groups[index].members { member.founders = founders }
        }
        try SimulatedBank.$crashes.withValue(crashes) { try runEpisodes(seed: seed) }
        let count = ledger.transfers.count(where: \.isAcknowledged)
        return SimulationReport(
            events: scheduler.eventCount, virtualTime: scheduler.now, acknowledged: count, reads: 0,
            unknown: ledger.transfers.count - count, committed: count, faults: faultCount,
            highestTerm: members.compactMap { $0.node?.status.currentTerm }.max() ?? 0, marks: MarkSet(),
            trace: StableHash.mix(trace, UInt64(scheduler.eventCount)))
    }

    // MARK: Members

    var members: [BankMember] { groups.flatMap(\.members) + remnants }

    /// A deposed leader may not know it yet.
    func leader(of group: Int) -> BankMember? {
        let leaders = groups[group].members.filter(\.leads)
        return leaders.isEmpty ? nil : pick(leaders)
    }

    func makeMember(of group: Int, release: UInt32) -> BankMember {
        lastID += 1
        return BankMember(NodeID(lastID), group: group, release: release, network, seed: random.next()) {
            [unowned self] in say($0)
        }
    }

    func configuration(of voters: [BankMember]) throws -> ClusterConfiguration {
        try ClusterConfiguration(voters: voters.map { .init(id: $0.id, address: "simulated:\($0.id)") })
    }

    private func supervise() throws {
        for member in members {
            if member.process == nil, member.downUntil <= scheduler.now { try member.start(carrier: carrier) }
            guard let reason = member.node?.withStatus(\.stopReason),
                groups[member.group].goal?.contains(member.id) ?? true
            else { continue }
            throw Violation(invariant: "I21", text: "node \(member.id) has stopped: \(reason)")
        }
        for index in groups.indices { steer(index) }
    }

    /// Takes the next step of a move. A refused one is repeated.
    private func steer(_ index: Int) {
        guard let goal = groups[index].goal, chance(25), let node = leader(of: index)?.node else { return }
        let status = node.status
        guard let current = status.configuration, status.configurationID.index <= status.commitIndex else { return }
        let request: MembershipRequest
        if let new = goal.first(where: { !current.contains($0) }) {
            request = .add(new, address: "simulated:\(new)", promotedWhenReady: false)
        } else if current.members.count > goal.count {
            request = .replaceVoters(goal, keepingOthers: false)
        } else {
            for member in groups[index].members where !goal.contains(member.id) { member.crash(losingPower: false) }
            groups[index] = Group(members: groups[index].members.filter { goal.contains($0.id) })
            return
        }
        node.membership.perform(request) { _ in }
    }

    // MARK: Clients and carriers

    /// Orders transfers in one entry. They are not repeated.
    func pay(from sender: String, _ transfers: [(kind: BankAccount.Order.Kind, receiver: String)]) throws {
        guard let process = leader(of: SimulatedBank.group(of: sender))?.process else { return }
        let orders = transfers.map { ledger.order($0, from: sender, to: $1, amount: 1 + Int(random.next() % 1000)) }
        let command = try BankMember.Actors.Command(BankAccount.Pay(orders: orders), to: sender)
        process.node.propose(command, for: nil, options: ProposalOptions()) { [self, life = process.lifetime] result in
            guard case .success = result, life.isAlive else { return }
            for order in orders { ledger.acknowledge(order.number) }
        }
    }

    private func payAtRandom() throws {
        let accounts = Array(SimulatedBank.accounts.joined())
        let kinds: [BankAccount.Order.Kind] = [.plain, .plain, .plain, .plain, .answered, .answered, .unlisted]
        try pay(from: pick(accounts), (0..<pick([1, 1, 3])).map { _ in (pick(kinds), pick(accounts)) })
    }

    /// Loses, delays and repeats batches and acknowledgements. A batch may also lose one entry, as when a full node refuses it.
    private func carrier(for sender: ProcessLifetime) -> MailCarrier {
        { [unowned self, generation] group, entries, done in
            guard sender.isAlive else { return }
            let isAnswered = Locked(false)
            scheduler.schedule(after: 400_000_000, lifetime: sender) {
                if !isAnswered.withLock({ $0 }) { done(.failure(RaftError(.unavailable, "there was no answer"))) }
            }
            travel(to: nil) { [self] in
                guard generation == self.generation,
                    let process = (leader(of: group) ?? pick(groups[group].members)).process
                else { return }
                var entries = entries
                if entries.count > 1, chance(mishaps) { entries.remove(at: pick(Array(entries.indices))) }
                process.node.batchReceiver?.receive(entries, on: process.loops[0]) {
                    [self, life = process.lifetime] answer in
                    guard life.isAlive else { return }
                    travel(to: sender) {
                        isAnswered.withLock { $0 = true }
                        done(answer)
                    }
                }
            }
        }
    }

    private func travel(to lifetime: ProcessLifetime?, _ arrive: @escaping () -> Void) {
        for _ in 0..<(chance(mishaps) ? 0 : chance(mishaps) ? 2 : 1) {
            let longest: UInt64 = chance(mishaps) ? pick([100, 1500]) : 3
            scheduler.schedule(after: Int64(random.next() % (longest * 1_000_000)), lifetime: lifetime, arrive)
        }
    }

    // MARK: Checks

    /// Ends the load and the faults, and waits until the groups have nothing left to do.
    func settle() throws {
        (load, mishaps) = (0, 0)
        network.setCut([])
        var calmTicks = 0
        try wait(for: "the routes to drain") {
            calmTicks = groups.indices.allSatisfy(isCalm) ? calmTicks + 1 : 0
            return calmTicks > 2
        }
    }

    private func isCalm(_ index: Int) -> Bool {
        guard groups[index].goal == nil, let leader = groups[index].members.first(where: \.leads)?.process?.node,
            leader.agendaStatus?.messageCount == 0
        else { return false }
        let last = leader.raft.withStatus(\.last)
        return groups[index].members.allSatisfy {
            $0.node?.withStatus { $0.last == last && $0.lastApplied == last.index } ?? false
        }
    }

    /// Sends a transfer on every route, which shows its gaps, and has the ledger judge all accounts.
    func audit() throws {
        try settle()
        for own in SimulatedBank.accounts {
            try pay(from: pick(own), SimulatedBank.accounts.map { (.plain, pick($0)) })
        }
        try settle()
        var (accounts, gaps) = ([String: BankAccount](), Set<Int>())
        for (index, group) in groups.enumerated() {
            let replicas = try states(of: group.members)
            for id in SimulatedBank.accounts[index] {
                accounts[id] = replicas[0][BankAccount.self, id]
                trace = (accounts[id]?.credited ?? []).reduce(trace) { StableHash.mix($0, UInt64($1)) }
                guard !replicas.allSatisfy({ $0[BankAccount.self, id] == accounts[id] }) else { continue }
                throw Violation(invariant: "M1", text: "the replicas of account \(id) differ")
            }
            if problems(of: index).contains(where: { $0.hasPrefix("a recovery has left a gap") }) { gaps.insert(index) }
        }
        try ledger.audit(accounts, gaps: gaps)
    }

    func states(of members: [BankMember]) throws -> [BankMember.Actors] {
        let states = Locked<[BankMember.Actors]>([])
        for member in members {
            member.node?.look(.local, timeout: nil) { machine in
                let actors = machine.application
                states.withLock { $0.append(actors) }
            } failure: { _ in
            }
        }
        try wait(for: "a read") { states.withLock { $0.count } == members.count }
        return states.withLock { $0 }
    }

    private func problems(of group: Int) -> [String] {
        groups[group].members.flatMap { $0.process?.node.agendaStatus?.problems ?? [] }
    }

    // MARK: Time and chance

    func pass(milliseconds: Int) throws {
        let end = scheduler.now + .milliseconds(milliseconds)
        try wait(for: "") { scheduler.now >= end }
    }

    func wait(for what: String, until isDone: () throws -> Bool) throws {
        let deadline = scheduler.now + .seconds(90)
        while try !isDone() {
            guard scheduler.now < deadline else {
                throw Violation(invariant: "M4", text: "waited in vain for \(what); \(groups.indices.map(problems))")
            }
            try supervise()
            if chance(load) { try payAtRandom() }
            var isOver = false
            scheduler.schedule(after: Self.tick.nanoseconds) { isOver = true }
            while !isOver, scheduler.step() { trapped.take()?.crash(losingPower: false) }
        }
    }

    func say(_ line: String) { onLine?("\(Fault.text(scheduler.nanoseconds)): \(line)") }
    func pick<Value>(_ values: [Value]) -> Value { values[Int(random.next() % UInt64(values.count))] }
    func chance(_ percent: Int) -> Bool { random.next() % 100 < percent }
}
