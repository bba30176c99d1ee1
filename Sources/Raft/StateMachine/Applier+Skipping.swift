// Names the entry at which the state machine stops, and skips entries on an operator's order.

/// A command that its leader would only propose again if it were left out.
package protocol ReplacedWhenSkipped: SendableMetatype {
    /// Returns the command to apply in place of a skipped one; nil for none.
    static func replacement(forSkipped payload: [UInt8]) -> [UInt8]?
}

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
        let replaced = Machine.Command.self as? any ReplacedWhenSkipped.Type
        let entries = entries.map { batch in
            batch.leavingOut(settings.skippedEntries, &left) { replaced?.replacement(forSkipped: $0) }
        }
        guard !left.isEmpty else { return (entries, calls) }
        let error = RaftError(
            .stateMachine, "this node skips the command's entry (skippedEntries)", outcome: .unknown
        )
        for (index, call) in calls where left.contains(index) { call.fail(error) }
        return (entries, calls.filter { !left.contains($0.index) })
    }
}
