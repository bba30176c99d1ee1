internal import Raft

/// Carries work from other threads to the replicas of a host. All that arrives while the host's loop is busy takes one job there.
final class Arrivals: Activated {
    private let loop: any Loop
    private let waiting = Locked<[(unit: any Activated, replica: ReplicaLoop)]>([])

    init(on loop: any Loop) { self.loop = loop }

    func post(_ unit: any Activated, to replica: ReplicaLoop) {
        let isFirst = waiting.withLock { waiting in
            waiting.append((unit, replica))
            return waiting.count == 1
        }
        if isFirst { loop.post(self) }
    }

    func activate() {
        for (unit, replica) in waiting.withLock({ exchange(&$0, with: []) }) { replica.add(unit) }
    }

    /// Drops the work that waits, which refers to this object.
    func loopEnded() { _ = waiting.withLock { exchange(&$0, with: []) } }
}
