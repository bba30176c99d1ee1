/// A run from which entries are left out before it is applied, on an operator's order or after a trap.
///
/// Such an entry keeps its place, so the run has no gaps. It becomes a blank entry, or the command that
/// ``CommandHooks/replacement`` gives for it.
struct FilteredRun {
    private(set) var entries: [EntryBatch]
    private(set) var calls: [(index: LogIndex, call: PendingCall)]
    private var leftOut: Set<LogIndex> = []
    private let hooks: CommandHooks?

    init(_ entries: [EntryBatch], calls: [(index: LogIndex, call: PendingCall)], hooks: CommandHooks?) {
        self.entries = entries
        self.calls = calls
        self.hooks = hooks
    }

    /// Removes the entries that an operator has ordered to skip, and fails the calls that wait for them.
    mutating func skip(_ ids: Set<LogID>) {
        leaveOut(ids, trappedTimers: [])
        let text = "this node skips the command's entry (skippedEntries)"
        failLeftOutCalls(with: RaftError(.stateMachine, text, outcome: .unknown))
    }

    mutating func leaveOut(_ ids: Set<LogID>, trappedTimers: Set<String>) {
        let replacement = hooks?.replacement
        entries = entries.map { batch in
            batch.leavingOut(ids, &leftOut) { payload in replacement?(payload, trappedTimers) }
        }
    }

    /// Fails and removes the calls that wait for the entries that were left out so far.
    mutating func failLeftOutCalls(with error: @autoclosure () -> RaftError) {
        guard !leftOut.isEmpty else { return }
        for (index, call) in calls where leftOut.contains(index) { call.part(ofEntry: index).fail(error()) }
        calls = calls.filter { !leftOut.contains($0.index) }
    }
}
