internal import Logging
package import Raft

/// Takes entries to the leader of a group of actors, and returns that leader's receipt.
package typealias MailCarrier =
    @Sendable (_ group: Int, _ entries: [[UInt8]], _ done: @escaping @Sendable (Result<[UInt8], RaftError>) -> Void) ->
    Void

/// Carries out the ``CourierRules`` while a node leads. It has no task, so the simulator can run it.
final class Courier<Machine: Application>: Sendable {
    private struct State {
        /// Nil unless the node leads and has caught up.
        var leadership: (term: Term, rules: CourierRules)?
        var carrier: MailCarrier?
        var counts = (waiting: 0, returned: 0, gaps: 0)
        var gaps: [MailMarks.Inbox] = []
        var warnedAt: Instant?
        /// The undelivered letters since the last warning.
        var unloggedCount = 0
        var heldCount = 0
    }

    /// How long the status reports a gap.
    private static var gapMemory: Duration { .seconds(24 * 3600) }

    let desk: MailDesk<Machine>
    /// Asks for another ``act(on:)``.
    let onNews = LockedFunction<Void>()
    private weak let node: RaftNode<HostedApplication<Machine>>?
    private let loop: any Loop
    private let logger: Logger
    private let state = Locked(State())

    init(_ node: RaftNode<HostedApplication<Machine>>, _ settings: Configuration, logger: Logger) {
        (self.node, loop, self.logger) = (node, node.loop, logger)
        desk = MailDesk(node, maximumBytes: settings.maximumCommandBytes)
        desk.onResume.set { [weak self] in self?.onNews(()) }
    }

    func setCarrier(_ carrier: @escaping MailCarrier) {
        state.withLock { $0.carrier = carrier }
        onNews(())
    }

    /// - Parameter start: the term that the node leads and the state after all earlier ones; nil when that ends.
    func lead(_ start: (term: Term, mail: Mail)?) {
        state.withLock { state in
            state.leadership = start.map { ($0.term, CourierRules(maximumCommandBytes: desk.maximumBytes)) }
            (state.counts, state.gaps) = ((0, start?.mail.returnedCount ?? 0, 0), [])
        }
    }

    func addStatus(to status: inout AgendaStatus, time: LeaderTime) {
        let now = loop.now
        state.withLock { state in
            (status.messageCount, status.returnedMessageCount) = (state.counts.waiting, state.counts.returned)
            status.mailProblems = [state.leadership?.rules.problem(now: now), Self.text(of: state.gaps, at: time)]
                .compactMap { $0 }
            guard state.heldCount > 0 else { return }
            status.mailProblems.append(
                "replies and undelivered messages that are kept after a trap or a skipped entry: \(state.heldCount); once all members can apply them, run `raft held retry replies`"
            )
        }
    }

    func act(on machine: borrowing HostedApplication<Machine>) {
        guard let office = machine.office else { return }
        office.pace.withLock { if $0 == nil { $0 = desk.pace } }
        guard case let mail = machine.context.mail, !mail.isEmpty else { return }
        let (now, applied, mayConfirm) = (loop.now, machine.context.entry.index, !desk.isPaused)
        report(mail, time: machine.context.now, now: now)
        let work = state.withLock { state -> (CourierRules.Step, Term, MailCarrier?)? in
            guard state.carrier != nil || office.holdsAllGroups,
                let term = state.leadership?.term,
                let step = state.leadership?.rules.step(mail, applied: applied, now: now, mayConfirm: mayConfirm)
            else { return nil }
            return (step, term, state.carrier)
        }
        guard let (step, term, carrier) = work else { return }
        if let wake = step.wake {
            loop.after(wake, Block { [weak self] in self?.change(in: term) { $0.woke(for: now + wake) } })
        }
        for parcel in step.parcels { send(parcel, by: carrier, in: term) }
        for entry in step.confirmations { propose(entry, in: term) { [self] in change(in: term) { $0.confirmed() } } }
    }

    private func propose(_ entry: MailEntry, in term: Term, then done: @escaping @Sendable () -> Void) {
        let command = HostedCommand<Machine.Command>(.mail(.unstamped, entry), requiredVersion: 0)
        node?.propose(command, options: ProposalOptions(term: term)) { _ in done() }
    }

    private func send(_ parcel: CourierRules.Parcel, by carrier: MailCarrier?, in term: Term) {
        let entries = parcel.deliveries.map { delivery in
            var delivery = delivery
            delivery.fit(into: desk.maximumBytes)
            return MailEntry.delivery(delivery).command
        }
        let done: @Sendable (Result<[UInt8], RaftError>) -> Void = { [self, route = parcel.route] answer in
            let receipt = Result { () throws(RaftError) in
                var bytes = ByteReader(try answer.get()[...], of: "receipt")
                return try bytes.takeReceipt()
            }
            let now = loop.now
            change(in: term) { $0.ended(route, receipt, now: now) }
        }
        guard let carrier else { return desk.receive(entries, on: loop, done) }
        carrier(Int(parcel.route.destination), entries, done)
    }

    private func change(in term: Term, _ body: (inout CourierRules) -> Void) {
        state.withLock { state in
            guard state.leadership?.term == term, var rules = state.leadership.take()?.rules else { return }
            body(&rules)
            state.leadership = (term, rules)
        }
        onNews(())
    }

    private func report(_ mail: Mail, time: LeaderTime, now: Instant) {
        let warnings = state.withLock { state -> [String] in
            var warnings: [String] = []
            let known = exchange(&state.counts, with: (mail.waitingCount, mail.returnedCount, mail.gapCount))
            state.unloggedCount += max(mail.returnedCount - known.returned, 0)
            state.heldCount = mail.held.count
            if state.unloggedCount > 0, state.warnedAt.map({ now - $0 >= .seconds(10) }) ?? true {
                let others = state.unloggedCount > 1 ? " (and \(state.unloggedCount - 1) other messages)" : ""
                (state.warnedAt, state.unloggedCount) = (now, 0)
                warnings.append("cannot deliver \(MemberText.escaped(mail.lastReturn))\(others)")
            }
            if mail.gapCount != known.gaps {
                state.gaps = mail.inboxes.filter { $0.gap != MailMarks.Gap() }
                if let text = Self.text(of: state.gaps, at: time) { warnings.append(text) }
            }
            return warnings
        }
        for warning in warnings { logger.warning("\(warning)") }
    }

    private static func text(of gaps: [MailMarks.Inbox], at time: LeaderTime) -> String? {
        let recent = gaps.filter { time - $0.gap.time < gapMemory }
        guard !recent.isEmpty else { return nil }
        let (lost, unsent) = (
            recent.reduce(0) { $0 &+ $1.gap.lostCount }, recent.reduce(0) { $0 &+ $1.gap.unsentCount }
        )
        return
            "a recovery has left a gap in the messages from the groups \(recent.map(\.route.source)): this group has lost \(lost) of them, and has applied \(unsent) whose senders have lost the entries that sent them; check the actors. Other routes show their gaps with their next message, and the log of the next backup names all"
    }
}
