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
        /// Why the state machine lives on its reserve; nil once that is whole again.
        case reserve(RaftError?)
        case budget(StateBudget)
        /// Why the state machine waits before an entry at which it has trapped; nil if it continues.
        case trap(RaftError?)
        /// The members have passed over this entry, and its retries through that one.
        case passed(LogID, through: LogIndex)
        case price(Duration)
    }

    var ofLog: RaftError?
    var ofState: RaftError?
    var ofReserve: RaftError?
    var ofDisk: RaftError? { ofLog ?? ofState ?? ofReserve }
    /// Such a node leads as one with a full disk does: only while no other can, and without taking commands.
    var trap: RaftError?
    /// The last entry that was passed over after a trap.
    var lastPassed: LogIndex = 0
    /// See ``ApplyPace/takeNewPrice()``.
    var price = Duration.zero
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

    /// Whether a leader whose disk is full accepts a proposal all the same: one that gives space back, or that a client needs
    /// to send such a command, while the log and the state machine still make progress.
    func admitsWhenFull(_ proposal: Proposal) -> Bool {
        guard let freesSpace = settings.environment.freesSpace, room.ofState == nil, oldestWriteAge <= usualLongestWrite
        else { return false }
        return switch proposal.kind {
        case .command, .sessionCommand: !proposal.containsCommand { !freesSpace($0) }
        case .session: true
        case .blank, .configuration: false
        }
    }

    /// Whether ``admitsWhenFull(_:)`` may change its answer although nobody frees space, as it does just after a start.
    func mayAdmitSoonWhenFull(_ proposal: Proposal) -> Bool {
        guard let mayFreeSpace = settings.environment.mayFreeSpace else { return false }
        return switch proposal.kind {
        case .command, .sessionCommand: proposal.containsCommand(where: mayFreeSpace)
        case .session: room.ofState == nil && oldestWriteAge <= timing.electionTimeout.upperBound
        case .blank, .configuration: false
        }
    }

    mutating func noteRoom(_ change: StateRoom.Change, _ effects: inout Effects) {
        switch change {
        case .budget(let budget): room.budget = budget
        case .price(let price): room.price = price
        case .trap(let reason):
            room.trap = reason
            if let reason { effects.warn(reason.message) }
        case .passed(let entry, let last):
            room.lastPassed = last
            effects.warn("entry \(entry) is passed over, because all members have trapped at it")
        case .reserve(let shortage):
            room.ofReserve = shortage
            guard let shortage else { return effects.info("the state's disk has room again") }
            effects.warn("\(shortage.message). Until there is room, this node accepts only commands that free space")
        case .shortage(let shortage):
            room.ofState = shortage
            guard let shortage else { return effects.info("the state machine has room again") }
            effects.warn("\(shortage.message). The node frees what it can, and continues by itself when there is room")
        }
    }
}

extension RaftNode {
    /// Says that the state machine has begun or ceased to use the space that it keeps for entries that are in the log.
    package func noteReserve(_ shortage: RaftError?) { mailbox.post(.local(.stateRoom(.reserve(shortage)))) }

    package func setStateBudget(_ budget: StateBudget) { mailbox.post(.local(.stateRoom(.budget(budget)))) }
}
