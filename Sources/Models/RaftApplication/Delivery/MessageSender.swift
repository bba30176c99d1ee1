internal import Logging
internal import Raft

/// Moves a group's messages on while its node leads: it logs the new ones, sends the outboxes as ``SenderRules`` decide,
/// and delivers parked messages as ``RedeliveryRules`` decide.
///
/// It acts on the state machine's thread, where it can read the outboxes without copying them. Acknowledgements and
/// timers arrive on other threads. They only update the rules, under a lock, and ask for another ``act(on:)``.
final class MessageSender<Machine: ReplicatedApplication>: Sendable {
    private struct Leadership {
        let term: Term
        var rules: SenderRules
        var redelivery = RedeliveryRules()
        /// Whether records are under way. The messages that are sent meanwhile share the next ones.
        var isLogging = false
    }

    private static var pauseAfterFailure: Duration { .milliseconds(50) }

    /// Asks for another ``act(on:)``.
    let onNews = LockedFunction<Void>()
    private weak let node: RaftNode<HostedApplication<Machine>>?
    /// The receiver of the same node.
    private let receiver: MessageReceiver<Machine>
    private let loop: any Loop
    private let traces: EntryTraces?
    private let logger: Logger
    /// Nil unless the node leads and has caught up.
    private let leadership = Locked<Leadership?>(nil)
    private let report = Locked(DeliveryReport())

    init(
        _ node: RaftNode<HostedApplication<Machine>>, beside receiver: MessageReceiver<Machine>, traces: EntryTraces?,
        logger: Logger
    ) {
        self.node = node
        self.receiver = receiver
        self.traces = traces
        self.logger = logger
        loop = node.loop
    }

    /// - Parameter store: after the entries of all earlier terms.
    func beginLeading(in term: Term, with store: MessageStore) {
        report.withLock { $0.beginTerm(returnedCount: store.returnedCount) }
        let rules = SenderRules(maximumCommandBytes: receiver.maximumCommandBytes)
        leadership.withLock { $0 = Leadership(term: term, rules: rules) }
    }

    func endLeading() {
        leadership.withLock { $0 = nil }
        receiver.pressure.reset()
    }

    func addStatus(to status: inout AgendaStatus, time: LeaderTime) {
        let now = loop.now
        if let problem = leadership.withLock({ $0?.rules.problem(now: now) }) {
            status.deliveryProblems.append(problem)
        }
        report.withLock { $0.add(to: &status, time: time) }
    }

    /// Call it on the state machine's thread, after entries were applied and after news.
    func act(on machine: borrowing HostedApplication<Machine>) {
        guard let applier = machine.messageApplier else { return }
        applier.measure(for: receiver.batchLimit)
        let store = machine.context.messageStore
        guard !store.isEmpty else { return }
        let now = loop.now
        let time = machine.context.now
        let warnings = report.withLock { $0.update(from: store, time: time, now: now) }
        for warning in warnings { logger.warning("\(warning)") }

        let transport = receiver.transport
        guard transport != nil || applier.hasAllGroups, let term = leadership.withLock({ $0?.term }) else { return }
        // Under the lock, so that it cannot undo the reset at the end of the term.
        withRules(of: term) { _ in receiver.pressure.update(from: store) }
        if store.unlogged.size.count > 0 { log(store.unlogged, in: term) }
        if store.parked.queuedCount > 0, !receiver.isPaused { redeliver(store.parked, in: term) }
        let applied = machine.context.entry.index
        let mayConfirm = !receiver.isPaused
        guard
            let step = withRules(of: term, { $0.rules.step(store, applied: applied, now: now, mayConfirm: mayConfirm) })
        else { return }
        if let wake = step.wake {
            loop.after(wake, Block { [weak self] in self?.tellRules(of: term) { $0.rules.woke(for: now + wake) } })
        }
        for batch in step.batches { send(batch, by: transport, in: term) }
        for entry in step.confirmations { propose(entry, in: term) { $0.rules.confirmed() } }
    }

    private func log(_ unlogged: UnloggedMessages, in term: Term) {
        let wasLogging = withRules(of: term) { exchange(&$0.isLogging, with: true) }
        guard wasLogging == false else { return }
        node?.sealBeforeRecord(in: term)
        let commands = unlogged.records(limit: receiver.maximumCommandBytes).map {
            EncodedCommand(DeliveryEntry.record($0).command, requiredVersion: 0, session: nil)
        }
        let ended: @Sendable () -> Void = { [weak self] in self?.tellRules(of: term) { $0.isLogging = false } }
        node?.propose(commands, options: ProposalOptions(term: term).taking(.urgent)) { _ in
            .success([])
        } completion: { [loop] replies in
            guard case .failure? = replies.first else { return ended() }
            loop.after(Self.pauseAfterFailure, Block { ended() })
        }
    }

    private func redeliver(_ parked: ParkedMessages, in term: Term) {
        guard let node else { return }
        let traps = node.traps
        let conditions = RedeliveryRules.Conditions(
            quarantineRevision: traps?.quarantineRevision ?? 0, maximumCount: receiver.batchLimit.limit,
            skippedEntries: node.settings.skippedEntries
        ) { parked in
            // A decoder that is only slow may return without a change of the holds, so such a message is tried again.
            guard let hold = parked.message?.hold(in: traps) else { return false }
            return hold.code != .unavailable
        }
        guard let step = withRules(of: term, { $0.redelivery.step(parked, conditions) }) else { return }
        if let wake = step.wake {
            loop.after(wake, Block { [weak self] in self?.tellRules(of: term) { $0.redelivery.woke() } })
        }
        for order in step.orders { propose(.order(order), in: term) { $0.redelivery.ended(continuing: nil) } }
        for batch in step.batches {
            let entries = batch.deliveries.map(encode)
            receiver.receive(entries, on: loop) { [self, pair = batch.pair] result in
                tellRules(of: term) { $0.redelivery.ended(continuing: result.failure == nil ? pair : nil) }
            }
        }
    }

    /// - Parameter transport: nil if this node holds all actors.
    private func send(_ batch: SenderRules.Batch, by transport: (any BatchTransport)?, in term: Term) {
        let entries = batch.deliveries.map { delivery in
            var delivery = delivery
            delivery.fit(into: receiver.maximumCommandBytes)
            return encode(delivery)
        }
        let done: @Sendable (BatchResult) -> Void = { [self, route = batch.route] answer in
            let acknowledgement = Result { () throws(RaftError) in
                var bytes = ByteReader(try answer.get()[...], of: "acknowledgement")
                return try bytes.takeAcknowledgement()
            }
            let now = loop.now
            tellRules(of: term) { $0.rules.ended(route, acknowledgement, now: now) }
        }
        guard let transport else { return receiver.receive(entries, on: loop, done) }
        transport.send(entries, toGroup: Int(batch.route.destination), isForwarded: false, done)
    }

    private func encode(_ delivery: Delivery) -> EncodedDelivery {
        EncodedDelivery(entry: DeliveryEntry.delivery(delivery).command, trace: traces?.span(of: delivery.entry.index))
    }

    private func propose(
        _ entry: DeliveryEntry, in term: Term, then news: @escaping @Sendable (inout Leadership) -> Void
    ) {
        let command = HostedCommand<Machine.Command>(.messages(.unstamped, entry), requiredVersion: 0)
        node?.proposeUncounted(command, options: ProposalOptions(term: term)) { [self] _ in
            tellRules(of: term, news)
        }
    }

    private func tellRules(of term: Term, _ news: (inout Leadership) -> Void) {
        withRules(of: term, news)
        onNews(())
    }

    /// Does nothing, and returns nil, if that term has ended.
    private func withRules<Value: Sendable>(of term: Term, _ body: (inout Leadership) -> Value) -> Value? {
        leadership.withLock { leadership in
            // Taking it out avoids a copy of all routes.
            guard leadership?.term == term, var current = leadership.take() else { return nil }
            defer { leadership = current }
            return body(&current)
        }
    }
}
