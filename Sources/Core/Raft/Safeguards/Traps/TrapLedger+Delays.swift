// A kill or a slow call is only a suspicion. So it delays the work, and the delay ends by itself.

extension TrapLedger {
    /// Call it after each ``HangWatch/interval``. It may wait for the disk.
    package func tick() {
        uptime.withLock { $0 += HangWatch.interval }
        let now = uptime.withLock { $0 }
        if nextRetry.withLock({ due in due.map { $0 <= now } == true && due.take() != nil }) { announceRevision() }
        endDelaysOfHangs(now: now)
    }

    /// The number of processes that have ended during this work.
    func endCount(during work: ProcessEnd.Work) -> Int { all.count { work.isSuspected(by: $0, of: build) } }

    /// Whether some work must still wait. The observers of holds are told when that ends.
    func delays(_ work: ProcessEnd.Work) -> Bool {
        waits(until: ProcessEnd.pause(afterEnds: endCount(during: work)))
    }

    /// Returns false while another suspected effect has its turn. A turn is limited, because that effect may never return.
    ///
    /// After a trap outside all scopes, only an effect that has run alone can be blamed. So a turn then outlasts the usual timeout
    /// of an attempt, and grows with each end.
    func beginTrial(afterEnds count: Int) -> Bool {
        let turn = Duration.seconds(followsUnscopedTrap ? 35 * min(count, 100) : 10)
        return trialEnd.withLock { end in
            if waits(until: end) { return false }
            end = uptime.withLock { $0 } + turn
            return true
        }
    }

    /// Whether a suspected effect has its turn. The observers of holds are told when that ends.
    func awaitsTrial() -> Bool { waits(until: trialEnd.withLock { $0 }) }

    private func waits(until due: Duration) -> Bool {
        guard uptime.withLock({ $0 }) < due else { return false }
        nextRetry.withLock { $0 = min($0 ?? due, due) }
        return true
    }

    /// A member repeats its note for as long as the code runs there. Without notes, that member is gone.
    private func endDelaysOfHangs(now: Duration) {
        let delayed = held.filter { $0.subject.isHang && $0.state == .local }
        let heard = hangs.heardAt.withLock { heard in
            heard = Dictionary(delayed.map { ($0.number, heard[$0.number] ?? now) }, uniquingKeysWith: max)
            return heard
        }
        let ended = Set(delayed.filter { now - (heard[$0.number] ?? now) >= pause(afterHang: $0) }.map(\.number))
        guard !ended.isEmpty else { return }
        change { traps in
            for at in traps.indices where ended.contains(traps[at].number) { traps[at].state = .suspected }
        }
    }

    private func pause(afterHang hang: Trap) -> Duration {
        guard hang.subject.failure == .endlessHang else { return HangWatch.noteLifetime }
        let count = all.count {
            $0.subject.failure == .endlessHang && $0.subject.isSame(hang.subject) && $0.build == build
        }
        return .seconds(60 << min(count, 6))
    }
}
