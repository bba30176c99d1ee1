// The errors for callers of a node that cannot serve them: it has stopped, was never started, or has lost its loop.

extension Supervisor {
    nonisolated func refuse(_ message: Message, _ reason: RaftError? = nil) {
        let error = reason ?? RaftError(.stopped, "node \(settings.id) has stopped")
        switch message {
        case .propose(let proposal): proposal.call.fail(error)
        case .read(let call, _): call.fail(error)
        case .initialize(_, let call), .awaitCopies(_, let call): call.fail(error)
        case .transfer(_, let call): call.fail(error)
        case .changeMembership(let order): order.call.fail(error)
        case .stop(let call): if let call { succeedAtEnd(call) }
        case .triggerSnapshot(let call), .pushSnapshot(_, let call): call.fail(error)
        case .request, .reply, .durable, .writeFailed, .logRoom, .stateRoom, .applied, .digested, .applyFailed,
            .streamStarted,
            .streamEnded, .appendRead, .removed, .connectionBroke, .found, .unreachable, .foundElsewhere, .tick,
            .campaign, .rejoining,
            .overslept, .paused,
            .snapshotBuilt, .snapshotFailed, .snapshotUnreadable, .logUnreadable, .snapshotPiece,
            .snapshotInstalled:
            break
        }
    }

    nonisolated var neverStarted: RaftError {
        RaftError(.stopped, "node \(settings.id) was never started; call start() or run() first")
    }

    nonisolated var lostLoop: RaftError {
        RaftError(
            .stopped,
            "node \(settings.id) has stopped because one of its loops has ended; keep the loops running until stop() has returned"
        )
    }

    /// Ends the node because a loop that it needs has ended. No caller may be left waiting.
    nonisolated func loopEnded() {
        if loops.loop.isIsolatingCurrentContext() == true { return onLoop { $0.loseLoop() } }
        handle.publishStop(lostLoop)
        for message in handle.mailbox.close() { refuse(message, lostLoop) }
        answerAtEnd()
    }
}
