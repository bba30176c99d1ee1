/// The callers of commands that this node appended as leader and that its chosen successor commits. The successor holds
/// these entries, so each caller gets its result as if nothing had happened.
struct HandedOverCalls: Sendable {
    private var proposals = PendingProposals()
    /// When the remaining callers get an error, because nobody has committed their commands.
    private(set) var deadline: Instant?

    mutating func add(_ more: PendingProposals, until deadline: Instant) {
        guard !more.isEmpty else { return }
        proposals.append(more)
        self.deadline = deadline
    }

    mutating func take(through index: LogIndex) -> [(index: LogIndex, call: PendingCall)] {
        guard deadline != nil else { return [] }
        defer { if proposals.isEmpty { deadline = nil } }
        return proposals.take(through: index)
    }

    /// Removes the callers whose entries come after `index`.
    mutating func takeAll(after index: LogIndex = 0) -> [PendingCall] {
        guard deadline != nil else { return [] }
        defer { if proposals.isEmpty { deadline = nil } }
        return proposals.takeAll(after: index)
    }
}
