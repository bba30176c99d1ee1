internal import Logging
package import Raft

/// Takes entries to the leader of a group of actors, and returns that leader's acknowledgement.
package typealias MailCarrier =
    @Sendable (_ group: Int, _ entries: [[UInt8]], _ done: @escaping @Sendable (Result<[UInt8], RaftError>) -> Void) ->
    Void

/// Carries out the ``SenderRules`` while a node leads. It has no task, so the simulator can run it.
final class MessageSender<Machine: Application>: Sendable {
    private struct State {
        /// Nil unless the node leads and has caught up.
        var leadership: (term: Term, rules: SenderRules)?
        var carrier: MailCarrier?
        var counts = (waiting: 0, returned: 0, gaps: 0)
        var gaps: [DeliveryProgress.Inbox] = []
        var warnedAt: Instant?
        /// The undelivered messages since the last warning.
        var unloggedCount = 0
        var heldCount = 0
    }

    /// How long the status reports a gap.
    private static var gapMemory: Duration { .seconds(24 * 3600) }

    let receiver: MessageReceiver<Machine>
    /// Asks for another ``act(on:)``.
    let onNews = LockedFunction<Void>()
    private weak let node: RaftNode<HostedApplication<Machine>>?
    private let loop: any Loop
    private let logger: Logger
    private let state = Locked(State())

    init(_ node: RaftNode<HostedApplication<Machine>>, _ settings: Configuration, logger: Logger) {
        (self.node, loop, self.logger) = (node, node.loop, logger)
        receiver = MessageReceiver(node, maximumBytes: settings.maximumCommandBytes)
        receiver.onResume.set { [weak self] in self?.onNews(()) }
    }

    func setCarrier(_ carrier: @escaping MailCarrier) {
        state.withLock { $0.carrier = carrier }
        onNews(())
    }

    /// - Parameter start: the term that the node leads and the state after all earlier ones; nil when that ends.
    func lead(_ start: (term: Term, store: MessageStore)?) {
        state.withLock { state in
            state.leadership = start.map { ($0.term, SenderRules(maximumCommandBytes: receiver.maximumBytes)) }
            (state.counts, state.gaps) = ((0, start?.store.returnedCount ?? 0, 0), [])
        }
    }

    func addStatus(to status: inout AgendaStatus, time: LeaderTime) {
        let now = loop.now
        state.withLock { state in
            (status.messageCount, status.returnedMessageCount) = (state.counts.waiting, state.counts.returned)
            status.deliveryProblems = [state.leadership?.rules.problem(now: now), Self.text(of: state.gaps, at: time)]
                .compactMap { $0 }
            guard state.heldCount > 0 else { return }
            status.deliveryProblems.append(
                "replies and undelivered messages that are kept after a trap or a skipped entry: \(state.heldCount); once all members can apply them, run `raft held retry replies`"
            )
        }
    }

    func act(on machine: borrowing HostedApplication<Machine>) {
        guard let office = machine.office else { return }
        office.pace.withLock { if $0 == nil { $0 = receiver.pace } }
        guard case let store = machine.context.messageStore, !store.isEmpty else { return }
        let (now, applied, mayConfirm) = (loop.now, machine.context.entry.index, !receiver.isPaused)
        report(store, time: machine.context.now, now: now)
        let work = state.withLock { state -> (SenderRules.Step, Term, MailCarrier?)? in
            guard state.carrier != nil || office.holdsAllGroups,
                let term = state.leadership?.term,
                let step = state.leadership?.rules.step(store, applied: applied, now: now, mayConfirm: mayConfirm)
            else { return nil }
            return (step, term, state.carrier)
        }
        guard let (step, term, carrier) = work else { return }
        if let wake = step.wake {
            loop.after(wake, Block { [weak self] in self?.change(in: term) { $0.woke(for: now + wake) } })
        }
        for batch in step.batches { send(batch, by: carrier, in: term) }
        for entry in step.confirmations { propose(entry, in: term) { [self] in change(in: term) { $0.confirmed() } } }
    }

    private func propose(_ entry: DeliveryEntry, in term: Term, then done: @escaping @Sendable () -> Void) {
        let command = HostedCommand<Machine.Command>(.messages(.unstamped, entry), requiredVersion: 0)
        node?.propose(command, options: ProposalOptions(term: term)) { _ in done() }
    }

    private func send(_ batch: SenderRules.MessageBatch, by carrier: MailCarrier?, in term: Term) {
        let entries = batch.deliveries.map { delivery in
            var delivery = delivery
            delivery.fit(into: receiver.maximumBytes)
            return DeliveryEntry.delivery(delivery).command
        }
        let done: @Sendable (Result<[UInt8], RaftError>) -> Void = { [self, route = batch.route] answer in
            let acknowledgement = Result { () throws(RaftError) in
                var bytes = ByteReader(try answer.get()[...], of: "acknowledgement")
                return try bytes.takeAcknowledgement()
            }
            let now = loop.now
            change(in: term) { $0.ended(route, acknowledgement, now: now) }
        }
        guard let carrier else { return receiver.receive(entries, on: loop, done) }
        carrier(Int(batch.route.destination), entries, done)
    }

    private func change(in term: Term, _ body: (inout SenderRules) -> Void) {
        state.withLock { state in
            guard state.leadership?.term == term, var rules = state.leadership.take()?.rules else { return }
            body(&rules)
            state.leadership = (term, rules)
        }
        onNews(())
    }

    private func report(_ store: MessageStore, time: LeaderTime, now: Instant) {
        let warnings = state.withLock { state -> [String] in
            var warnings: [String] = []
            let known = exchange(&state.counts, with: (store.waitingCount, store.returnedCount, store.gapCount))
            state.unloggedCount += max(store.returnedCount - known.returned, 0)
            state.heldCount = store.held.count
            if state.unloggedCount > 0, state.warnedAt.map({ now - $0 >= .seconds(10) }) ?? true {
                let others = state.unloggedCount > 1 ? " (and \(state.unloggedCount - 1) other messages)" : ""
                (state.warnedAt, state.unloggedCount) = (now, 0)
                warnings.append("cannot deliver \(MemberText.escaped(store.lastReturn))\(others)")
            }
            if store.gapCount != known.gaps {
                state.gaps = store.inboxes.filter { $0.gap != DeliveryProgress.Gap() }
                if let text = Self.text(of: state.gaps, at: time) { warnings.append(text) }
            }
            return warnings
        }
        for warning in warnings { logger.warning("\(warning)") }
    }

    private static func text(of gaps: [DeliveryProgress.Inbox], at time: LeaderTime) -> String? {
        let recent = gaps.filter { time - $0.gap.time < gapMemory }
        guard !recent.isEmpty else { return nil }
        let (lost, unsent) = (
            recent.reduce(0) { $0 &+ $1.gap.lostCount }, recent.reduce(0) { $0 &+ $1.gap.unsentCount }
        )
        return
            "a recovery has left a gap in the messages from the groups \(recent.map(\.route.source)): this group has lost \(lost) of them, and has applied \(unsent) whose senders have lost the entries that sent them; check the actors. Other routes show their gaps with their next message, and the log of the next backup names all"
    }
}
