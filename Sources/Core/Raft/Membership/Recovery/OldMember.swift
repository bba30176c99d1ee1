/// What a recovery knows about another member of the old cluster: from its answer, or from its directory.
package struct OldMember: Hashable, Sendable {
    /// Where a member's log ends.
    package enum LogEnd: Hashable, Sendable {
        case at(LogID)
        /// A node of 0.8.0 tells only how its log compares with the survivor's.
        case newer, notNewer
        /// The member runs, but does not tell. The reason completes a sentence that begins with the member.
        case unknown(because: String)
    }

    /// Why a recovery cannot simply use this member instead. The raw values are those of `raft.peer.v1.MemberReport`.
    package enum Defect: UInt32, Hashable, Sendable {
        case witness = 1
        case damaged, outvoted, removed
    }

    package var node: NodeID
    /// The incarnation with which it can take part in an election; nil if it cannot.
    package var voter: Incarnation?
    /// The id of its ``ClusterGeneration``; nil if that is not known, or is known to be the survivor's.
    package var generation: UInt64?
    package var end: LogEnd
    /// Whether it leads, or has heard a leader within the election timeout.
    package var hasLeader = false
    package var defect: Defect?
    /// Whether it runs, but refuses the connection or the question. It may well have a leader.
    package var refusesQuestion = false

    package init(_ node: NodeID, end: LogEnd) {
        self.node = node
        self.end = end
    }

    /// Nil unless the end of its log is known exactly.
    package var last: LogID? {
        guard case .at(let last) = end else { return nil }
        return last
    }

    /// Whether its log is known to be more up to date, as in an election (§5.4.1).
    func isAhead(of own: LogID) -> Bool { end == .newer || last.map { $0 > own } == true }
}

extension OldMember {
    /// A member that rejoins has not read the data that it has set aside.
    package static let rejoining = LogEnd.unknown(because: "has damaged data, which only --compare can read")

    /// What a running node says about itself.
    init(_ status: NodeStatus, _ hello: Hello, hearsLeader: Bool, isOutvoted: Bool) {
        let hasDataAside = hello.isRejoining && !status.hasRejoined
        self.init(status.id, end: hasDataAside ? Self.rejoining : .at(status.last))
        // A member that a leader has contradicted keeps its role, but takes no part.
        let isRunning = status.role != .stopped && status.stopReason == nil
        voter = isRunning ? status.incarnation : nil
        generation = hello.bootstrap.map { status.configuration?.generation(id: $0).id ?? $0 }
        hasLeader = status.role == .leader || (isRunning && hearsLeader)
        if hello.isWitness {
            defect = .witness
        } else if status.isRemoved {
            defect = .removed
        } else if isOutvoted {
            defect = .outvoted
        } else if status.stopReason?.code == .corrupt {
            defect = .damaged
        }
    }
}
