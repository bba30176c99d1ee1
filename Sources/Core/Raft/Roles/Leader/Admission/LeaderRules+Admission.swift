// Admits only the commands that this leader can commit and apply soon, so that an overload ends when its load does.
//
// Why it is safe: a held proposal is in no log, and passes all checks again when its turn comes. Those of one kind keep their
// order, and a barrier keeps its place among the ordinary ones.

/// What limits the writes of an overloaded cluster.
public enum Overload: Hashable, Sendable, CustomStringConvertible {
    /// The state machine: commands arrive faster than it applies them.
    case apply
    /// The disks or the network: commands arrive faster than they are committed.
    case replication

    /// A sentence for people.
    public var description: String {
        switch self {
        case .apply: "overloaded: commands arrive faster than the state machine applies them, and wait for their turn"
        case .replication: "overloaded: commands arrive faster than the disks or the network take them"
        }
    }
}

/// What a leader remembers about its load.
struct AdmissionWork: Sendable {
    /// How long an overload is still reported. A sender pauses after a refusal.
    static let reportTime = Duration.seconds(1)
    /// How much work may wait for the disks or the state machine, beyond what hides the time of a commit.
    static let workTime = Duration.milliseconds(100)

    var applies = ApplyBacklog()
    var commits = CommitBacklog()
    var held = HeldProposals()
    var overload: (cause: Overload, at: Instant)?

    /// How long the entries before a command may take. A hasty caller needs a shorter backlog.
    static func backlogTime(patience: Duration?, commitTime: Duration) -> Duration {
        (patience.map { min($0 / 3, workTime) } ?? workTime) + commitTime + commitTime / 2
    }
}

extension LeaderRules {
    /// Returns false if the proposal need not wait.
    @inline(__always)
    mutating func holds(_ proposal: Proposal, _ state: borrowing NodeState, _ effects: inout Effects) -> Bool {
        if admission.held.isEmpty, room(patience: proposal.patience, state) >= proposal.entryCount { return false }
        return hold(proposal, state, &effects)
    }

    /// How many commands may enter the log now.
    @inline(__always)
    private func room(patience: @autoclosure () -> Duration?, _ state: borrowing NodeState) -> Int {
        guard admission.commits.hasRoom(beside: admittedBytes, within: backlogTime(patience())) else { return 0 }
        return admission.applies.room(gatheredCount: gatheredCount, within: backlogTime(patience()), state)
    }

    private func backlogTime(_ patience: Duration?) -> Duration {
        AdmissionWork.backlogTime(patience: patience, commitTime: admission.commits.commitTime)
    }

    @inline(never)
    private mutating func hold(_ proposal: Proposal, _ state: borrowing NodeState, _ effects: inout Effects) -> Bool {
        if proposal.turn == .unanswered {
            while let earlier = admission.held.takeOrdinary() { propose(earlier, hasWaited: true, state, &effects) }
            return false
        }
        let isBarrier = proposal.kind == .blank && !proposal.isNote
        guard proposal.waitsForTurn || isBarrier && admission.held.hasOrdinary else { return false }
        if !admission.held.add(proposal, commitTime: admission.commits.commitTime, now: state.now) {
            giveBack([proposal.call], state, &effects)
        }
        return true
    }

    private mutating func giveBack(_ calls: [PendingCall], _ state: borrowing NodeState, _ effects: inout Effects) {
        let cause = causeOfWaiting(state)
        admission.overload = (cause, state.now)
        let text = "commands arrive faster than node \(state.me) \(cause == .apply ? "applies" : "commits") them"
        effects.add(.fail(calls, RaftError(.overloaded, "\(text); try again soon")))
    }

    /// The state machine is not to blame while most of the backlog waits to be stored.
    func causeOfWaiting(_ state: borrowing NodeState) -> Overload {
        let stored = min(state.commitIndex, state.durableIndex)
        let isMostUnstored = state.log.last.index.distance(above: stored) > stored.distance(above: state.lastApplied)
        let hasRoom = admission.commits.hasRoom(beside: admittedBytes, within: backlogTime(nil))
        return isMostUnstored || !hasRoom ? .replication : .apply
    }

    /// Called at the end of each step while proposals are held, before the admitted ones are appended.
    @inline(never)
    mutating func admitHeld(_ state: borrowing NodeState, _ effects: inout Effects) {
        // The backlog may never shrink then, and the checks refuse the commands.
        let refusesAll =
            transfer != nil || state.repair != nil || state.isLeaving || state.room.trap != nil
            || state.room.ofState != nil
        // A batch that adds little to the backlog stays whole.
        let wholeCount =
            state.room.price > .zero ? Int(AdmissionWork.workTime / 4 / state.room.price) : ApplyBacklog.firstCount
        var expired: [PendingCall] = []
        while true {
            if let proposal = admission.held.takeExpired(now: state.now) {
                expired.append(proposal.call)
                continue
            }
            let room = refusesAll ? .max : room(patience: admission.held.nextPatience, state)
            guard room > 0, let next = admission.held.takeNext(maximumCount: max(room, wholeCount)) else { break }
            propose(next, hasWaited: true, state, &effects)
        }
        if !expired.isEmpty { giveBack(expired, state, &effects) }
        if let since = admission.held.oldest, state.now - since > backlogTime(nil) {
            admission.overload = (causeOfWaiting(state), state.now)
        }
    }

    func overload(_ state: borrowing NodeState) -> Overload? {
        admission.overload.flatMap { state.now - $0.at < AdmissionWork.reportTime ? $0.cause : nil }
    }
}
