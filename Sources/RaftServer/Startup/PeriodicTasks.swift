internal import NIOCore
internal import Raft
internal import RaftKeyValue
internal import RaftTransport

/// The periodic work for watches, leases, the history, the state, backups and the place of the leader.
struct PeriodicTasks: Sendable {
    private let front: KeyValueFrontend
    private let backups: RegularBackups?
    private let tasks: [RepeatedTask]

    init(
        _ front: KeyValueFrontend, _ keeper: StateKeeper, _ backups: RegularBackups?, _ placement: LeaderPlacement?,
        _ node: RaftNode<KeyValueMachine>, on loop: NIOLoop
    ) {
        self.front = front
        self.backups = backups
        func every(
            _ interval: Duration, atOnce: Bool = false, _ body: @escaping @Sendable () -> Void
        ) -> RepeatedTask {
            let amount = TimeAmount.milliseconds(Int64(interval / .milliseconds(1)))
            return loop.eventLoop.scheduleRepeatedTask(initialDelay: atOnce ? .zero : amount, delay: amount) { _ in
                body()
            }
        }
        var tasks = [
            every(KeyValueFrontend.interval) { front.check() },
            every(KeyValueFrontend.leaseInterval) { front.checkLeases() },
            every(KeyValueFrontend.historyInterval) { front.checkHistory() },
            every(StateKeeper.tick, atOnce: true) { keeper.check() },
        ]
        if let maker = backups?.maker {
            // At once, because whoever has just started the node wants to know whether the folder is wrong.
            tasks.append(every(maker.interval, atOnce: true) { maker.check() })
        }
        if let audit = front.audit { tasks.append(every(AuditLog.tick) { audit.check() }) }
        if let placement { tasks.append(every(LeaderPlacement.tick) { placement.check(node, now: loop.now) }) }
        self.tasks = tasks
    }

    func stop() {
        for task in tasks { task.cancel() }
        backups?.stop()
        front.stop()
    }
}
