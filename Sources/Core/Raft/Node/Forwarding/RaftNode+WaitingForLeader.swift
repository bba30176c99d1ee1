extension RaftNode {
    /// Proposes a command again and again while it is refused for lack of a leader.
    @inline(never)
    func postUntilAccepted(_ payload: [UInt8], _ options: ProposalOptions, _ call: PendingCall) {
        var options = options
        // Later attempts do not run in the caller's task.
        options.trace = trace(options)?.span
        attempt(payload, options, until: options.timeout.map { loop.now + $0.bounded }, call)
    }

    private func attempt(_ payload: [UInt8], _ options: ProposalOptions, until deadline: Instant?, _ call: PendingCall)
    {
        guard !call.isSettled else { return }
        var own = options
        own.timeout = deadline.map { $0 - loop.now }
        propose(payload: payload, options: own) { [self] result in
            switch result {
            case .success(let output): unsafeDowncast(call, to: pendingCallType).succeed(output)
            case .failure(let error) where error.code == .notLeader:
                pause(call, after: error, until: deadline) { [self] in attempt(payload, options, until: deadline, call)
                }
            case .failure(let error): call.fail(error)
            }
        }
    }

    /// Calls `retry` when another leader is known, or after a heartbeat interval.
    ///
    /// Each attempt runs on the node's loop. So the waiting calls are limited, or they would keep it from holding the election.
    private func pause(
        _ call: PendingCall, after refusal: RaftError, until deadline: Instant?, retry: @escaping @Sendable () -> Void
    ) {
        let limit = settings.maximumForwardedCalls
        let isAdmitted = pausedCallCount.withLock { count in
            guard count < limit else { return false }
            count += 1
            return true
        }
        guard isAdmitted else {
            let text = "\(limit) writes are waiting for a leader already (maximumForwardedCalls): \(refusal.message)"
            return call.fail(RaftError(.overloaded, text))
        }
        // Unlike a timer, this wait also ends if the node stops.
        let pause = PendingStatus { [self] _ in
            pausedCallCount.withLock { $0 -= 1 }
            guard let deadline, deadline <= loop.now else { return retry() }
            call.fail(RaftError(.deadlineExceeded, "no leader took the command within its timeout: \(refusal.message)"))
        }
        let known = withStatus { $0.leader?.id }
        handle.watch(StatusWait(pause) { $0.leader?.id != known })
        let rest = deadline.map { $0 - loop.now } ?? settings.heartbeatInterval
        deadlines.add(pause, within: min(rest, settings.heartbeatInterval), "there is no other leader")
        handle.watchers.noteAbandoned()
    }
}
