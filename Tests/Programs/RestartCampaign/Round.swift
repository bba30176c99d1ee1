import Dispatch
import RaftActors
import Synchronization

/// The life of one new cluster. Its members start and stop independently under load. Then all start once more, and
/// each compares its list with the ledger.
final class Round: Sendable {
    private let cluster: any Cluster
    private let ledger = Mutex(Ledger())
    private let remainingStarts = Atomic(18)
    private let remainingAudits = Atomic(Site.ids.count)
    /// The callers that outlive their members.
    private let lateCallers = Mutex<[Task<Void, Never>]>([])

    init(cluster: any Cluster) { self.cluster = cluster }

    func run() async -> Ledger {
        // This is no task, because the fault may be that the threads of all tasks are blocked.
        let watchdog = DispatchSource.makeTimerSource(queue: DispatchQueue(label: "watchdog"))
        watchdog.setEventHandler { @Sendable [self] in
            fail("the round has not ended in ten minutes; open: \(ledger.withLock { $0.open.values.sorted() })")
        }
        watchdog.schedule(deadline: .now() + 600)
        watchdog.activate()
        defer { watchdog.cancel() }

        await forEachMember { [self] id in
            while remainingStarts.subtract(1, ordering: .relaxed).newValue >= 0 {
                await Chance.mayCancel(within: .seconds(1)) { [self] in
                    await run(id) { [self] member, start in await load(member, start) }
                }
            }
        }
        for caller in lateCallers.withLock({ $0 }) { await caller.value }
        await forEachMember { [self] id in await run(id) { [self] member, _ in await audit(member) } }
        return ledger.withLock { $0 }
    }

    private func forEachMember(_ body: @escaping @Sendable (NodeID) async -> Void) async {
        await withDiscardingTaskGroup { tasks in
            for id in Site.ids { tasks.addTask { await body(id) } }
        }
    }

    private func run(_ id: NodeID, _ body: @escaping @Sendable (any Member, _ start: Int) async -> Void) async {
        let start = ledger.withLock { $0.begin("member \(id)") }
        do {
            try await cluster.run(id) { await body($0, start) }
        } catch {
            let isCancellation = error is CancellationError || (error as? RaftError)?.code == .cancelled
            if !(isCancellation && Task.isCancelled) { fail("member \(id) has failed: \(error)") }
        }
        ledger.withLock { $0.end(start, as: "starts") }
    }

    // MARK: The load

    private enum Kind { case write, read, wait, other }

    /// The calls of each caller. Some never wait for a write, or all of them would soon wait for each other.
    private static let mixes: [[Kind]] = [[.write], [.write, .read], [.write, .read, .wait, .other]]

    private func load(_ member: any Member, _ start: Int) async {
        for kinds in Self.mixes {
            let caller = Task(executorPreference: Chance.oneIn(3) ? member.executor : nil) { [self] in
                while ledger.withLock({ $0.open[start] != nil }) { await call(member, oneOf: kinds) }
                for _ in 0..<3 { await call(member, oneOf: kinds) }
            }
            lateCallers.withLock { $0.append(caller) }
        }
        await withDiscardingTaskGroup { tasks in
            for kinds in Self.mixes {
                tasks.addTask(executorPreference: Chance.oneIn(3) ? member.executor : nil) { [self] in
                    while !Task.isCancelled { await call(member, oneOf: kinds) }
                }
            }
            if !Chance.oneIn(4) { await waitForWrites() }
            try? await Task.sleep(for: Chance.duration(upTo: .seconds(1)))
            tasks.cancelAll()
        }
    }

    /// Lets a slow machine get beyond the elections too. Once the starts are used up, the quorum may be gone.
    private func waitForWrites() async {
        let count = ledger.withLock { $0.knownCount } + Chance.number(below: 100)
        for _ in 0..<500 {
            if ledger.withLock({ $0.knownCount > count }) || remainingStarts.load(ordering: .relaxed) < 0 { return }
            try? await Task.sleep(for: .milliseconds(20))
        }
    }

    private func call(_ member: any Member, oneOf kinds: [Kind]) async {
        await Chance.mayCancel(within: .milliseconds(100)) { [self] in
            let kind = kinds[Chance.number(below: kinds.count)]
            let number = ledger.withLock { $0.begin("\(kind)") }
            do {
                try await call(member, kind, token: number)
                ledger.withLock { $0.end(number, as: "\(kind)s") }
            } catch {
                ledger.withLock { ledger in
                    if kind == .write, Self.isOutcomeUnknown(error) { ledger.doubt(number) }
                    ledger.end(number, as: Task.isCancelled ? "cancelled" : "failed")
                }
                // Refused calls must not take all of the processor.
                try? await Task.sleep(for: .milliseconds(10))
            }
        }
    }

    private func call(_ member: any Member, _ kind: Kind, token: Int) async throws {
        let known = ledger.withLock { $0.knownCount }
        let timeout = Chance.oneIn(2) ? .seconds(2) : Chance.duration(upTo: .milliseconds(200))
        // Without a timeout, a wait may end only because its member stops.
        let optionalTimeout = Chance.oneIn(3) ? nil : timeout
        switch kind {
        case .write:
            let count = try await member.append(token, timeout: timeout)
            ledger.withLock { ledger in
                ledger.acknowledge(token)
                ledger.record(Tail(count: count, token: token), atLeast: known + 1)
            }
        case .read:
            let tail = try await member.tail(timeout: timeout)
            ledger.withLock { $0.record(tail, atLeast: known) }
        case .wait:
            guard let tail = try await member.tail(after: known, timeout: optionalTimeout) else { return }
            ledger.withLock { $0.record(tail, atLeast: known + 1) }
        case .other:
            try await member.disturb(timeout: optionalTimeout)
        }
    }

    private static func isOutcomeUnknown(_ error: any Error) -> Bool {
        if let error = error as? RaftError { return error.outcome == .unknown }
        if let error = error as? RaftClientError { return error.outcome == .unknown }
        fail("a write has failed without an outcome: \(error)")
    }

    // MARK: The audit

    private func audit(_ member: any Member) async {
        let earlierEffects = cluster.performedTokens ?? []
        var tokens: [Int] = []
        await wait(for: "the final list") {
            guard let found = try? await member.allTokens() else { return false }
            tokens = found
            return true
        }
        // The member has failed, and its run reports why.
        if Task.isCancelled { return }
        ledger.withLock { $0.check(tokens) }
        if !earlierEffects.isSubset(of: tokens) {
            fail("effects without a write: \(earlierEffects.subtracting(tokens))")
        }
        await wait(for: "an effect for each token") { cluster.performedTokens?.isSuperset(of: tokens) ?? true }
        remainingAudits.subtract(1, ordering: .relaxed)
        await wait(for: "the other audits") { remainingAudits.load(ordering: .relaxed) == 0 }
    }

    private func wait(for name: String, _ condition: () async -> Bool) async {
        let number = ledger.withLock { $0.begin(name) }
        while !Task.isCancelled, await !condition() { try? await Task.sleep(for: .milliseconds(20)) }
        ledger.withLock { $0.end(number) }
    }
}
