/// The role that comes next.
enum NextRole: Sendable, Equatable {
    case follower
    /// `isTransfer` marks an election that the leader requested (dissertation §3.10). It skips the pre-vote, and voters
    /// grant their votes although they hear a leader.
    case candidate(isTransfer: Bool)
    case leader
    case learner
    case stopped(RaftError?)

    static func == (a: NextRole, b: NextRole) -> Bool {
        switch (a, b) {
        case (.follower, .follower), (.leader, .leader), (.learner, .learner): true
        case (.candidate(let x), .candidate(let y)): x == y
        case (.stopped(let x), .stopped(let y)): x?.code == y?.code
        default: false
        }
    }
}

/// The result of one message.
enum Transition: Sendable, Equatable {
    /// The message was handled, and the role continues.
    case stay
    /// The message was handled, and another role takes over.
    case become(NextRole)
    /// The message was not handled. Another role takes over and handles it.
    case handOver(NextRole)
}

/// The rules of one role. They only decide: no I/O, no clock, no random source of their own, no `await`, no errors
/// thrown.
protocol RoleRules: Sendable {
    /// Begins the role. Called once, before any message.
    mutating func begin(_ state: inout NodeState, _ effects: inout Effects) -> Transition
    mutating func handle(_ message: Message, _ state: inout NodeState, _ effects: inout Effects) -> Transition
    /// Handles together what the messages of one step requested. Called at the end of a step, unless the role ends in
    /// it.
    mutating func endStep(_ state: inout NodeState, _ effects: inout Effects)
    /// Ends the role, and all calls that depend on it.
    mutating func end(_ state: inout NodeState, _ effects: inout Effects)
    /// The log after this entry must not be purged, because a peer needs it. Nil if no peer does.
    var heldIndex: LogIndex? { get }
    /// The last entry of the slowest peer that is worth keeping the log for. Nil if there is none.
    func laggingIndex(_ state: borrowing NodeState) -> LogIndex?
    /// The size of the commands that wait to be committed.
    var uncommittedBytes: Int { get }
    /// When the role needs a `.tick`; nil for never.
    func deadline(_ state: borrowing NodeState) -> Instant?
    /// Adds to the status what only this role knows. With `withPeers`, also the parts that must visit every peer.
    func report(into status: inout NodeStatus, withPeers: Bool, _ state: borrowing NodeState)
    /// What may wait for the next step. A role that names anything must have a deadline.
    func unawaited(_ state: borrowing NodeState) -> Unawaited
    /// The first invariant of the role's own fields that does not hold, or nil. It is checked like ``StepInvariants``.
    func violation(_ state: borrowing NodeState) -> String?
}

extension RoleRules {
    var heldIndex: LogIndex? { nil }
    var uncommittedBytes: Int { 0 }
    func unawaited(_ state: borrowing NodeState) -> Unawaited { Unawaited() }
    func violation(_ state: borrowing NodeState) -> String? { nil }
    func laggingIndex(_ state: borrowing NodeState) -> LogIndex? { nil }
    mutating func endStep(_ state: inout NodeState, _ effects: inout Effects) {}
    mutating func end(_ state: inout NodeState, _ effects: inout Effects) {}
    func report(into status: inout NodeStatus, withPeers: Bool, _ state: borrowing NodeState) { status.endLeadership() }
}
