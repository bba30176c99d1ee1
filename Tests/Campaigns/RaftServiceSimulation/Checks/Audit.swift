/// Lets the service come to rest, and has the ledger judge the accounts on all replicas.
struct Audit {
    let world: ServiceWorld
    /// Whether messages may go on waiting for the end of a hold.
    var excusesParked = false

    /// Returns the accounts.
    @discardableResult
    func run() throws -> [String: BankAccount] {
        world.healNetwork()
        try drain()
        // A route shows a gap only with its next message.
        for own in SimulatedBank.accounts {
            for sender in own { world.pay(from: sender, SimulatedBank.accounts.map { (.plain, world.pick($0)) }) }
        }
        try drain()
        var accounts: [String: BankAccount] = [:]
        var gaps: Set<Int> = []
        for group in world.groups {
            var states: [BankGroup] = []
            try world.wait("M4") {
                guard let status = world.leader(of: group)?.agendaStatus else { return "group \(group) has no leader" }
                if status.hasMessageGap { gaps.insert(group) }
                let replicas = try world.voters(of: group).filter { $0.defect == nil && $0.startsAt != nil }
                states = try replicas.compactMap { try state(of: group, on: $0) }
                return states.count == replicas.count && !states.isEmpty
                    ? nil : "a voter of group \(group) serves no read"
            }
            for id in SimulatedBank.accounts[group] {
                accounts[id] = states[0][BankAccount.self, id]
                guard states.allSatisfy({ $0[BankAccount.self, id] == accounts[id] }) else {
                    throw Violation(invariant: "M1", text: "the replicas of account \(id) differ")
                }
            }
        }
        try world.ledger.audit(accounts, gaps: gaps)
        return accounts
    }

    /// Ends the load, and waits until no call, timer, effect or message is left.
    ///
    /// Invariant M4: All pending messages are delivered in the end, and a backup under load succeeds. A group that is
    /// down delays no messages between the others, and a broken link stops none.
    func drain() throws {
        world.load = .none
        world.calls.mishaps = 0
        // A late copy of a refused call may still arrive.
        try world.pass(milliseconds: 1600)
        var calmCount = 0
        try world.wait("M4", within: .seconds(300)) {
            let work = world.groups.lazy.compactMap(work).first
            calmCount = work == nil ? calmCount + 1 : 0
            return calmCount > 2 ? nil : work ?? "the service does not stay calm"
        }
    }

    func work(in group: Int) -> String? {
        guard let leader = world.leader(of: group), let status = leader.agendaStatus,
            leader.raft.withStatus({ $0.lastApplied == $0.last.index })
        else { return "group \(group) has no leader that has applied its log" }
        let callCount = world.client.openCount(in: group)
        let messageCount = status.messageCount - (excusesParked ? status.parkedMessageCount : 0)
        guard callCount + messageCount + status.timerCount + status.effectCount > 0 else { return nil }
        return
            "group \(group) has \(callCount) calls, \(status.messageCount) messages, \(status.timerCount) timers and \(status.effectCount) effects left; \(status.problems)"
    }

    /// Makes a linearizable read. Nil if it fails.
    func state(of group: Int, on host: ServiceHost) throws -> BankGroup? {
        guard let node = host.node(of: group) else { return nil }
        let read: Result<BankGroup, RaftError>? = try world.result { done in
            node.raft.readState(.linearizable, timeout: .seconds(2)) {
                done(.success($0.application))
            } failure: {
                done(.failure($0))
            }
        }
        return try? read?.get()
    }
}
