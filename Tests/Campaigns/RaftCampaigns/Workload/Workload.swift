internal import Raft

/// Clients that change and read a few keys, and a record of all their calls.
package final class Workload: @unchecked Sendable {
    // @unchecked: used only by the thread that runs the scheduler.
    let scheduler: Scheduler
    private(set) var nodes: [SimulatedNode]
    private(set) var checker: SafetyChecker
    let profile: WorkloadProfile
    private var random: RandomSource
    /// For reads only, so that their consistency does not change the order of the calls.
    private var readRandom: RandomSource
    /// For writes only: whether a node that is not the leader forwards them.
    private var forwardRandom: RandomSource
    /// The last acknowledged entry at certain times.
    private var acknowledgements: [(time: Int64, through: LogIndex)] = []
    /// For clients with sessions only, so that the other clients behave the same without them.
    var sessionRandom: RandomSource
    private var clients: [Client] = []
    var sessionClients: [SessionClient] = []
    var batches = BatchRecord()
    var calls: [Call] = []
    /// The number of calls that were made to a cluster before its recovery, and that have been checked. Those that the
    /// recovered cluster has adopted exist in it, and nothing more is assumed about them.
    private(set) var judgedCount = 0
    /// The number of writes left in a trial, and how often the current one was refused.
    var trial = (writes: 0, refusals: 0)
    private var trialAllowsRefusals = false
    /// The last entry that is known to be acknowledged.
    var acknowledgedThrough: LogIndex = 0
    package var acknowledgedCount = 0
    package private(set) var readCount = 0
    package var unknownCount = 0
    package var isActive = true

    /// A call and its result. The serial number of a call is its position plus one.
    struct Call {
        enum End { case open, done, refused, unknown }
        var operation: HistoryOperation
        /// The process that received the call, or nil if several may have.
        let lifetime: ProcessLifetime?
        var end = End.open
        /// For a read, the last entry that the state machine had applied.
        var seenThrough: LogIndex = 0
        /// Whether this is a read with weaker consistency than linearizability.
        var isWeak = false
    }

    init(
        scheduler: Scheduler, nodes: [SimulatedNode], checker: SafetyChecker, profile: WorkloadProfile, seed: UInt64
    ) {
        self.scheduler = scheduler
        self.nodes = nodes
        self.checker = checker
        self.profile = profile
        random = RandomSource(seed: seed)
        readRandom = RandomSource(seed: seed ^ 0x7265_6164)
        forwardRandom = RandomSource(seed: seed ^ 0x666F_7277)
        sessionRandom = RandomSource(seed: seed ^ 0x7365_7373)
    }

    /// Every call that had an effect or may have had one, and every successful read.
    var history: [HistoryOperation] {
        calls.enumerated().compactMap { position, call in
            if position < judgedCount {
                let (operation, isThere) = (call.operation, checker.appliedIndex(UInt64(position + 1)) != nil)
                // The recovered cluster may have applied it at any time.
                return operation.kind == .get || !isThere
                    ? nil : HistoryOperation(client: 0, key: operation.key, kind: operation.kind, callNanoseconds: 0)
            }
            switch call.end {
            case .refused: return nil
            case .done: return call.isWeak ? nil : call.operation
            case .open, .unknown: return call.operation.kind == .get ? nil : call.operation
            }
        }
    }

    // MARK: Clients

    final class Client: @unchecked Sendable {
        // @unchecked: used only by the thread that runs the scheduler.
        let id: UInt64
        /// The number of reads among ten calls.
        let readsOfTen: UInt64
        var hint: NodeID?
        /// The value of each key when this client last saw it. A compare-and-swap expects this value.
        var seen: [String: String] = [:]
        init(id: UInt64, readsOfTen: UInt64) {
            self.id = id
            self.readsOfTen = readsOfTen
        }
    }

    /// Adds a client. Every second client mostly reads. A client that writes soon waits for a leader that was cut off,
    /// and would never see a stale read there.
    func addClient() {
        let count = clients.count + 1
        clients.append(Client(id: UInt64(count), readsOfTen: count % 2 == 0 ? 9 : 2))
        think(clients[count - 1])
    }

    /// Continues with a recovered cluster and the same clients.
    func goOn(with nodes: [SimulatedNode], by checker: SafetyChecker) {
        self.nodes = nodes
        self.checker = checker
        judgedCount = calls.count
        acknowledgedThrough = 0
        acknowledgements = []
        batches.open = [:]
        isActive = true
        for client in clients { think(client) }
        for client in sessionClients { goOn(client) }
    }

    /// Lets the clients without sessions make calls again after a rest.
    func resume() {
        isActive = true
        for client in clients { think(client) }
    }

    private func draw(_ range: ClosedRange<Int64>) -> Int64 {
        range.lowerBound + Int64(random.next() % UInt64(range.upperBound - range.lowerBound + 1))
    }

    private func think(_ client: Client) {
        var pause = draw(profile.pause)
        if random.next() % 64 == 0 { pause *= 30 }  // Sometimes a long pause.
        scheduler.schedule(after: pause) { [self] in
            guard isActive else { return }
            let up = nodes.filter(\.isUp)
            guard !up.isEmpty else { return think(client) }
            // Sometimes ignore the hint. A client that always follows hints never finds a second leader.
            let hinted = random.next() % 10 < 7 ? up.first { $0.id == client.hint } : nil
            if hinted != nil { checker.reached(.hintFollowed) }
            let node = hinted ?? up[Int(random.next() % UInt64(up.count))]
            let key = drawKey()
            let kind = random.next() % 10 < client.readsOfTen ? .get : drawChange(client, key)
            let once = Once()
            scheduler.schedule(after: profile.patience) { [self] in
                guard once.claim() else { return }
                checker.reached(.callerGaveUp)
                client.hint = nil
                think(client)
            }
            call(kind, key: key, client: client.id, at: node) { [self] result in
                switch result {
                case .success(let found):
                    if case .get = kind {
                        client.seen[key] = found
                    } else if case .put(let value) = kind {
                        client.seen[key] = value
                    }
                    client.hint = node.id
                case .failure(let error): client.hint = error.leader?.id
                }
                if once.claim() { think(client) }
            }
        }
    }

    private func drawKey() -> String {
        random.next() % 2 == 0 ? "hot\(random.next() % 2)" : "cold\(random.next() % UInt64(profile.keyCount))"
    }

    private func drawChange(_ client: Client, _ key: String) -> HistoryOperation.Kind {
        let value = "\(calls.count + 1)"
        switch random.next() % 10 {
        case 0..<5: return .put(value)
        case 5..<8: return .compareAndSwap(expected: client.seen[key], new: value)
        default: return .append("+\(value)")
        }
    }

    // MARK: Calls

    /// Makes a write that the node forwards to the leader. Calls `succeeded` if it is acknowledged.
    package func write(
        byteCount: Int, through node: SimulatedNode, within timeout: Duration, succeeded: @escaping @Sendable () -> Void
    ) {
        let value = "\(calls.count + 1)" + String(repeating: " ", count: byteCount)
        let caller = ForwardedCaller(identity: "client \(node.id)", method: "write")
        call(.put(value), key: "trial", client: 0, at: node, sending: (.toLeader(for: caller), timeout)) { result in
            if case .success = result { succeeded() }
        }
    }

    /// Makes a call. `done` receives the value of a read. It may never be called.
    func call(
        _ kind: HistoryOperation.Kind, key: String, client: UInt64, at target: SimulatedNode,
        asking consistency: ReadConsistency? = nil, sending: (Forwarding, timeout: Duration?)? = nil,
        done: @escaping @Sendable (Result<String?, RaftError>) -> Void
    ) {
        guard let node = target.storeNode, let lifetime = target.lifetime else {
            return done(.failure(RaftError(.stopped, "node \(target.id) is down")))
        }
        let position = calls.count
        calls.append(
            Call(
                operation: HistoryOperation(
                    client: client, key: key, kind: kind, callNanoseconds: scheduler.nanoseconds), lifetime: lifetime))
        let serial = UInt64(position + 1)
        let change: SimulatedStore.Command.Change
        switch kind {
        case .get: return read(position, target, node, asking: consistency, done)
        case .put(let value): change = .put(value)
        case .append(let value): change = .append(value)
        case .compareAndSwap(let expected, let new): change = .compareAndSwap(expected: expected, new: new)
        }
        let padding = profile.padding > 0 ? Int(random.next() % UInt64(profile.padding)) : 0
        let (forwarding, timeout) = sending ?? (client == 0 ? (.never, nil) : drawForwarding(of: client))
        let command = SimulatedStore.Command(serial: serial, key: key, change, padding: padding)
        // Another node may refuse a forwarded command.
        let termAsLeader = target.termAsLeader
        node.propose(command, options: ProposalOptions(timeout: timeout, forwarding: forwarding)) { [self] result in
            switch result {
            case .success(let output):
                // The acknowledgement counts even if the client has given up.
                acknowledge(output.index)
                acknowledgedCount += 1
                if checker.applied[output.index]?.serial != serial {
                    checker.fail(
                        "I5",
                        "serial \(serial) was acknowledged at entry \(output.index), but that entry holds another command"
                    )
                }
                if case .compareAndSwap = kind {
                    checker.reached(output.isDone ? .swapped : .notSwapped)
                    finish(position, .swapped(output.isDone))
                } else {
                    finish(position, .done)
                }
                done(.success(nil))
            case .failure(let error):
                // A leader with room also refuses for followers whose disks are full, or have just been.
                let isForFollowers =
                    error.isQuorumFull
                    && nodes.contains { ($0.fileSystem.isLimited || $0.roomSince > 0) && !$0.hasHadRoom }
                // Invariant I32: A write is refused for lack of space only if the leader has none, or if full
                // followers, with those that are silent, leave it no quorum.
                if error.code == .outOfSpace, !isForFollowers, target.lifetime === lifetime, let termAsLeader,
                    termAsLeader == target.termAsLeader, target.hasHadRoom
                {
                    checker.fail(
                        "I32", "node \(target.id) has free disk space, but refused a write for lack of it: \(error)")
                }
                fail(position, error)
                done(.failure(error))
            }
        }
    }

    /// A third of the writes may be forwarded to the leader. A third of those have no deadline.
    private func drawForwarding(of client: UInt64) -> (Forwarding, Duration?) {
        let drawn = forwardRandom.next()
        guard drawn % 3 == 0 else { return (.never, nil) }
        let timeout: Duration? = drawn % 9 == 0 ? nil : .nanoseconds(Int64(drawn >> 8) % profile.patience)
        return (.toLeader(for: ForwardedCaller(identity: "client \(client)", method: "write")), timeout)
    }

    private func acknowledge(_ index: LogIndex) {
        guard index > acknowledgedThrough else { return }
        acknowledgedThrough = index
        checker.messages?.acknowledged(through: index)
        acknowledgements.append((scheduler.nanoseconds, index))
    }

    /// The last entry that had been acknowledged `nanoseconds` ago.
    private func acknowledged(before nanoseconds: Int64) -> LogIndex {
        let moment = scheduler.nanoseconds - nanoseconds
        return acknowledgements.last { $0.time <= moment }?.through ?? 0
    }

    /// Draws a consistency level, and the last entry that such a read must see.
    private func drawConsistency() -> (ReadConsistency, floor: LogIndex) {
        func draw(_ below: UInt64) -> Int64 { Int64(readRandom.next() % below) }
        switch draw(16) {
        case 0..<6: return (.linearizable, acknowledgedThrough)
        case 6..<11: return (.lease, acknowledgedThrough)
        case 11, 12, 13:
            let age = draw(4) == 0 ? draw(20_000_000) : draw(2_000_000_000)
            return (.noOlderThan(.nanoseconds(age)), acknowledged(before: age))
        case 14:
            let wish = LogIndex(acknowledgedThrough.rawValue + UInt64(draw(3) == 0 ? draw(20) : 0))
            // The state machine sees only commands, so look for the last command up to this index.
            var floor = wish
            while floor > 0, checker.applied[floor] == nil { floor = floor.previous }
            return (.atLeast(wish), floor)
        default: return (.local, 0)
        }
    }

    private func read(
        _ position: Int, _ target: SimulatedNode, _ node: RaftNode<SimulatedStore>, asking given: ReadConsistency?,
        _ done: @escaping @Sendable (Result<String?, RaftError>) -> Void
    ) {
        let (consistency, floor) = given.map { ($0, acknowledgedThrough) } ?? drawConsistency()
        calls[position].isWeak = consistency != .linearizable && consistency != .lease
        let key = calls[position].operation.key
        // A read at a follower is confirmed by the rounds of another leader, even if this node leads when it is served.
        let term = target.role == .leader ? target.term : nil
        let settle = { @Sendable [self] (result: Result<Result<Sight, any Error>, RaftError>) in
            switch result {
            case .success(let seen):
                guard let seen = try? seen.get() else { return }
                // A cheap check at once. The value itself is checked at the end of the run.
                if seen.last < floor {
                    checker.fail(
                        "I16",
                        "node \(target.id) served a read from the state after entry \(seen.last); with \(consistency) it must include entry \(floor)"
                    )
                }
                if case .atLeast = consistency { checker.reached(.indexReadServed) }
                if consistency == .linearizable, target.role == .leader, term == target.term {
                    checker.served(
                        by: target.id, askedAt: calls[position].operation.callNanoseconds, target.node?.status)
                }
                readCount += 1
                calls[position].seenThrough = seen.last
                finish(position, .value(seen.value))
                done(.success(seen.value))
            case .failure(let error):
                if case .atLeast = consistency, error.code == .deadlineExceeded { checker.reached(.indexReadGivenUp) }
                fail(position, error)
                done(.failure(error))
            }
        }
        node.readOnce(
            consistency, timeout: .nanoseconds(min(profile.patience, 400_000_000)),
            { Sight(value: $0.values[key], last: $0.last) },
            completion: settle)
    }

    private struct Sight: Sendable {
        var value: String?
        var last: LogIndex
    }

    func finish(_ position: Int, _ result: HistoryOperation.Result) {
        settle(position, .done)
        calls[position].operation.finish(result, at: scheduler.nanoseconds)
    }

    func fail(_ position: Int, _ error: RaftError) {
        settle(position, error.outcome == .nothingHappened ? .refused : .unknown)
        if error.outcome == .nothingHappened, calls[position].operation.kind != .get {
            checker.refused(UInt64(position + 1))
        } else {
            unknownCount += 1
        }
    }

    /// Invariant I23: Every accepted call is answered exactly once.
    private func settle(_ position: Int, _ end: Call.End) {
        if calls[position].end != .open {
            checker.fail("I23", "call \(position + 1) completed twice: \(calls[position].end), then \(end)")
        }
        calls[position].end = end
    }

    // MARK: The end

    /// The remaining calls of the audit: writes and reads that must succeed after all faults are repaired.
    private var audit: [(kind: HistoryOperation.Kind?, key: String)] = []
    private var auditAttempts = 0
    package var auditIsDone: Bool { audit.isEmpty }

    /// Makes `writes` writes and reads every key, through any of these nodes (L2, L3).
    package func beginAudit(writes: Int, through nodes: [SimulatedNode]) {
        var keys: [String] = []
        for call in calls where !keys.contains(call.operation.key) { keys.append(call.operation.key) }
        audit = (0..<writes).map { _ in (nil, "audit") } + keys.sorted().map { (.get, $0) }
        while audit.count < 2 * writes { audit.append((.get, "audit")) }
        nextAudit(through: nodes)
    }

    private func nextAudit(through nodes: [SimulatedNode], hint: NodeID? = nil) {
        guard let next = audit.first else { return }
        auditAttempts += 1
        let target = nodes.first { $0.id == hint } ?? nodes[auditAttempts % nodes.count]
        let kind = next.kind ?? .put("\(calls.count + 1)")
        // An answer that comes after the next attempt began counts for neither.
        let once = Once()
        let again = { @Sendable [self] (hint: NodeID?, pause: Int64) in
            scheduler.schedule(after: pause) { [self] in nextAudit(through: nodes, hint: hint) }
        }
        scheduler.schedule(after: profile.patience) { if once.claim() { again(nil, 0) } }
        call(kind, key: next.key, client: 0, at: target, asking: .linearizable) { [self] result in
            guard once.claim() else { return }
            switch result {
            case .success:
                audit.removeFirst()
                again(target.id, 100_000)
            case .failure(let error): again(error.leader?.id, 10_000_000)
            }
        }
    }

    /// Whether the order of the log proves that the history is linearizable.
    ///
    /// Each read is placed after the last entry that it saw. This order must explain every result. If one call ended
    /// before another began, it must also come first.
    func logOrderIsWitness() -> Bool {
        struct Placed {
            var call: Int
            var isWeak = false
            /// Twice the log index, plus one for a read.
            var place: UInt64
        }
        var placed: [Placed] = []
        for (position, call) in calls.enumerated() {
            if call.operation.kind == .get {
                guard call.end == .done, position >= judgedCount else { continue }
                let place = call.seenThrough.rawValue * 2 + 1
                placed.append(Placed(call: position, isWeak: call.isWeak, place: place))
            } else if let index = checker.appliedIndex(UInt64(position + 1)) {
                placed.append(Placed(call: position, isWeak: position < judgedCount, place: index.rawValue * 2))
            }
        }
        placed.sort { ($0.place, $0.call) < ($1.place, $1.call) }
        var values: [String: String] = [:]
        for item in placed {
            let operation = calls[item.call].operation
            switch operation.kind {
            case .get: if operation.result != .value(values[operation.key]) { return false }
            case .put(let value): values[operation.key] = value
            case .append(let value): values[operation.key, default: ""] += value
            case .compareAndSwap(let expected, let new):
                let isSwapped = values[operation.key] == expected
                if case .swapped(let told) = operation.result, told != isSwapped, item.call >= judgedCount {
                    return false
                }
                if isSwapped { values[operation.key] = new }
            }
        }
        // The values of weak reads are checked by now, and their order does not matter.
        placed.removeAll(where: \.isWeak)
        // In order of start time: a call must not be placed before one that ended earlier.
        let ends = placed.compactMap { item in
            calls[item.call].operation.returnNanoseconds.map { (time: $0, place: item.place) }
        }.sorted { $0.time < $1.time }
        var highest: UInt64 = 0
        var next = 0
        for item in placed.sorted(by: { $0.call < $1.call }) {
            let begin = calls[item.call].operation.callNanoseconds
            while next < ends.count, ends[next].time < begin {
                highest = max(highest, ends[next].place)
                next += 1
            }
            if item.place < highest { return false }
        }
        return true
    }

    /// Checks at the end that every call has an answer, that every acknowledged write exists, and that no refused one
    /// does (I18, I19, I23).
    ///
    /// - Parameter isCutShort: Whether the run ends in the middle of its faults. Then calls may have no answer yet.
    func checkOutcomes(isCutShort: Bool = false) {
        if !isCutShort, let number = batches.open.filter({ $0.value.isAlive }).keys.min() {
            checker.fail("I23", "batch \(number) never completed")
        }
        for (position, call) in calls.enumerated().dropFirst(judgedCount) {
            let serial = UInt64(position + 1)
            let isApplied = checker.appliedIndex(serial) != nil
            switch call.end {
            case .open where call.lifetime?.isAlive == true && !isCutShort:
                checker.fail("I23", "call \(serial), \(call.operation.kind), never completed")
            case .open, .unknown:
                if call.operation.kind != .get { checker.reached(isApplied ? .unknownApplied : .unknownNeverApplied) }
            case .done:
                if call.operation.kind != .get, !isApplied { checker.fail("I7", "acknowledged call \(serial) is lost") }
            case .refused:
                if isApplied { checker.fail("I19", "call \(serial) was refused, but applied") }
            }
        }
    }

    // MARK: Trial

    // Writes that a healthy leader has no reason to refuse.

    var trialIsDone: Bool { trial.writes == 0 }

    /// Makes this many writes at the current leader, one after another (L14).
    ///
    /// - Parameter allowsRefusals: whether the leader may lack a quorum, so that its uncommitted entries pile up.
    func beginTrial(writes: Int, among nodes: [SimulatedNode], allowsRefusals: Bool = false) {
        trial = (writes, 0)
        trialAllowsRefusals = allowsRefusals
        nextTrial(among: nodes)
    }

    private func nextTrial(among nodes: [SimulatedNode]) {
        guard trial.writes > 0 else { return }
        let again = { @Sendable [self] (pause: Int64) in
            scheduler.schedule(after: pause) { [self] in nextTrial(among: nodes) }
        }
        let leader = nodes.filter { $0.role == .leader }.max { $0.term < $1.term }
        guard let node = leader else { return again(10_000_000) }
        call(.put("\(calls.count + 1)"), key: "trial", client: 0, at: node) { [self] result in
            guard case .failure(let error) = result else {
                trial = (trial.writes - 1, 0)
                return again(100_000)
            }
            // A few refusals are allowed: the node may be writing something of its own, such as the end of a session.
            if [.overloaded, .outOfSpace].contains(error.code) { trial.refusals += 1 }
            if trial.refusals > 2, !trialAllowsRefusals {
                checker.fail("L14", "node \(node.id) refused a write although no other is waiting: \(error)")
            }
            again(100_000_000)
        }
    }
}

/// The behaviour of the clients in a run.
package struct WorkloadProfile: Sendable {
    package var clientCount = 4
    /// The number of additional clients with sessions, which repeat a call until they know its result.
    package var sessionClientCount = 0
    /// Whether those clients propose their commands in batches.
    var sendsBatches = false
    /// The timeout of silent sessions, in nanoseconds. Clients then sometimes make pauses of about this length. 0 if
    /// there are no such pauses.
    package var silence: Int64 = 0
    /// The time between an answer and the next call of a client, in nanoseconds.
    package var pause: ClosedRange<Int64> = 1_000_000...40_000_000
    /// The time that a client waits for an answer, in nanoseconds.
    package var patience: Int64 = 3_000_000_000
    package var keyCount = 6
    /// The maximum number of bytes that are added to a command.
    package var padding = 0
}

/// Returns true from the first call of `claim()`, and false from all later ones.
final class Once: @unchecked Sendable {
    // @unchecked: used only by the thread that runs the scheduler.
    private(set) var isClaimed = false
    func claim() -> Bool {
        defer { isClaimed = true }
        return !isClaimed
    }
}
