/// A committed entry that one incarnation of a member has had on disk.
///
/// No log loses a committed entry, so this stays true in every later term, however late or often it is told.
package struct StoredIndex: Hashable, Sendable {
    package var node: NodeID
    package var incarnation: Incarnation
    package var index: LogIndex

    package init(node: NodeID, incarnation: Incarnation, index: LogIndex) {
        self.node = node
        self.incarnation = incarnation
        self.index = index
    }
}

/// What each member has stored. Leaders tell every member, so that a later leader also recognizes an old copy of a directory.
struct StoredIndexes: Sendable {
    private(set) var list: [StoredIndex] = []

    mutating func note(_ stored: StoredIndex, in configuration: ClusterConfiguration?) {
        guard stored.index > 0, let configuration, configuration.member(stored.node)?.incarnation == stored.incarnation
        else { return }
        guard let at = list.firstIndex(where: { $0.node == stored.node }) else {
            list.removeAll { !configuration.contains($0.node) }
            return list.append(stored)
        }
        if list[at].index < stored.index { list[at] = stored }
    }
}

extension NodeState {
    /// Takes what a leader knows. Returns the reason to stop if this node has lost entries, and so perhaps a vote.
    mutating func learn(_ told: [StoredIndex], from leader: NodeID) -> RaftError? {
        for stored in told {
            storedIndexes.note(stored, in: membership.current)
            guard stored.node == me, stored.incarnation == incarnation, stored.index > log.last.index else { continue }
            return RaftError(
                .oldCopy,
                "node \(leader) knows that node \(me) had stored entry \(stored.index), but its log ends at \(log.last): the data directory is an old copy, or its disk has lost writes. It must not vote. Start it on its newest directory, let it rejoin (--rejoin), or remove the member and add it again with an empty directory"
            )
        }
        return nil
    }
}

extension LeaderRules {
    /// Called once per heartbeat, and before a stream ends. Hosts recognize old copies of their whole directory instead.
    func noteStoredIndexes(_ state: inout NodeState) {
        guard state.settings.environment.share == nil else { return }
        let (configuration, committed) = (state.membership.current, state.commitIndex)
        let own = StoredIndex(node: state.me, incarnation: state.incarnation, index: min(state.durableIndex, committed))
        state.storedIndexes.note(own, in: configuration)
        for at in progress.indices {
            guard let incarnation = progress[at].facts.incarnation else { continue }
            let index = min(progress[at].matchIndex, committed)
            state.storedIndexes.note(
                StoredIndex(node: progress[at].peer, incarnation: incarnation, index: index), in: configuration)
        }
    }
}
