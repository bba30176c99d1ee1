/// Checks that a correct program is served in full, soon and without an operator.
///
/// Invariant N1 (no harm): Within 30 s after each episode with a correct program, and without an operator, every
/// account serves messages, keys, queries, timers and effects. Nothing is held.
struct FullService {
    private static let limit = Duration.seconds(30)

    let world: ServiceWorld

    /// A deterministic program is never reported. Other reports are cleared, because they would excuse any silence.
    func checkReports() throws {
        let reports = world.hosts.flatMap { $0.traps?.release(TrapLedger.allDivergences) ?? [] }
        guard let report = reports.first, !world.program.replaysDifferently else { return }
        throw Violation(invariant: "N1", text: "a deterministic program is reported: \(report.summary)")
    }

    /// Every account takes a message with a key, gets one from an actor, has a timer and an effect run, and answers a query.
    func check() throws {
        world.load = .none
        world.calls.mishaps = 0
        var payments: [Int] = []
        var effects: [Int] = []
        for id in SimulatedBank.allAccounts {
            let numbers = world.pay(
                from: id, [(.announced, id), (.delayed, world.pick(SimulatedBank.allAccounts))], withKey: true)
            payments += numbers
            effects.append(numbers[0])
            world.client.insist(in: SimulatedBank.group(of: id)) {
                _ = try await $0.actor(BankAccount.self, id).query(BankAccount.Balance())
            }
        }
        try world.wait("N1", within: Self.limit) {
            if let request = world.client.openRequests.first { return "a call is not served: \(request)" }
            if let hold = world.hosts.lazy.compactMap({ $0.traps?.held.first }).first {
                return "correct work is held: \(hold.summary)"
            }
            let transfers = world.ledger.transfers
            if let number = payments.first(where: { !transfers[$0].isAcknowledged }) {
                return "transfer \(number) is refused"
            }
            if let number = effects.first(where: { !transfers[$0].isAnnounced }) {
                return "the effect of transfer \(number) does not run"
            }
            return world.groups.lazy.compactMap(Audit(world: world).work).first
        }
    }
}
