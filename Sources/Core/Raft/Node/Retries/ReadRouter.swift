/// Gives a node its reads, and gives it again those that it has refused for the moment. It does not keep the node running.
final class ReadRouter: Sendable {
    /// For how long a read is repeated.
    enum Persistence: Sendable {
        /// While one leader hands over to the next: `read`.
        case duringHandover
        /// Until its deadline: `query`.
        case untilDeadline
    }

    private struct Refused {
        let call: PendingCall
        let consistency: ReadConsistency
        let persistence: Persistence
    }
    private struct State {
        var refused: [Refused] = []
        var pause = RetryPause()
        var hasEnded = false
    }

    private let settings: Configuration
    private let handle: NodeHandle
    private let applier: any ApplierProtocol
    private let gate: ServingGate
    private let loop: any Loop
    private let state = Locked(State())

    init(_ settings: Configuration, handle: NodeHandle, applier: any ApplierProtocol, loop: any Loop) {
        self.settings = settings
        self.handle = handle
        self.applier = applier
        self.loop = loop
        gate = applier.gate
    }

    /// - Parameter forClient: whether the read is refused until the node has caught up, whatever the settings say.
    func offer(_ call: PendingCall, _ consistency: ReadConsistency, forClient: Bool = false) {
        if let removal = gate.removal { return call.fail(removal) }
        if !gate.isOpen, forClient || gate.isOutvoted || settings.refusesReadsUntilCaughtUp,
            let error = gate.refusal(of: consistency)
        {
            return call.fail(error)
        }
        // The key-value server's own periodic reads need no recent state.
        if !consistency.alwaysAsksLeader, forClient || settings.environment.isApplication {
            applier.commitWaiters.noteRead()
        }
        guard consistency != .local else { return applier.serve([call], at: .zero) }
        let offer = handle.mailbox.offer(.client(.read(call, consistency)))
        if offer != .accepted { call.fail(offer.error(settings)) }
    }

    /// Keeps a refused read for another attempt. Returns false if its caller must get the error.
    ///
    /// - Parameter since: when the read was first refused. This method sets it.
    func repeats(
        _ call: PendingCall, _ consistency: ReadConsistency, _ persistence: Persistence, after error: RaftError,
        since: inout Instant?
    ) -> Bool {
        let now = loop.now
        let first = since ?? now
        since = first
        if persistence == .duringHandover {
            guard error.mayBeHandover, now - first < handle.timing(settings).electionTimeout.lowerBound else {
                return false
            }
        }
        return keep([Refused(call: call, consistency: consistency, persistence: persistence)])
    }

    /// Returns false if the node has ended.
    private func keep(_ reads: [Refused]) -> Bool {
        let (isKept, pause): (Bool, Duration?) = state.withLock { state in
            guard !state.hasEnded else { return (false, nil) }
            state.refused += reads
            return (true, state.pause.begin(now: loop.now))
        }
        if let pause { loop.after(pause, Block { [self] in offerAgain() }) }
        return isKept
    }

    private func offerAgain() {
        let refused = state.withLock { state in
            state.pause.end(now: loop.now)
            return exchange(&state.refused, with: [])
        }
        let (obstacle, isRemoved) = handle.withStatus { ($0.obstacle, $0.isRemoved) }
        var held: [Refused] = []
        for read in refused where !read.call.isSettled {
            if let obstacle, isRemoved {
                if read.call.claim() { read.call.failed(obstacle) }
            } else if obstacle != nil, read.persistence == .untilDeadline {
                // Many reads that are refused again and again would keep the node from holding its election.
                held.append(read)
            } else {
                offer(read.call, read.consistency)
            }
        }
        if !held.isEmpty, !keep(held) { fail(held) }
    }

    /// Adds to the error of a deadline why the node cannot serve.
    func explain(_ error: RaftError) -> RaftError {
        guard error.code == .deadlineExceeded, let reason = handle.withStatus({ $0.obstacle?.message }) ?? gate.reason
        else { return error }
        return error.with(message: "\(error.message): \(reason)", outcome: error.outcome)
    }

    /// Answers the reads that wait here when the node ends.
    func end() {
        fail(
            state.withLock { state in
                state.hasEnded = true
                return exchange(&state.refused, with: [])
            })
    }

    private func fail(_ reads: [Refused]) {
        for read in reads { read.call.fail(RaftError(.stopped, "node \(settings.id) has stopped")) }
    }
}
