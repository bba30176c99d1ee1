/// Wakes a node at a deadline of its role. A busy leader sets one for most writes, so it has no closures.
final class StepTimer: Activated {
    private let supervisor: Supervisor
    private let due: Instant

    init(_ supervisor: Supervisor, due: Instant) { (self.supervisor, self.due) = (supervisor, due) }

    func activate() {
        supervisor.loop.checkActivation()
        supervisor.onLoop(due) { $0.timerFired($1) }
    }

    func loopEnded() { supervisor.loopEnded() }
}
