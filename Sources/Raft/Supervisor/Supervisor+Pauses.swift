extension Supervisor {
    /// Tells the rules if a timer is so late that derived timers must allow for it.
    func notePause(since due: Instant) {
        guard settings.derivesTiming, let bounds = settings.timingBounds else { return }
        let pause = loops.loop.now - due
        if RecentPauses.electionTimeout(for: pause) > bounds.lowerBound { handle.mailbox.post(.paused(pause)) }
    }
}
