extension RaftNode {
    /// For a host that stops: makes a snapshot, but keeps the log before it for a ``Rehearsal``.
    package func makeLastSnapshot(_ done: @escaping @Sendable (Result<SnapshotManifest, RaftError>) -> Void) {
        settings.environment.replayCheck?.state.withLock { $0.isStopping = true }
        triggerSnapshot { done($0) }
    }

    /// Calls `stop` once, after a snapshot if that is cheap. The next program then has little to replay.
    ///
    /// A program that is newer than the cluster makes none. It may be taken back, and the earlier one would inherit its
    /// mistakes, or be left with snapshots that it cannot read.
    func afterLastSnapshot(_ stop: @escaping @Sendable () -> Void) {
        if withStatus({ $0.stopReason == nil && $0.mayHoldOnlyState }) { return afterSavingAllAnswers(stop) }
        // A host makes those of its replicas itself, and none for one that leaves.
        guard let check = settings.environment.replayCheck, settings.environment.share == nil,
            settings.snapshotPolicy != .manual,
            check.state.withLock({ !exchange(&$0.isStopping, with: true) && $0.isSmall }),
            applier.makesSnapshots,
            withStatus({ $0.applicationVersion }) >= settings.applicationVersion,
            withStatus({ $0.stopReason == nil && $0.snapshot?.byteCount ?? 0 <= ReplayCheck.maximumSnapshotBytes })
        else { return stop() }
        let waiting = Locked<Block?>(Block(stop))
        let stopOnce: @Sendable () -> Void = { waiting.withLock { $0.take() }?.activate() }
        loop.after(ReplayCheck.maximumStopDelay, AwaitedBlock(stopOnce, ifEnded: stopOnce))
        afterCatchingUp { [self] in triggerSnapshot { _ in stopOnce() } }
    }

    /// Admits no more commands, and makes a snapshot whatever its size. The next program's replay may not reach this state.
    private func afterSavingAllAnswers(_ stop: @escaping @Sendable () -> Void) {
        mailbox.post(.local(.seals(.leaving)))
        let barrier = PendingBarrier { [self] _ in triggerSnapshot { _ in stop() } }
        offer(.client(.propose(Proposal(kind: .blank, payload: [], call: barrier))), barrier)
        deadlines.add(barrier, within: handle.timing(settings).electionTimeout.upperBound, "there was no result")
    }
}
