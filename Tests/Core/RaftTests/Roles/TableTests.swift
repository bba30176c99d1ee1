import Testing

@testable import Raft

/// The role × message table: what each role does with each message.
/// A message or a role without a cell fails the test, and so does a cell with any other behaviour.
@Suite("The table of every message in every role")
struct TableTests {
    /// Every kind of message. `of` has no default case, so a new case of `Message` does not compile without a row.
    enum Row: String, CaseIterable {
        case propose, read, leaseRead, boundedRead, indexRead, localRead, readIndex, readIndexReply
        case forward, forwardReply
        case initialize, transfer, stop, stopWithoutCaller
        case changeMembership, removed, connectionBroke, found, unreachable, foundElsewhere, campaign, rejoining,
            rejoinQuestion, outgrown
        case append, heartbeat, vote, preVote, timeoutNow
        case appendReply, heartbeatReply, voteReply, preVoteReply
        case durable, writeFailed, logRoom, stateRoom, applied, digested, applyFailed, streamStarted, streamEnded,
            appendRead
        case tick, electionTimeout
        case overslept, paused, commitWaiters, wrote
        case seals, resumeWrites, acceptState
        case snapshot, snapshotReply, triggerSnapshot, pushSnapshot, snapshotBuilt, snapshotFailed, snapshotUnreadable
        case snapshotInstalled, pieceWritten, pieceDurable, pieceFailed, awaitCopies, logUnreadable

        static func of(_ message: Message) -> Set<Row> {
            switch message {
            case .client(.propose): [.propose]
            case .client(.read): [.read, .leaseRead, .boundedRead, .indexRead, .localRead]
            case .peer(.request(.readIndex, _)): [.readIndex]
            case .peer(.reply(.readIndex, _)): [.readIndexReply]
            case .peer(.request(.forward, _)): [.forward]
            case .peer(.reply(.forward, _)): [.forwardReply]
            case .admin(.initialize): [.initialize]
            case .admin(.transfer): [.transfer]
            case .admin(.changeMembership): [.changeMembership]
            case .client(.awaitCopies): [.awaitCopies]
            case .peer(.removed): [.removed]
            case .peer(.outgrown): [.outgrown]
            case .peer(.connectionBroke): [.connectionBroke]
            case .peer(.found): [.found]
            case .peer(.unreachable): [.unreachable]
            case .peer(.foundElsewhere): [.foundElsewhere]
            case .peer(.rejoining): [.rejoining]
            case .peer(.rejoinQuestion): [.rejoinQuestion]
            case .local(.campaign): [.campaign]
            case .admin(.stop): [.stop, .stopWithoutCaller]
            case .peer(.request(.append, _)): [.append]
            case .peer(.request(.heartbeat, _)): [.heartbeat]
            case .peer(.request(.vote, _)): [.vote, .preVote]
            case .peer(.request(.timeoutNow, _)): [.timeoutNow]
            case .peer(.reply(.append, _)): [.appendReply]
            case .peer(.reply(.heartbeat, _)): [.heartbeatReply]
            case .peer(.reply(.vote, _)): [.voteReply, .preVoteReply]
            case .local(.durable): [.durable]
            case .local(.writeFailed): [.writeFailed]
            case .local(.logRoom): [.logRoom]
            case .local(.stateRoom): [.stateRoom]
            case .local(.applied): [.applied]
            case .local(.digested): [.digested]
            case .local(.applyFailed): [.applyFailed]
            case .local(.streamStarted): [.streamStarted]
            case .local(.streamEnded): [.streamEnded]
            case .local(.appendRead): [.appendRead]
            case .local(.tick): [.tick, .electionTimeout]
            case .local(.overslept): [.overslept]
            case .local(.paused): [.paused]
            case .local(.wrote): [.wrote]
            case .local(.seals): [.seals]
            case .admin(.resumeWrites): [.resumeWrites]
            case .admin(.acceptState): [.acceptState]
            case .local(.commitWaiters): [.commitWaiters]
            case .peer(.request(.snapshot, _)): [.snapshot]
            case .peer(.reply(.snapshot, _)): [.snapshotReply]
            case .admin(.triggerSnapshot): [.triggerSnapshot]
            case .admin(.pushSnapshot): [.pushSnapshot]
            case .local(.snapshotBuilt): [.snapshotBuilt]
            case .local(.snapshotFailed): [.snapshotFailed]
            case .local(.logUnreadable): [.logUnreadable]
            case .local(.snapshotUnreadable): [.snapshotUnreadable]
            case .local(.snapshotInstalled): [.snapshotInstalled]
            case .local(.snapshotPiece): [.pieceWritten, .pieceDurable, .pieceFailed]
            }
        }

        /// The row's message, with term 5, which is the term of every node here, and valid for what the row tests.
        func message(round: UInt64, write: WriteID?, leaderStream: StreamID) -> Message {
            let stream = StreamID(9)
            let last = LogID(9, 5)
            func request(_ request: PeerRequest) -> Message { .request(request, reply: Path()) }
            switch self {
            case .propose: return .command("x")
            case .read: return .read(PendingCall())
            case .leaseRead: return .read(PendingCall(), .lease)
            case .boundedRead: return .read(PendingCall(), .noOlderThan(.seconds(1)))
            case .indexRead: return .read(PendingCall(), .atLeast(0))
            case .localRead: return .read(PendingCall(), .local)
            case .readIndex: return request(.readIndex(ReadIndexRequest(term: 5, asker: 2, id: 7)))
            case .readIndexReply: return .reply(.readIndex(ReadIndexReply(term: 5, id: 7, index: 2)), from: 2)
            case .forward: return request(.forward(ForwardRequest(sender: 2, id: 7, kind: .command, payload: [1])))
            case .forwardReply: return .reply(.forward(ForwardReply(id: 7, result: .success([]))), from: 2)
            case .initialize: return .initialize(Desk<FollowerRules>.configuration([1, 2, 3]), Caller().completion)
            case .transfer: return .transfer(to: 2, Caller().completion)
            case .changeMembership:
                return .changeMembership(
                    PendingMembershipChange(request: .membership(.add(4, address: "node-4")), call: Caller().completion)
                )
            case .awaitCopies: return .awaitCopies(1, Caller().completion)
            case .removed: return .removed(by: 2)
            case .outgrown: return .peer(.outgrown(knownBy: 2))
            case .connectionBroke: return .connectionBroke(from: 2)
            case .unreachable: return .unreachable(2, at: "node-2", reason: "test")
            case .foundElsewhere: return .foundElsewhere(2, at: "b:1")
            case .rejoinQuestion: return .rejoinQuestion(9, token: 1)
            case .rejoining: return .rejoining(2, Incarnation(rawValue: 9))
            case .campaign: return .campaign
            case .found: return .found(Suspicion(leader: 2, term: 5, since: .seconds(100)))
            case .stop: return .stop(Caller().completion)
            case .stopWithoutCaller: return .stop(nil)
            case .append:
                return request(
                    .append(
                        AppendRequest(
                            term: 5, leader: 2, stream: stream, previous: LogID(2, 4), leaderCommit: 2,
                            entries: [batch(from: 3, [5])])))
            case .heartbeat:
                return request(
                    .heartbeat(
                        HeartbeatRequest(term: 5, leader: 2, stream: stream, round: 1, commit: 1, leaderCommit: 1)))
            case .vote: return request(.vote(VoteRequest(phase: .vote, term: 5, candidate: 2, lastLog: last, round: 1)))
            case .preVote:
                return request(.vote(VoteRequest(phase: .preVote, term: 6, candidate: 2, lastLog: last, round: 1)))
            case .timeoutNow: return request(.timeoutNow(TimeoutNowRequest(term: 5, leader: 2, lastLog: LogID(2, 4))))
            case .appendReply:
                return .reply(
                    .append(AppendReply(term: 5, stream: leaderStream, outcome: .accepted(through: 3))), from: 2)
            case .heartbeatReply:
                return .reply(
                    .heartbeat(HeartbeatReply(term: 5, stream: leaderStream, round: 0, isRejected: false)), from: 2)
            case .voteReply:
                return .reply(.vote(VoteReply(phase: .vote, round: round, term: 5, isGranted: true)), from: 2)
            case .preVoteReply:
                return .reply(.vote(VoteReply(phase: .preVote, round: round, term: 6, isGranted: true)), from: 2)
            case .durable: return .durable(write ?? WriteID(rawValue: 0))
            case .writeFailed: return .writeFailed(RaftError(.storage, "test"))
            case .stateRoom: return .stateRoom(.shortage(RaftError(.outOfSpace, "test")))
            case .logRoom: return .logRoom(RaftError(.outOfSpace, "test"))
            case .applied: return .applied(through: 0)
            case .digested: return .digested(StateDigest(index: 1, value: 7))
            case .applyFailed: return .applyFailed(RaftError(.stateMachine, "test"))
            case .streamStarted: return .streamStarted(2, StreamID(12))
            case .streamEnded: return .streamEnded(2, leaderStream, reason: "test")
            case .appendRead:
                return .appendRead(ReadAppend(peer: 2, stream: leaderStream, sequence: 9, last: 3, bytes: 1))
            case .tick, .electionTimeout: return .tick
            case .overslept: return .overslept(.seconds(9))
            case .paused: return .paused(.ms(200))
            case .wrote: return .local(.wrote(1, near: 2))
            case .seals: return .local(.seals(.standing(SealStanding())))
            case .resumeWrites: return .admin(.resumeWrites(Caller().completion))
            case .acceptState: return .admin(.acceptState(Caller().completion))
            case .commitWaiters: return .commitWaiters(arePresent: false)
            case .snapshot: return request(.snapshot(piece(of: manifest(7, 4), term: 5, leader: 2, stream: stream)))
            case .snapshotReply:
                return .reply(
                    .snapshot(
                        SnapshotReply(
                            term: 5, stream: leaderStream, snapshot: manifest(7, 4).id, outcome: .installed(through: 2))
                    ), from: 2)
            case .triggerSnapshot: return .triggerSnapshot(PendingSnapshot { _ in })
            case .pushSnapshot: return .pushSnapshot(to: 2, PendingSnapshot { _ in })
            case .snapshotBuilt: return .snapshotBuilt(manifest(1, 1))
            case .snapshotFailed: return .snapshotFailed(manifest(1, 1).id, RaftError(.snapshotFailed, "test"))
            case .logUnreadable: return .logUnreadable(through: 1)
            case .snapshotUnreadable: return .snapshotUnreadable(manifest(1, 1).id, RaftError(.corrupt, "test"))
            case .snapshotInstalled: return .snapshotInstalled(manifest(1, 1))
            case .pieceWritten: return .snapshotPiece(result(.written(through: 3), of: manifest(7, 4)))
            case .pieceDurable: return .snapshotPiece(result(.durable, of: manifest(7, 4)))
            case .pieceFailed: return .snapshotPiece(result(.failed(RaftError(.storage, "test")), of: manifest(7, 4)))
            }
        }
    }

    struct Cell: Equatable, CustomStringConvertible {
        var transition: Transition
        var acts: [String]
        init(_ transition: Transition = .stay, _ acts: String...) {
            self.transition = transition
            self.acts = acts
        }
        init(_ transition: Transition, acts: [String]) {
            self.transition = transition
            self.acts = acts
        }
        var description: String { "\(transition) \(acts)" }
    }

    enum Column: String, CaseIterable {
        case follower, preCandidate, candidate, leader, learner
    }

    static let drop = Cell()
    static let storage = NextRole.stopped(RaftError(.storage, "test"))
    static let machine = NextRole.stopped(RaftError(.stateMachine, "test"))
    static let stopped = NextRole.stopped(nil)

    /// The columns are: follower, candidate in its pre-vote phase, candidate in its vote phase, leader, learner.
    static let table: [Row: [Cell]] = [
        .propose: [
            Cell(.stay, "fail notLeader"), Cell(.stay, "fail notLeader"), Cell(.stay, "fail notLeader"),
            Cell(.stay, "write(append)", "append"), Cell(.stay, "fail notLeader"),
        ],
        // The leader's blank entry is not committed here yet, so the read waits.
        .read: [
            Cell(.stay, "fail notLeader"), Cell(.stay, "fail notLeader"), Cell(.stay, "fail notLeader"), drop,
            Cell(.stay, "fail notLeader"),
        ],
        .leaseRead: [
            Cell(.stay, "fail notLeader"), Cell(.stay, "fail notLeader"), Cell(.stay, "fail notLeader"), drop,
            Cell(.stay, "fail notLeader"),
        ],
        // No heartbeat has shown how recent this node is.
        .boundedRead: [
            Cell(.stay, "fail tooStale"), Cell(.stay, "fail tooStale"), Cell(.stay, "fail tooStale"), drop,
            Cell(.stay, "fail tooStale"),
        ],
        .indexRead: Array(repeating: Cell(.stay, "serve reads"), count: 5),
        .localRead: Array(repeating: Cell(.stay, "serve reads"), count: 5),
        .readIndex: [Cell(.stay, "reply"), Cell(.stay, "reply"), Cell(.stay, "reply"), drop, Cell(.stay, "reply")],
        .readIndexReply: Array(repeating: drop, count: 5),  // There was no request; see RemoteReadsTests.
        // `NodeHandle` turns it into a proposal, which has its own row, so it never reaches a role.
        .forward: Array(repeating: drop, count: 5),
        .forwardReply: Array(repeating: drop, count: 5),  // It goes to the link that sent the request.
        .initialize: Array(repeating: Cell(.stay, "fail alreadyInitialized"), count: 5),
        .transfer: [
            Cell(.stay, "fail notLeader"), Cell(.stay, "fail notLeader"), Cell(.stay, "fail notLeader"),
            Cell(.stay, "info"), Cell(.stay, "fail notLeader"),
        ],
        // The leader's blank entry is not committed here yet; see LeaderRules+MembershipTests for accepted changes.
        .changeMembership: [
            Cell(.stay, "fail notLeader"), Cell(.stay, "fail notLeader"), Cell(.stay, "fail notLeader"),
            Cell(.stay, "fail notCommittedInTerm"), Cell(.stay, "fail notLeader"),
        ],
        .awaitCopies: [
            Cell(.stay, "fail notLeader"), Cell(.stay, "fail notLeader"), Cell(.stay, "fail notLeader"),
            Cell(.stay, "succeed"), Cell(.stay, "fail notLeader"),
        ],
        .removed: [
            Cell(.stay, "warning"), Cell(.become(.follower), "warning"), Cell(.become(.follower), "warning"), drop,
            Cell(.stay, "warning"),
        ],
        .outgrown: [
            Cell(.stay, "keep contradiction", "error"), Cell(.become(.follower), "keep contradiction", "error"),
            Cell(.become(.follower), "keep contradiction", "error"),
            Cell(.become(.follower), "keep contradiction", "error", "end streams"),
            Cell(.stay, "keep contradiction", "error"),
        ],
        // No node here follows node 2; see SuspicionTests.
        .connectionBroke: Array(repeating: drop, count: 5),
        .found: Array(repeating: drop, count: 5),
        // Kept for the log and for callers; see UnreachableVotersTests.
        .unreachable: Array(repeating: drop, count: 5),
        .campaign: Array(repeating: drop, count: 5),  // It counts only in term 0.
        .rejoinQuestion: Array(repeating: drop, count: 5),  // From a node that is no member.
        .rejoining: Array(repeating: drop, count: 5),  // The leader acts at its next heartbeat.
        .foundElsewhere: Array(repeating: drop, count: 5),  // The leader records it; see LeaderRules+QuorumTests.
        .stop: [
            Cell(.become(stopped)), Cell(.become(stopped)), Cell(.become(stopped)), Cell(.stay, "info"),
            Cell(.become(stopped)),
        ],
        .stopWithoutCaller: [
            Cell(.become(stopped)), Cell(.become(stopped)), Cell(.become(stopped)),
            Cell(.become(stopped), "end streams"), Cell(.become(stopped)),
        ],
        .append: [
            Cell(.stay, "info", "write(append, then reply)", "apply"), Cell(.handOver(.follower)),
            Cell(.handOver(.follower)), Cell(.stay, "error"),
            Cell(.stay, "info", "write(append, then reply)", "apply"),
        ],
        .heartbeat: [
            Cell(.stay, "info", "apply", "reply"), Cell(.handOver(.follower)), Cell(.handOver(.follower)),
            Cell(.stay, "error"), Cell(.stay, "info", "apply", "reply"),
        ],
        .vote: [
            Cell(.stay, "write(vote, then reply)"), Cell(.become(.follower), "write(vote, then reply)"),
            Cell(.stay, "reply"), Cell(.stay, "reply"), Cell(.stay, "write(vote, then reply)"),
        ],
        .preVote: Array(repeating: Cell(.stay, "reply"), count: 5),
        // No node here knows node 2 as the leader; see FollowerRulesTests for an order that is obeyed.
        .timeoutNow: Array(repeating: drop, count: 5),
        .appendReply: [drop, drop, drop, Cell(.stay, "apply", "heartbeat"), drop],
        .heartbeatReply: Array(repeating: drop, count: 5),  // The leader records it; see LeaderRulesTests.
        .voteReply: [drop, drop, Cell(.become(.leader), "info"), drop, drop],
        .preVoteReply: [drop, Cell(.stay, "write(vote)"), drop, drop, drop],
        .durable: Array(repeating: drop, count: 5),
        .writeFailed: [
            Cell(.become(storage)), Cell(.become(storage)), Cell(.become(storage)),
            Cell(.become(storage), "end streams"), Cell(.become(storage)),
        ],
        .stateRoom: Array(repeating: Cell(.stay, "warning"), count: 5),
        .logRoom: Array(repeating: Cell(.stay, "warning"), count: 5),
        .applied: Array(repeating: drop, count: 5),
        .digested: Array(repeating: drop, count: 5),
        .commitWaiters: Array(repeating: drop, count: 5),
        .paused: Array(repeating: drop, count: 5),
        .wrote: Array(repeating: drop, count: 5),
        // SealTests has the members that differ.
        .seals: Array(repeating: drop, count: 5),
        .resumeWrites: [
            Cell(.stay, "fail notLeader"), Cell(.stay, "fail notLeader"), Cell(.stay, "fail notLeader"),
            Cell(.stay, "fail unavailable"), Cell(.stay, "fail notLeader"),
        ],
        .acceptState: Array(repeating: Cell(.stay, "fail invalidConfiguration"), count: 5),
        .applyFailed: [
            Cell(.become(machine)), Cell(.become(machine)), Cell(.become(machine)),
            Cell(.become(machine), "end streams"), Cell(.become(machine)),
        ],
        .streamStarted: [drop, drop, drop, Cell(.stay, "heartbeat", "append"), drop],
        .streamEnded: [drop, drop, drop, Cell(.stay, "warning"), drop],
        .appendRead: Array(repeating: drop, count: 5),  // The leader records it; see LeaderRules+PeersTests.
        .tick: Array(repeating: drop, count: 5),
        .electionTimeout: [
            Cell(.become(.candidate(isTransfer: false))), Cell(.stay, "ask for pre-votes"),
            Cell(.stay, "ask for pre-votes"), Cell(.become(.follower), "warning", "end streams"), drop,
        ],
        .overslept: [
            Cell(.stay, "warning"), Cell(.stay, "warning", "ask for pre-votes"),
            Cell(.stay, "warning", "ask for pre-votes"), Cell(.become(.follower), "warning", "end streams"), drop,
        ],
        .snapshot: [
            Cell(.stay, "info", "info", "receive snapshot"), Cell(.handOver(.follower)), Cell(.handOver(.follower)),
            Cell(.stay, "error"), Cell(.stay, "info", "info", "receive snapshot"),
        ],
        .snapshotReply: Array(repeating: drop, count: 5),  // The leader records it; see LeaderRules+SnapshotsTests.
        // Nothing has been applied here yet.
        .triggerSnapshot: Array(repeating: Cell(.stay, "fail snapshotFailed"), count: 5),
        .pushSnapshot: [
            Cell(.stay, "fail notLeader"), Cell(.stay, "fail notLeader"), Cell(.stay, "fail notLeader"),
            Cell(.stay, "fail snapshotFailed"), Cell(.stay, "fail notLeader"),
        ],
        .snapshotBuilt: Array(repeating: Cell(.stay, "succeed snapshot", "info"), count: 5),
        .snapshotFailed: Array(repeating: Cell(.stay, "fail snapshotFailed", "warning"), count: 5),
        .logUnreadable: Array(repeating: Cell(.stay), count: 5),
        .snapshotUnreadable: Array(repeating: Cell(.stay, "error"), count: 5),
        .snapshotInstalled: Array(repeating: Cell(.stay, "info"), count: 5),
        .pieceWritten: [Cell(.stay, "reply"), drop, drop, drop, Cell(.stay, "reply")],
        // The log ends before the snapshot. A leader ignores it, and a candidate hands it over to a follower.
        .pieceDurable: [
            Cell(.stay, "info", "install snapshot", "write(reset, then reply)"), Cell(.handOver(.follower)),
            Cell(.handOver(.follower)), drop,
            // The snapshot's configuration gives the learner a vote.
            Cell(.become(.follower), "info", "install snapshot", "write(reset, then reply)"),
        ],
        .pieceFailed: [
            Cell(.stay, "warning", "reply"), Cell(.stay, "warning"), Cell(.stay, "warning"), Cell(.stay, "warning"),
            Cell(.stay, "warning", "reply"),
        ],
    ]

    /// Term 5, log [1, 4]. No leader was heard for so long that rule 3 does not apply, except at `.tick`.
    static func cell(_ column: Column, _ row: Row) -> Cell {
        func feed<Rules: RoleRules>(_ desk: Desk<Rules>, round: UInt64 = 0, stream: StreamID = StreamID(9)) -> Cell {
            switch row {
            case .vote, .preVote: desk.now += .ms(1000)
            case .electionTimeout: desk.now += .ms(2000)
            default: break
            }
            let message = row.message(round: round, write: desk.lastWrite, leaderStream: stream)
            if !Row.of(message).contains(row) { Issue.record("row \(row) feeds \(message)") }
            let (transition, acts) = desk.step([message])
            return Cell(transition, acts: acts.map(\.kind))
        }
        switch column {
        case .follower:
            let desk = Desk(FollowerRules(), term: 5, log: [1, 4], makesSnapshots: true)
            desk.begin()
            return feed(desk)
        case .preCandidate:
            let desk = Desk(CandidateRules(), term: 5, log: [1, 4], makesSnapshots: true)
            desk.begin()
            return feed(desk, round: desk.rules.round)
        case .candidate:
            let desk = Desk(CandidateRules(isTransfer: true), term: 4, log: [1, 4], makesSnapshots: true)
            desk.begin()
            desk.step([.durable(desk.lastWrite!)])
            return feed(desk, round: desk.rules.round)
        case .leader:
            let desk = Desk(LeaderRules(), term: 5, vote: 1, log: [1, 4], makesSnapshots: true)
            desk.begin()
            desk.step([.durable(desk.lastWrite!)])
            if row != .streamStarted {
                desk.step([.streamStarted(2, StreamID(12))])
                if row == .propose {
                    desk.step([
                        .reply(
                            .append(AppendReply(term: 5, stream: StreamID(12), outcome: .accepted(through: 3))), from: 2
                        )
                    ])
                }
            }
            return feed(desk, stream: StreamID(12))
        case .learner:
            let desk = Desk(LearnerRules(), term: 5, log: [1, 4], voters: [2, 3], learners: [1], makesSnapshots: true)
            desk.begin()
            return feed(desk)
        }
    }

    @Test("Each cell has the documented behaviour", arguments: Row.allCases)
    func cells(_ row: Row) throws {
        let cells = try #require(Self.table[row], "no row for \(row): add what each role does with it")
        #expect(cells.count == Column.allCases.count)
        for (column, cell) in zip(Column.allCases, cells) {
            #expect(Self.cell(column, row) == cell, "\(column) × \(row)")
        }
    }
}
