internal import Raft

/// The replicated parts of an ``ApplicationContext``, for a snapshot or a digest on another thread.
///
/// It lacks the indexes of timers and keys, which the replica would otherwise have to copy for its next change.
struct ContextCopy<Machine: ReplicatedApplication>: Sendable {
    let time: LeaderTime
    let timers: TimerQueue
    let leaseClock: LeaseClock?
    let effects: PendingEffects<Machine.Effect>
    let messageStore: MessageStore
    let events: EventLog
    let keys: KeyLog
    let groupID: UInt64?
    let earlier: EarlierRules

    init(_ context: ApplicationContext<Machine>) {
        time = context.now
        timers = context.timers.queue
        leaseClock = context.timers.leaseClock
        effects = context.effects
        messageStore = context.messageStore
        events = context.events
        keys = context.keys.log
        groupID = context.origins.groupID
        earlier = context.earlier
    }

    func timerRecords() throws -> [TimerTable<Machine.Timer>.Record] { try timers.rows.map { try .init($0) } }
}
