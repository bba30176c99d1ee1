/// The sizes by which the rules keep a state machine with files within its disk, in bytes.
package struct StateBudget: Hashable, Sendable {
    /// How large the state may become on this node.
    package var capacity: UInt64
    /// The capacity that a learner needs to become a voter.
    package var neededCapacity: UInt64
    /// A follower asks for a pause while its committed entries that are not applied yet are larger than this.
    package var maximumBacklogBytes: Int

    package init(capacity: UInt64, neededCapacity: UInt64 = 0, maximumBacklogBytes: Int) {
        self.capacity = capacity
        self.neededCapacity = neededCapacity
        self.maximumBacklogBytes = maximumBacklogBytes
    }
}

/// What a node knows about the room on its disk.
struct StateRoom {
    enum Change: Sendable {
        /// Why the state machine waits for room; nil if it continues.
        case shortage(RaftError?)
        case budget(StateBudget)
    }

    var ofLog: RaftError?
    var ofState: RaftError?
    /// Replaces ``NodeEnvironment/stateBudget``.
    var budget: StateBudget?
}

extension NodeState {
    var stateBudget: StateBudget? { room.budget ?? settings.environment.stateBudget }

    /// Whether the leader should send no entries for now. They cannot be purged before they are applied, so they could take
    /// the room that applying them needs.
    var isBacklogged: Bool {
        guard let stateBudget else { return false }
        // While the state machine waits, a little is still accepted: elections and membership changes need entries.
        let limit = min(stateBudget.maximumBacklogBytes, room.ofState == nil ? .max : 1 << 20)
        return log.bytes(after: lastApplied, through: commitIndex) > limit
    }

    mutating func noteRoom(_ change: StateRoom.Change, _ effects: inout Effects) {
        switch change {
        case .budget(let budget): room.budget = budget
        case .shortage(let shortage):
            room.ofState = shortage
            guard let shortage else { return effects.info("the state machine has room again") }
            effects.warn("\(shortage.message). The node frees what it can, and continues by itself when there is room")
        }
    }
}

extension RaftNode {
    package func setStateBudget(_ budget: StateBudget) { mailbox.post(.stateRoom(.budget(budget))) }
}
