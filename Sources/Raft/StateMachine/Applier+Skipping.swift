// Names the entry at which the state machine stops, and skips entries on an operator's order.

extension Applier {
    /// Describes why the state machine stopped. If one command caused it, includes the id of its entry, which an
    /// operator may need to skip it.
    func reason(_ error: any Error, _ first: LogIndex, _ last: LogIndex) -> String {
        guard let id = failedCommand.id else {
            return "the state machine failed while it applied entries \(first) to \(last): \(error)"
        }
        guard !failedCommand.isDecoded else { return "the state machine failed at entry \(id): \(error)" }
        return
            "entry \(id) is not a command that this node can decode: \(error). Run the version that wrote it, or a later one. If no version can decode it, skip it on every member: see \"An entry that stops every member\" in docs/operations/repair.md"
    }

    /// Removes the entries that an operator has ordered to skip, and fails the calls that wait for them.
    func leaveOut(
        _ entries: [EntryBatch], _ calls: [(index: LogIndex, call: PendingCall)]
    ) -> ([EntryBatch], [(index: LogIndex, call: PendingCall)]) {
        var left: Set<LogIndex> = []
        let entries = entries.map { $0.leavingOut(settings.skippedEntries, &left) }
        guard !left.isEmpty else { return (entries, calls) }
        let error = RaftError(
            .stateMachine, "this node skips the command's entry (skippedEntries)", outcome: .unknown
        )
        for (index, call) in calls where left.contains(index) { call.fail(error) }
        return (entries, calls.filter { !left.contains($0.index) })
    }
}
