internal import Logging
internal import Raft
internal import RaftStorage

/// Runs a cluster whose program traps at some commands: in every release, in one release, or on one member. Processes
/// restart by themselves, and are killed, lose power, are upgraded and get an operator's retries meanwhile. The same seed
/// gives the same run.
///
/// I48: a command that any member has applied is passed over by none. L19: one at which all members trap is passed over
/// without help, after at most two traps of each, and its caller is told.
package final class TrapSimulation: @unchecked Sendable {
    // @unchecked: used only by the thread that runs the scheduler.
    private enum Bug: CaseIterable { case everywhere, oneMember, oneRelease, laterRelease, correctedMidway }

    private let seed: UInt64
    private let scheduler: Scheduler
    private let network: SimulatedNetwork
    private let onLine: (@Sendable (String) -> Void)?
    private var random: RandomSource
    private var members: [TrappingMember] = []
    /// The longest list of commands that any member has had.
    private var history: [UInt64] = []
    private var answers: [UInt64: Result<UInt64, RaftError>] = [:]
    private var session = SessionID(0)
    private var lastCommand: UInt64 = 0
    private var faultCount = 0
    private var failure: (invariant: String, text: String)?

    package init(seed: UInt64, onLine: (@Sendable (String) -> Void)? = nil) {
        (self.seed, self.onLine, random) = (seed, onLine, RandomSource(seed: seed ^ 0x7472_6170))
        scheduler = Scheduler(seed: seed)
        var profile = NetworkProfile()
        profile.duplicatePerMille = seed % 2 == 0 ? 0 : 100
        network = SimulatedNetwork(scheduler: scheduler, profile: profile, seed: seed)
    }

    package func run() throws -> SimulationReport {
        defer {
            for member in members { member.crash(losingPower: false) }
            members = []
            network.forget()
            scheduler.end()
        }
        let ids = (1...pick([1, 3, 3, 3, 5])).map { NodeID($0) }
        let first = try ClusterConfiguration(voters: ids.map { .init(id: $0, address: "simulated:\($0)") })
        members = ids.map { id in
            TrappingMember(
                id, first, scheduler, network, seed: random.next(), say: { [unowned self] in say("node \(id): \($0)") },
                shows: { [unowned self] in compare($0, of: id) })
        }
        try register()
        for _ in 0..<4 { try strike(pick(Bug.allCases), withFaults: pick([true, false])) }
        return SimulationReport(
            events: scheduler.eventCount, virtualTime: scheduler.now, acknowledged: history.count, reads: 0, unknown: 0,
            committed: history.count, faults: faultCount,
            highestTerm: members.compactMap { $0.node?.status.currentTerm }.max() ?? 0, marks: MarkSet(),
            trace: history.reduce(UInt64(scheduler.eventCount), StableHash.mix))
    }

    // MARK: Episodes

    private func strike(_ bug: Bug, withFaults: Bool) throws {
        say("a bug: \(bug)\(withFaults ? ", with faults" : "")")
        let (bad, release) = (lastCommand + 3, members[0].release)
        let one = pick(members)
        for member in members {
            member.trapCount = 0
            member.traps = { [id = member.id, one = one.id] command, running in
                guard command == bad, running <= release + 1 else { return false }
                return switch bug {
                case .everywhere, .correctedMidway: true
                case .oneMember: id == one
                case .oneRelease, .laterRelease: running > release
                }
            }
        }
        if bug == .oneRelease { for member in members where member !== one { try upgrade(member, to: release + 1) } }
        if bug == .correctedMidway { isolate(one) }
        for _ in 0..<5 { send() }
        if bug == .correctedMidway {
            try pass(.seconds(pick([1, 6, 6])))
            try upgrade(pick(members), to: release + 2)
            try pass(.seconds(pick([0, 3, 3])))
        }
        if bug == .laterRelease {
            try wait("L2", "a command was not answered") { answers[bad] != nil }
            try pass(pick([.zero, .milliseconds(300)]))
            for member in members { member.crash(losingPower: pick([true, false])) }
            for member in members { member.release = release + 1 }
        }
        for _ in 0..<(withFaults ? 8 : 0) {
            try pass(.milliseconds(pick([1, 20, 100, 500, 1500])))
            disturb(fixed: release + 2)
        }
        network.setCut([])
        if bug == .everywhere, !withFaults {
            try wait("L19", "the entry was not passed over") { answers.count == lastCommand }
            guard case .failure(let error)? = answers[bad], error.message.contains("trapped"),
                members.allSatisfy({ $0.trapCount <= 2 })
            else {
                throw violation("L19", "\(members.map(\.trapCount)) traps, answer \(String(describing: answers[bad]))")
            }
        }
        try pass(.seconds(3))
        for member in members { try upgrade(member, to: release + 2) }
        send()
        try wait("L19", "the corrected program does not serve") {
            answers.count == lastCommand && members.allSatisfy { $0.shown == history }
        }
        for case (let command, .success) in answers where history.count(where: { $0 == command }) != 1 {
            throw violation("I48", "acknowledged command \(command) is not once in \(history)")
        }
        for case (let command, .failure) in answers where command != bad && command > bad - 3 {
            throw violation("L19", "command \(command) has failed, although only \(bad) traps")
        }
    }

    private func disturb(fixed release: Int) {
        let member = pick(members)
        faultCount += 1
        switch pick([0, 1, 2, 3, 4, 5]) {
        case 0: member.crash(losingPower: false)
        case 1: member.crash(losingPower: true)
        case 2: _ = member.ledger?.release(nil)
        case 3:
            member.crash(losingPower: false)
            member.release = release
        case 4: isolate(member)
        default: network.setCut([])
        }
    }

    private func isolate(_ member: TrappingMember) {
        let others = members.map(\.id).filter { $0 != member.id }
        network.setCut(
            Set(others.flatMap { [NodePair(from: member.id, to: $0), NodePair(from: $0, to: member.id)] }))
    }

    private func upgrade(_ member: TrappingMember, to release: Int) throws {
        member.crash(losingPower: false)
        member.release = release
        try pass(.milliseconds(pick([0, 400, 1500])))
    }

    // MARK: The client

    private func register() throws {
        try wait("L1", "no session") {
            if let leader = members.first(where: { $0.node?.status.role == .leader }), session.rawValue == 0 {
                leader.node?.sessions.register { [self] in session = (try? $0.get()) ?? session }
                try pass(.milliseconds(200))
            }
            return session.rawValue != 0
        }
    }

    private func send() {
        lastCommand += 1
        attempt(lastCommand)
    }

    /// Repeats a command in its session until it has a final answer.
    private func attempt(_ command: UInt64) {
        guard answers[command] == nil else { return }
        scheduler.schedule(after: 300_000_000) { [self] in attempt(command) }
        var options = ProposalOptions(forwarding: .toLeader())
        options.session = SessionRequest(session: session, sequence: command, lowestUnanswered: 1)
        pick(members).node?.propose(.init(command), options: options) { [self] result in
            if case .failure(let error) = result, error.code != .invalidConfiguration { return }
            answers[command] = answers[command] ?? result
        }
    }

    // MARK: Time and checks

    private func compare(_ list: [UInt64], of id: NodeID) {
        if list.starts(with: history) {
            history = list
            return
        }
        guard !history.starts(with: list) else { return }
        failure = failure ?? ("I48", "node \(id) has applied \(list), and another one \(history)")
    }

    private func pass(_ time: Duration) throws {
        let end = scheduler.now + time
        try wait("", "") { scheduler.now >= end }
    }

    private func wait(_ invariant: String, _ what: String, until isDone: () throws -> Bool) throws {
        let deadline = scheduler.now + .seconds(60)
        while try !isDone() {
            for member in members { try member.supervise() }
            guard scheduler.now < deadline, scheduler.step() else { throw violation(invariant, what) }
            if let failure { throw violation(failure.invariant, failure.text) }
        }
    }

    private func violation(_ invariant: String, _ text: String) -> Violation {
        Violation(invariant: invariant, text: text)
    }
    private func say(_ line: String) { onLine?("\(Fault.text(scheduler.nanoseconds)): \(line)") }
    private func pick<Value>(_ values: [Value]) -> Value { values[Int(random.next() % UInt64(values.count))] }
}
