// A committed entry that finds no room on the disk waits for it.

/// Thrown by a state machine that has applied nothing of a run, and is exactly as it was before. It must keep its sessions
/// (``SessionSupport/kept``), or have none.
package enum RunPostponed: Error {
    /// The run needs too much at once. It should end before this entry, which is not its first.
    case tooLong(upTo: LogIndex)
    case noRoom(RaftError)
}

extension Applier {
    /// Prepares another attempt at a run: at a shorter one, which frees more as it goes, or else after a pause.
    func postpone(_ run: CommittedRun, _ reason: RunPostponed) throws(RaftError) {
        // The table has taken the run's entries already.
        try openSessions()
        switch reason {
        case .tooLong(let end): pace.shorten(to: end.distance(above: run.first))
        case .noRoom(let error):
            let count = run.through.distance(above: run.first) + 1
            guard count == 1 else { return pace.shorten(to: count / 2) }
            isPaused = true
            awaitRoom(for: "entry \(run.first)", error, .seconds(1), then: .retryRun)
        }
    }

    func awaitRoom(for subject: String, _ error: RaftError, _ pause: Duration, then message: ApplierMessage) {
        if shortage == nil {
            shortage = RaftError(.outOfSpace, "\(subject) waits for room to be applied: \(error.message)")
            node.post(.stateRoom(.shortage(shortage)))
        }
        loop.after(pause, Block { [mailbox] in mailbox.post(message) })
    }

    func endShortage() {
        (shortage, isPaused) = (nil, false)
        node.post(.stateRoom(.shortage(nil)))
    }
}
