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
                // Unlike a timer, this wait also ends if the node stops.
                let pause = PendingStatus { [self] _ in attempt(payload, options, until: deadline, call) }
                let known = withStatus { $0.leader?.id }
                handle.watch(StatusWait(pause) { $0.leader?.id != known })
                let rest = deadline.map { $0 - loop.now } ?? settings.heartbeatInterval
                deadlines.add(pause, within: min(rest, settings.heartbeatInterval), "there is no other leader")
                handle.watchers.noteAbandoned()
            case .failure(let error): call.fail(error)
            }
        }
    }
}
