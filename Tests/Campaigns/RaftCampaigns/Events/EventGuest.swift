internal import Raft
internal import RaftApplication

/// Runs a ``Ticker`` on the simulated nodes, with readers that send each request to any node.
///
/// Invariant A6: A reader gets each event that it may see once and in order, unless it has fallen behind the kept events
/// and is told so. After all faults are repaired, it reaches the last one.
///
/// Invariant A7: A position is the same on all members, and is refused as replaced exactly if it is of another history.
final class EventGuest: CampaignGuest, @unchecked Sendable {
    // @unchecked: used only by the thread that runs the scheduler.
    private struct Reader {
        /// It sees the events whose numbers are multiples of this.
        let stride: Int
        /// The number of events before its position.
        var passed = 0
        /// Tells the answer to its open request from late ones; nil without such a request.
        var attempt: UInt64?
    }

    private var world: SimulationWorld?
    private var random = RandomSource(seed: 0)
    private var nodes: [NodeID: ApplicationEngine<Ticker>] = [:]
    /// By the number of events before each.
    private var positions = [EventPosition.start]
    private var readers = [1, 1, 1, 3, 20].map { Reader(stride: $0) }
    private var isActive = true
    private var auditCount = 0
    private(set) var counts = (acknowledged: 0, reads: 0, unknown: 0)

    func enter(_ world: SimulationWorld) {
        self.world = world
        random = RandomSource(seed: world.seed)
    }

    func makeNode(_ parts: NodeParts) throws -> any RunningNode {
        let wallClock: @Sendable () -> LeaderTime = { [unowned self] in
            LeaderTime(sinceEpoch: .seconds(1_893_456_000) + (world?.scheduler.now ?? .zero))
        }
        guard !parts.configuration.environment.isWitness else {
            var configuration = parts.configuration
            configuration.environment.clocks = ClockExchange { wallClock().sinceEpoch.nanoseconds }
            return try parts.makeNode(WitnessMachine(), configuration)
        }
        var ticker = Ticker()
        ticker.report = { [unowned self, id = parts.configuration.id] number, position in
            if number == positions.count { positions.append(position) }
            guard !positions.indices.contains(number) || positions[number] != position else { return }
            world?.fail("A7", "node \(id) has emitted event \(number) at \(position), unlike the others")
        }
        let node = try parts.makeNode(application: ticker, wallClock: wallClock)
        nodes[parts.configuration.id] = node
        return node.raft
    }

    func ended(_ node: NodeID, losingPower: Bool) { nodes[node] = nil }
    func lostDisk(of node: NodeID) {}
    func appended(_ entry: Entry) {}

    // MARK: Writers

    func begin() {
        guard isActive else { return }
        world?.scheduler.schedule(after: Int64(random.next() % 100_000_000)) { [self] in
            guard isActive, let ids = world?.nodeIDs else { return }
            write(through: ids) { _ in }
            poll(Int(random.next() % UInt64(readers.count)), through: ids)
            if random.next() % 10 == 0 { pollWithForeignPosition(through: ids) }
            begin()
        }
    }

    func rest() { isActive = false }

    private func node(among ids: [NodeID]) -> ApplicationEngine<Ticker>? {
        ids.randomElement(using: &random).flatMap { nodes[$0] }
    }

    private func write(through ids: [NodeID], _ done: @escaping @Sendable (Bool) -> Void) {
        guard let node = node(among: ids) else { return done(false) }
        let options = ProposalOptions(timeout: .seconds(3), forwarding: .toLeader())
        node.propose(.init(count: Int(random.next() % 4)), for: nil, options: options) { [unowned self] result in
            if result.failure == nil { counts.acknowledged += 1 }
            if result.failure?.outcome == .unknown { counts.unknown += 1 }
            done(result.failure == nil)
        }
    }

    // MARK: Readers

    private func request(after position: EventPosition) -> EventRequest {
        EventRequest(
            after: position, waits: random.next() % 4 > 0, isLinearizable: random.next() % 4 == 0, timeout: .seconds(1))
    }

    private func poll(_ id: Int, through ids: [NodeID]) {
        guard readers[id].attempt == nil, let node = node(among: ids) else { return }
        let attempt = random.next()
        readers[id].attempt = attempt
        var request = request(after: positions[readers[id].passed])
        if case let stride = readers[id].stride, stride > 1 { request.filter = { ($0 as? Int ?? 1) % stride == 0 } }
        node.eventFeed?.read(request, on: node.raft.loop) { [weak self] result in
            guard let self, readers[id].attempt == attempt else { return }
            readers[id].attempt = nil
            check(result, of: id)
        }
        // A node that crashes gives no answer.
        world?.scheduler.schedule(after: 1_500_000_000) { [self] in
            if readers[id].attempt == attempt { readers[id].attempt = nil }
        }
    }

    private func check(_ result: Result<EncodedEventPage, RaftError>, of id: Int) {
        let reader = readers[id]
        do throws(RaftError) {
            let page = try result.get().decoded(as: Int.self)
            let end = positions.lastIndex(of: page.position) ?? -1
            let expected = stride(from: reader.passed + 1, through: end, by: 1).filter { $0 % reader.stride == 0 }
            if end < reader.passed || page.events != expected || page.positions != expected.map({ positions[$0] }) {
                world?.fail("A6", "after event \(reader.passed), a reader got \(page.events) up to \(page.position)")
            }
            readers[id].passed = max(end, 0)
            counts.reads += 1
        } catch {
            if error.code == .historyReplaced { world?.fail("A7", "a reader was refused: \(error)") }
            if error.code == .corrupt { world?.fail("A6", "a reader was refused: \(error)") }
            guard error.code == .compacted else { return }
            if positions.count - 1 - reader.passed <= Ticker.keptCount {
                world?.fail("A6", "of \(positions.count - 1) events, too few are kept: \(error)")
            }
            readers[id].passed = positions.count - 1
        }
    }

    /// A restore leaves its readers with such positions: the number is beyond the end, or is used again.
    private func pollWithForeignPosition(through ids: [NodeID]) {
        let number = max(positions.count + Int(random.next() % 20) - 15, 1)
        guard let position = EventPosition("\(number)-\(hexadecimal(random.next(), digits: 16))"),
            let node = node(among: ids)
        else { return }
        node.eventFeed?.read(request(after: position), on: node.raft.loop) { [weak self] result in
            if result.failure == nil { self?.world?.fail("A7", "position \(position) of another history was accepted") }
        }
    }

    // MARK: The end

    func beginAudit(writes: Int, through ids: [NodeID]) {
        auditCount = writes
        audit(ids)
    }

    private func audit(_ ids: [NodeID]) {
        guard auditCount > 0 else { return }
        write(through: ids) { [unowned self] isDone in
            if isDone { auditCount -= 1 }
            world?.scheduler.schedule(after: 20_000_000) { [self] in audit(ids) }
        }
    }

    var auditIsDone: Bool { auditCount == 0 }

    func remaining(on ids: [NodeID]) -> Violation? {
        let behind = readers.indices.filter { readers[$0].passed < positions.count - 1 }
        for id in behind { poll(id, through: ids) }
        if let id = behind.first {
            return Violation(
                invariant: "A6", text: "a reader has \(readers[id].passed) of \(positions.count - 1) events")
        }
        let leader = ids.compactMap { nodes[$0] }.first { $0.raft.status.role == .leader }
        return leader?.agendaStatus?.timerCount == 0 ? nil : Violation(invariant: "A5", text: "a lease has not fired")
    }

    func judge(isCutShort: Bool) {}

    func end() {
        nodes = [:]
        world = nil
    }
}
