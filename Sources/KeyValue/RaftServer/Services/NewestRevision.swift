internal import Raft
internal import RaftKeyValue
internal import Synchronization

/// The newest revision that this node has shown in an answer.
///
/// The state machine does not return the revision of a plain transaction that changed nothing. Its answer then has a
/// revision that the cluster had reached when the request arrived, and never a lower one than an earlier answer.
final class NewestRevision: Sendable {
    private let shown = Atomic<UInt64>(0)
    private let published: PublishedState

    init(_ published: PublishedState) { self.published = published }

    func note(_ revision: UInt64) {
        // Mostly it is known already, and reading is cheaper than writing.
        if revision > shown.load(ordering: .relaxed) { shown.max(revision, ordering: .relaxed) }
    }

    func revision(of node: RaftNode<KeyValueMachine>) -> UInt64 {
        // The offset first: a later one would be too high for an earlier index.
        let offset = published.offset
        return max(shown.load(ordering: .relaxed), node.withStatus { $0.commitIndex.rawValue } + offset)
    }
}
