package import Raft

/// The time, timers and effects of a leader at one moment, for an operator. A copy, so that commands need not wait while it
/// is searched.
package struct AgendaView<Machine: ReplicatedApplication>: Sendable {
    package enum Order: Sendable {
        case dropEffect(String)
        case dropTimer(String)
        /// All held timers for nil.
        case resumeTimer(String?)
        case resetTime(movesTimers: Bool)
        /// For the id of a parked message, or for all `messages`, `replies` or `undelivered` ones, if there are any.
        case retryMessages(String)
        case dropMessages(String)
    }
    private typealias Entry = HostedCommand<Machine.Command>

    let node: ApplicationEngine<Machine>
    fileprivate let term: Term
    let context: ApplicationContext<Machine>

    package var timerCount: Int { context.timers.count }
    package var effectCount: Int { context.effects.count }

    /// Held timers come first, and have no due time.
    package func timers(limit: Int) -> [(id: String, value: String, due: LeaderTime?)] {
        let records = context.timers.records(limit: min(limit, timerCount) + context.timers.heldCount)
        return (context.timers.heldRecords + records.filter { !$0.isHeld }).prefix(limit).map {
            let shown = ShownValue($0.timer)
            return (shown.id, shown.text, $0.isHeld ? nil : LeaderTime(nanoseconds: $0.due))
        }
    }

    /// Failing effects come first.
    package func effects(limit: Int) -> [(id: EffectID, value: String, failureCount: Int, problem: String?)] {
        let (ids, failures) = (effectIDs, node.scheduler.failures)
        return (ids.filter { failures[$0] != nil } + ids.filter { failures[$0] == nil }).prefix(limit).map {
            ($0, context.effects.text(of: $0), failures[$0]?.count ?? 0, failures[$0]?.reason)
        }
    }

    private var effectIDs: [EffectID] { context.effects.ids(ofEntries: 0...UInt64.max) }

    /// - Parameter done: gets the error, or nil once the entry is applied.
    package func carryOut(_ order: Order, done: @escaping @Sendable (RaftError?) -> Void) {
        let entry: Entry
        do {
            guard let content = try content(for: order) else { return done(nil) }
            entry = Entry(content, requiredVersion: Machine.firstVersion)
        } catch {
            return done(error)
        }
        let isReset = if case .resetTime = order { true } else { false }
        // Without a timeout: the reset must last until the entry is applied or the term is over.
        node.raft.proposeUncounted(entry, options: ProposalOptions(term: term)) { [node] result in
            if isReset { node.clock.endReset() }
            if case .success = result, case .upkeep(_, let ids) = entry.content { node.scheduler.dropped(ids) }
            node.scheduler.pollSoon()
            if case .failure(let error) = result { done(error) } else { done(nil) }
        }
    }

    /// Nil if there is nothing to do.
    private func content(for order: Order) throws(RaftError) -> Entry.Content? {
        let repair: AgendaRepair
        switch order {
        case .dropEffect(let text):
            guard let id = effectIDs.first(where: { $0.description == text }) else {
                throw Self.refusal("no effect \(text) is pending; `raft effect list` shows the ids")
            }
            return .upkeep(.unstamped, done: [id])
        case .retryMessages(let name): return try entry(to: .retry, name).map { .messages(.unstamped, $0) }
        case .dropMessages(let name): return try entry(to: .drop, name).map { .messages(.unstamped, $0) }
        case .dropTimer(let id): repair = .dropTimer(encoded: try timer(id).bytes)
        case .resumeTimer(nil):
            // The leader may have resumed them just before the operator.
            guard context.timers.heldCount > 0 else { return nil }
            repair = .resumeTimer(encoded: nil)
        case .resumeTimer(let id?):
            let (bytes, isHeld) = try timer(id)
            guard isHeld else { throw Self.refusal("timer \(id) is not held; it fires when it is due") }
            repair = .resumeTimer(encoded: bytes)
        case .resetTime(let movesTimers):
            guard let (from, to) = node.clock.beginReset() else {
                throw Self.refusal(
                    "the time is not ahead of the clocks of a quorum; if they are wrong, correct them first")
            }
            return .repair(.unstamped, .resetTime(from: from.nanoseconds, to: to.nanoseconds, movesTimers: movesTimers))
        }
        return .repair(.unstamped, repair)
    }

    private func timer(_ id: String) throws(RaftError) -> (bytes: [UInt8], isHeld: Bool) {
        guard let record = context.timers.records.first(where: { ShownValue($0.timer).id == id }) else {
            throw Self.refusal("no timer \(id) is set; `raft timer list` shows the ids")
        }
        let bytes = ShownValue(record.timer).bytes
        // Otherwise the entry would stop every member, or do nothing.
        guard (try? CodedValue.state(Machine.Timer.self, from: bytes)) == record.timer else {
            throw Self.refusal("timer \(id) differs from its decoded form; correct the coding of \(Machine.Timer.self)")
        }
        return (bytes, record.isHeld)
    }

    static func refusal(_ text: String) -> RaftError { RaftError(.invalidConfiguration, text) }
}

extension ApplicationEngine {
    /// Fails unless this node leads.
    ///
    /// - Parameter done: called on the state machine's thread, or on any after an error.
    package func viewAgenda(
        timeout: Duration?, _ done: @escaping @Sendable (Result<AgendaView<Machine>, RaftError>) -> Void
    ) {
        let status = raft.status
        guard status.role == .leader else {
            return done(.failure(RaftError(.notLeader, "node \(status.id) does not lead", leader: status.leader)))
        }
        raft.readStateWithIndex(.linearizable, timeout: timeout) { [self] machine, _ in
            _ = clock.read(after: (machine.context.now, status.currentTerm))
            done(.success(AgendaView(node: self, term: status.currentTerm, context: machine.context)))
        } failure: {
            done(.failure($0))
        }
    }
}
