/// The traced entries on their way through this node: to its disk, on a leader to the peers, and to the state machine.
///
/// A pure value. Its owner says how far the log is, and gets the steps that have ended.
struct TracedEntries: Sendable {
    private struct Tracked: Sendable {
        let entry: TracedEntry
        /// When the entry was appended to the log.
        let since: Instant
        /// The number of entries that were appended together, and the first traced one of them if it is another.
        let entryCount: Int
        let sharedWith: TraceContext?
        var isWritten = false
        /// Whether a leader has reported the commit. Followers report none: they learn of it later.
        var isCommitted: Bool
        /// The peers of a leader that have not acknowledged the entry yet.
        var awaited: [NodeID]

        func step(_ name: TracedStep.Name, on node: NodeID, with peer: NodeID? = nil, now: Instant) -> TracedStep {
            var step = TracedStep(
                name: name, parent: entry.span, node: node, peer: peer, entry: entry.index, began: since, ended: now)
            step.entryCount = entryCount
            step.sharedWith = sharedWith
            return step
        }
    }
    /// Further entries are not traced until some have arrived, so that a client that traces every call cannot slow down
    /// the node.
    static let maximumCount = 256
    /// The most traced entries in one message to a peer. Releases that do not know the field must have room for it.
    static let maximumSentCount = 16
    private var tracked: [Tracked] = []

    var isEmpty: Bool { tracked.isEmpty }

    /// Adds entries that were just appended.
    ///
    /// - Parameters:
    ///   - entryCount: How many entries were appended with them.
    ///   - peers: The members that this leader sends them to; nil on a follower.
    mutating func append(_ entries: [TracedEntry], entryCount: Int, sentTo peers: [NodeID]?, now: Instant) {
        for entry in entries.prefix(Self.maximumCount - tracked.count) {
            tracked.append(
                Tracked(
                    entry: entry, since: now, entryCount: entryCount,
                    sharedWith: entry == entries[0] ? nil : entries[0].span, isCommitted: peers == nil,
                    awaited: peers ?? []))
        }
    }

    /// The entries in this range.
    func entries(from first: LogIndex, through last: LogIndex) -> [TracedEntry] {
        tracked.map(\.entry).filter { first <= $0.index && $0.index <= last }
    }

    /// Notes what the peers have on disk.
    ///
    /// - Parameter held: Returns a peer's last entry; nil if it cannot be reached, so that nothing waits for it.
    mutating func noteCopies(on node: NodeID, now: Instant, _ held: (NodeID) -> LogIndex?) -> [TracedStep] {
        var steps: [TracedStep] = []
        for at in tracked.indices {
            let current = tracked[at]
            tracked[at].awaited.removeAll { peer in
                guard let index = held(peer) else { return true }
                guard index >= current.entry.index else { return false }
                steps.append(current.step(.replicate, on: node, with: peer, now: now))
                return true
            }
        }
        return steps
    }

    /// Notes how far this node is, and forgets the entries that have arrived everywhere.
    ///
    /// - Parameter ordered: The last entry that the state machine was told to apply. It reports the rest.
    mutating func noteProgress(
        written: LogIndex, committed: LogIndex, ordered: LogIndex, on node: NodeID, now: Instant
    ) -> [TracedStep] {
        var steps: [TracedStep] = []
        for at in tracked.indices {
            let index = tracked[at].entry.index
            if !tracked[at].isWritten, index <= written {
                tracked[at].isWritten = true
                steps.append(tracked[at].step(.write, on: node, now: now))
            }
            if !tracked[at].isCommitted, index <= committed {
                tracked[at].isCommitted = true
                steps.append(tracked[at].step(.commit, on: node, now: now))
            }
        }
        tracked.removeAll { $0.isWritten && $0.entry.index <= ordered && $0.awaited.isEmpty }
        return steps
    }

    /// Forgets the entries after `index`, which were removed from the log.
    mutating func truncate(through index: LogIndex) { tracked.removeAll { $0.entry.index > index } }

    /// Forgets everything, because a snapshot has replaced the log.
    mutating func removeAll() { tracked = [] }

    /// No longer waits for peers, because this node does not lead any more.
    mutating func stopLeading() { for at in tracked.indices { tracked[at].awaited = [] } }
}
