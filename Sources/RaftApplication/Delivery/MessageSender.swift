internal import Logging
internal import Raft

/// Sends the messages in a group's outboxes while its node leads, as ``SenderRules`` decide.
///
/// It acts on the state machine's thread, where it can read the outboxes without copying them. Acknowledgements and
/// timers arrive on other threads. They only update the rules, under a lock, and ask for another ``act(on:)``.
final class MessageSender<Machine: Application>: Sendable {
    private struct Leadership {
        let term: Term
        var rules: SenderRules
    }

    /// Asks for another ``act(on:)``.
    let onNews = LockedFunction<Void>()
    private weak let node: RaftNode<HostedApplication<Machine>>?
    /// That of the same node.
    private let receiver: MessageReceiver<Machine>
    private let loop: any Loop
    private let logger: Logger
    /// Nil unless the node leads and has caught up.
    private let leadership = Locked<Leadership?>(nil)
    private let report = Locked(DeliveryReport())

    init(_ node: RaftNode<HostedApplication<Machine>>, beside receiver: MessageReceiver<Machine>, logger: Logger) {
        self.node = node
        self.receiver = receiver
        self.logger = logger
        loop = node.loop
    }

    /// - Parameter store: after the entries of all earlier terms.
    func beginLeading(in term: Term, with store: MessageStore) {
        report.withLock { $0.beginTerm(returnedCount: store.returnedCount) }
        let rules = SenderRules(maximumCommandBytes: receiver.maximumCommandBytes)
        leadership.withLock { $0 = Leadership(term: term, rules: rules) }
    }

    func endLeading() { leadership.withLock { $0 = nil } }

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
        guard transport != nil || applier.holdsAllGroups, let term = leadership.withLock({ $0?.term }) else { return }
        let applied = machine.context.entry.index
        let mayConfirm = !receiver.isPaused
        guard let step = withRules(of: term, { $0.step(store, applied: applied, now: now, mayConfirm: mayConfirm) })
        else { return }
        if let wake = step.wake {
            loop.after(wake, Block { [weak self] in self?.tellRules(of: term) { $0.woke(for: now + wake) } })
        }
        for batch in step.batches { send(batch, by: transport, in: term) }
        for entry in step.confirmations { confirm(entry, in: term) }
    }

    /// - Parameter transport: nil if this node holds all actors.
    private func send(_ batch: SenderRules.Batch, by transport: (any BatchTransport)?, in term: Term) {
        let entries = batch.deliveries.map { delivery in
            var delivery = delivery
            delivery.fit(into: receiver.maximumCommandBytes)
            return DeliveryEntry.delivery(delivery).command
        }
        let done: @Sendable (BatchResult) -> Void = { [self, route = batch.route] answer in
            let acknowledgement = Result { () throws(RaftError) in
                var bytes = ByteReader(try answer.get()[...], of: "acknowledgement")
                return try bytes.takeAcknowledgement()
            }
            let now = loop.now
            tellRules(of: term) { $0.ended(route, acknowledgement, now: now) }
        }
        guard let transport else { return receiver.receive(entries, on: loop, done) }
        transport.send(entries, toGroup: Int(batch.route.destination), isForwarded: false, done)
    }

    private func confirm(_ entry: DeliveryEntry, in term: Term) {
        let command = HostedCommand<Machine.Command>(.messages(.unstamped, entry), requiredVersion: 0)
        node?.propose(command, options: ProposalOptions(term: term)) { [self] _ in
            tellRules(of: term) { $0.confirmed() }
        }
    }

    private func tellRules(of term: Term, _ news: (inout SenderRules) -> Void) {
        withRules(of: term, news)
        onNews(())
    }

    /// Does nothing, and returns nil, if that term has ended.
    private func withRules<Value: Sendable>(of term: Term, _ body: (inout SenderRules) -> Value) -> Value? {
        leadership.withLock { leadership in
            // Taking it out avoids a copy of all routes.
            guard leadership?.term == term, var current = leadership.take() else { return nil }
            defer { leadership = current }
            return body(&current.rules)
        }
    }
}
