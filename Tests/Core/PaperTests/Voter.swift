@testable import Raft

/// One node of the paper: voter 1 of n with a log and the rules of its role. There are no threads and no time, and the
/// test decides what happens next.
final class Voter<Rules: RoleRules> {
    var rules: Rules
    var state: NodeState
    private(set) var effects: [Effect] = []
    private(set) var transition = Transition.stay

    init(_ rules: Rules, term: Term, vote: NodeID? = nil, log: [Term] = [], commit: LogIndex = 0, of count: UInt64 = 3)
    {
        self.rules = rules
        var membership = MembershipHistory()
        let members = (1...count).map { ClusterConfiguration.Member(id: NodeID($0), address: "node-\($0)") }
        do { membership.append(try ClusterConfiguration(voters: members), at: .zero) } catch {
            preconditionFailure("\(error)")
        }
        state = NodeState(
            settings: Configuration(id: 1),
            recovered: RecoveredLog(
                hardState: HardState(currentTerm: term, votedFor: vote), purged: .zero, termStarts: [], last: .zero,
                configurations: [], incarnation: Incarnation(rawValue: 1)),
            membership: membership, applied: .zero, random: RandomSource(seed: 3), now: .seconds(100))
        var effects = Effects()
        if !log.isEmpty { state.write(keeping: .zero, [entries(from: 1, log)], configurations: [], &effects) }
        self.effects = effects.takeAll()
        sync()
        state.commit(through: commit)
        state.orderApply(&effects)
        state.noteApplied(through: commit)
    }

    func begin() { step { $0.begin(&$1, &$2) } }
    func take(_ messages: Message...) {
        step { rules, state, effects in
            var transition = Transition.stay
            for message in messages where transition == .stay { transition = rules.handle(message, &state, &effects) }
            return transition
        }
    }
    func take(_ request: PeerRequest) { take(.peer(.request(request, reply: Path()))) }
    func take(_ reply: PeerReply, from: NodeID) { take(.peer(.reply(reply, from: from))) }

    private func step(_ body: (inout Rules, inout NodeState, inout Effects) -> Transition) {
        var gathered = Effects()
        transition = body(&rules, &state, &gathered)
        if transition == .stay { rules.endStep(&state, &gathered) } else { rules.end(&state, &gathered) }
        effects = gathered.takeAll()
    }

    /// Completes the disk writes of the last step.
    func sync() {
        var none = Effects()
        for case .write(_, let id, _) in effects { _ = state.finishWrites(through: id, &none) }
    }

    // MARK: Results of the last step

    var log: [Term] { (0..<state.log.last.index.rawValue).map { state.log.term(at: LogIndex($0 + 1))! } }
    /// Replies that are sent at once.
    var replies: [PeerReply] { effects.compactMap { if case .reply(let held) = $0 { held.reply } else { nil } } }
    /// Replies that are sent after the disk write.
    var repliesAfterWrite: [PeerReply] {
        effects.flatMap { effect -> [PeerReply] in
            switch effect {
            case .write(_, _, let replies): replies.map(\.reply)
            case .replyAfterWrites(let held): [held.reply]
            default: []
            }
        }
    }
    var written: [HardState] {
        effects.flatMap { effect -> [HardState] in
            guard case .write(let operations, _, _) = effect else { return [] }
            return operations.compactMap { if case .hardState(let state) = $0 { state } else { nil } }
        }
    }
    var appends: [(to: NodeID, request: AppendRequest)] {
        effects.compactMap { if case .append(let peer, _, let order) = $0 { (peer, order.request) } else { nil } }
    }
    var heartbeats: [NodeID] { effects.compactMap { if case .heartbeat(let peer, _, _) = $0 { peer } else { nil } } }
    var questions: [(to: [NodeID], request: VoteRequest)] {
        effects.compactMap { if case .requestVotes(let voters, let request) = $0 { (voters, request) } else { nil } }
    }
    var applied: [ClosedRange<LogIndex>] {
        effects.compactMap { if case .apply(let order) = $0 { order.first...order.through } else { nil } }
    }
}

final class Path: ReplyPath {
    func send(_ reply: PeerReply) {}
}

extension LogID {
    init(_ index: LogIndex, _ term: Term) { self.init(term: term, index: index) }
}

/// Entries with these terms, starting at `first`.
func entries(from first: LogIndex, _ terms: [Term]) -> EntryBatch {
    var bytes: [UInt8] = []
    for (offset, term) in terms.enumerated() {
        let id = LogID(first.advanced(by: offset), term)
        EntryFormat.append(
            to: &bytes, group: 0, kind: .command, id: id, payload: UnsafeRawBufferPointer(start: nil, count: 0))
    }
    do { return try EntryBatch(parsing: bytes) } catch { preconditionFailure("\(error)") }
}

let stream = StreamID(rawValue: 7)

func append(
    _ term: Term, from leader: NodeID = 2, after previous: LogID, _ terms: [Term] = [], commit: LogIndex = 0
) -> PeerRequest {
    .append(
        AppendRequest(
            term: term, leader: leader, stream: stream, sequence: 1, previous: previous, leaderCommit: commit,
            entries: terms.isEmpty ? [] : [entries(from: previous.index.next, terms)]))
}

func accepted(_ term: Term, through index: LogIndex) -> PeerReply {
    .append(AppendReply(term: term, stream: stream, sequence: 1, outcome: .accepted(through: index)))
}

func askVote(_ term: Term, for candidate: NodeID, last: LogID) -> PeerRequest {
    .vote(VoteRequest(phase: .vote, term: term, candidate: candidate, lastLog: last, round: 1))
}

func voteReply(_ term: Term, _ isGranted: Bool, round: UInt64 = 1) -> PeerReply {
    .vote(VoteReply(phase: .vote, round: round, term: term, isGranted: isGranted))
}
