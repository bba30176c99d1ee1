internal import Raft
internal import RaftApplication

/// Runs ``Alarms`` on the simulated nodes, whose wall clocks differ and step, with effects that fail and take long.
final class AlarmGuest: CampaignGuest, @unchecked Sendable {
    // @unchecked: used only by the thread that runs the scheduler.
    /// The true time when a run begins: 2030-01-01 UTC.
    private let epoch = LeaderTime(sinceEpoch: .seconds(1_893_456_000))
    private var world: SimulationWorld?
    private var random = RandomSource(seed: 0)
    private var model = AlarmModel()
    private var nodes: [NodeID: ApplicationEngine<Alarms>] = [:]
    /// How far each wall clock is ahead of true time. It only ever steps back.
    private var skews: [NodeID: Duration] = [:]
    /// The one node whose clock is a year ahead at times.
    private var wrongNode: NodeID?
    private var isClockWrong = false
    /// Whether that node has ever been a quorum by itself.
    private var mayJump = false
    /// How far the leader of each term may have been behind the slowest clock.
    private var lateness: [Term: Duration] = [:]
    private var failurePercent: UInt64 = 0
    private var isActive = true
    private var auditCount = 0
    private var isAuditing = false
    private(set) var counts = (acknowledged: 0, reads: 0, unknown: 0)

    func enter(_ world: SimulationWorld) {
        self.world = world
        random = RandomSource(seed: world.seed)
        failurePercent = [0, 20, 60][Int(random.next() % 3)]
        let spread: UInt64 = [1, 50, 4000][Int(random.next() % 3)]
        for id in world.nodeIDs { skews[id] = .milliseconds(random.next() % spread) }
        wrongNode = world.nodeIDs.randomElement(using: &random)
    }

    private func wallClock(of node: NodeID, at time: Instant) -> LeaderTime {
        epoch + time + skews[node, default: .zero]
            + .seconds(isClockWrong && node == wrongNode ? 365 * 86_400 : 0)
    }

    private func note(_ configuration: ClusterConfiguration?) {
        if let configuration, VoterQuorum(configuration).isReached(where: { $0 == wrongNode }) { mayJump = true }
    }

    /// The leader may rely on the slowest clock, and its readings are as late as the answers that carry them.
    private func earliestTime(of command: Alarms.Command, in term: Term) -> LeaderTime {
        slowestClock(at: .nanoseconds(command.sentAt)) - lateness[term, default: .zero]
    }

    private func slowestClock(at time: Instant) -> LeaderTime {
        epoch + time + (skews.values.min() ?? .zero)
    }

    private func watch(_ clock: any CommandClock, _ parts: NodeParts) -> any CommandClock {
        ClockWatch(clock, of: parts.configuration.id, parts.loops.loop) { [unowned self] in
            slowestClock(at: world?.scheduler.now ?? .zero)
        } report: { [unowned self] term, allowed in
            lateness[term] = max(lateness[term, default: .zero], allowed)
        }
    }

    private func fail(_ violation: Violation?) { if let violation { world?.fail(violation.invariant, violation.text) } }

    func makeNode(_ parts: NodeParts) throws -> any RunningNode {
        let id = parts.configuration.id
        note(parts.members)
        guard !parts.configuration.environment.isWitness else {
            var configuration = parts.configuration
            configuration.environment.clocks = ClockExchange { [unowned self] in
                wallClock(of: id, at: world?.scheduler.now ?? .zero).sinceEpoch.nanoseconds
            }
            return try parts.makeNode(WitnessMachine(), configuration)
        }
        var alarms = Alarms()
        alarms.report = { [unowned self] number, event in
            fail(model.check(event, number: number, on: id) { earliestTime(of: $0, in: event.entry.term) })
            if !mayJump, event.time > epoch + .seconds(300 * 86_400) {
                fail(
                    Violation(
                        invariant: "A2", text: "one clock has moved the time to \(event.time) at entry \(event.entry)"))
            }
        }
        let node = try parts.makeNode(application: alarms) {
            watch($0, parts)
        } wallClock: { [unowned self] in
            wallClock(of: id, at: world?.scheduler.now ?? .zero)
        }
        node.setPerformer(
            EffectPerformer(maximumConcurrent: 1 + Int(random.next() % 4)) {
                [unowned self, loop = parts.loops.loop] alarm, effect, _, ended in
                fail(model.check(effect: alarm, effect))
                loop.after(.milliseconds(random.next() % 200), Block { [unowned self] in finish(effect, ended) })
            })
        nodes[id] = node
        return node.raft
    }

    private func finish(_ effect: EffectID, _ ended: ((any Error)?) -> Void) {
        guard isAuditing || random.next() % 100 >= failurePercent else {
            return ended(RaftError(.transport, "a fault makes the effect fail"))
        }
        model.noteDone(effect)
        ended(nil)
    }

    func ended(_ node: NodeID, losingPower: Bool) { nodes[node] = nil }
    func lostDisk(of node: NodeID) {}
    func appended(_ entry: Entry) {
        if entry.kind == .configuration { note(try? ClusterConfiguration(decoding: Array(entry.payload))) }
    }

    // MARK: Clients

    func begin() {
        if isActive { world?.scheduler.schedule(after: Int64(random.next() % 150_000_000)) { [self] in act() } }
    }
    func rest() { isActive = false }

    private func act() {
        guard isActive, let id = world?.nodeIDs.randomElement(using: &random) else { return }
        if random.next() % 50 == 0 { skews[id]? -= .milliseconds(random.next() % 2000) }
        if random.next() % 30 == 0 { isClockWrong.toggle() }
        send(to: id) { _ in }
        begin()
    }

    private func send(to id: NodeID, _ done: @escaping @Sendable (Bool) -> Void) {
        guard let node = nodes[id], let world else { return done(false) }
        let command = Alarms.Command(
            alarm: Int(random.next() % 12), milliseconds: random.next() % 5 == 0 ? nil : Int(random.next() % 4) * 500,
            sentAt: world.scheduler.nanoseconds)
        node.propose(command, for: nil, options: ProposalOptions(timeout: .seconds(3), forwarding: .toLeader())) {
            [unowned self] result in
            switch result {
            case .success(let count):
                counts.acknowledged += 1
                if model.events.count < count || model.events[count - 1].kind != .applied(command) {
                    fail(
                        Violation(
                            invariant: "A1", text: "\(command) was acknowledged as event \(count), which is another one"
                        ))
                }
            case .failure(let error): if error.outcome == .unknown { counts.unknown += 1 }
            }
            done((try? result.get()) != nil)
        }
    }

    func beginAudit(writes: Int, through ids: [NodeID]) {
        (auditCount, isAuditing) = (writes, true)
        audit(ids)
    }

    private func audit(_ ids: [NodeID]) {
        guard auditCount > 0, let id = ids.randomElement(using: &random) else { return }
        send(to: id) { [unowned self] isDone in
            if isDone { auditCount -= 1 }
            world?.scheduler.schedule(after: 20_000_000) { [self] in audit(ids) }
        }
    }

    var auditIsDone: Bool { auditCount == 0 }

    func remaining(on ids: [NodeID]) -> Violation? {
        if let violation = model.remaining { return violation }
        // A leader that forgot nothing has reported every effect.
        let leader = ids.compactMap { nodes[$0] }.first { $0.raft.status.role == .leader }
        guard leader?.gauges["pending_effects"] != 0 else { return nil }
        return Violation(invariant: "A5", text: "effects that are done are still in the state")
    }

    func judge(isCutShort: Bool) {}

    func end() {
        nodes = [:]
        world = nil
    }
}

extension NodeParts {
    func makeNode<Machine: ReplicatedApplication>(
        application: sending Machine, watch: (any CommandClock) -> any CommandClock = { $0 },
        wallClock: @escaping @Sendable () -> LeaderTime
    ) throws(RaftError) -> ApplicationEngine<Machine> {
        // The closure is called once, and nothing else refers to the application.
        nonisolated(unsafe) let machine = HostedApplication(application)
        return try ApplicationEngine(configuration, on: loops.loop, leaderTime: wallClock, logger: logger, watch: watch)
        {
            configuration throws(RaftError) in
            // Swift 6.2 forgets the modifier of a captured value.
            nonisolated(unsafe) let machine = machine
            return try makeNode(machine, configuration)
        }
    }
}
