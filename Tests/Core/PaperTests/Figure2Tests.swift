import Testing

@testable import Raft

/// Figure 2 of "In Search of an Understandable Consensus Algorithm" (extended version), one test for each sentence.
@Suite("Figure 2")
struct Figure2Tests {
    // MARK: State

    @Suite("State")
    struct State {
        @Test("currentTerm and votedFor are durable before any answer is sent")
        func persistentBeforeAnswer() {
            let node = Voter(FollowerRules(), term: 1)
            node.take(askVote(2, for: 3, last: .zero))
            #expect(node.written.last == HardState(currentTerm: 2, votedFor: 3))
            #expect(node.replies.isEmpty)
            #expect(node.repliesAfterWrite == [voteReply(2, true)])
        }

        @Test("The log is durable before any answer is sent")
        func logBeforeAnswer() {
            let node = Voter(FollowerRules(), term: 2)
            node.take(append(2, after: .zero, [1, 2]))
            #expect(node.replies.isEmpty)
            #expect(node.repliesAfterWrite == [accepted(2, through: 2)])
        }

        @Test("currentTerm starts at 0 and only increases")
        func currentTerm() {
            let node = Voter(FollowerRules(), term: 0)
            #expect(node.state.currentTerm == 0)
            node.take(append(3, after: .zero))
            #expect(node.state.currentTerm == 3)
            node.take(append(2, after: .zero))
            #expect(node.state.currentTerm == 3)
        }

        @Test("votedFor is the candidate that got this node's vote in the current term, or none")
        func votedFor() {
            let node = Voter(FollowerRules(), term: 2, vote: 3)
            #expect(node.state.hardState.votedFor == 3)
            node.take(append(3, after: .zero))
            #expect(node.state.hardState.votedFor == nil, "a new term, in which it has not voted")
        }

        @Test("The first index of the log is 1")
        func firstIndex() {
            let node = Voter(LeaderRules(), term: 1)
            #expect(node.state.log.last == .zero)
            node.begin()
            #expect(node.state.log.last == LogID(1, 1))
        }

        @Test("commitIndex and lastApplied start at 0 and only increase")
        func volatileState() {
            let node = Voter(FollowerRules(), term: 1, log: [1, 1, 1])
            #expect(node.state.commitIndex == 0 && node.state.lastApplied == 0)
            node.take(append(1, after: LogID(3, 1), commit: 2))
            node.take(.local(.applied(through: 2)))
            #expect(node.state.commitIndex == 2 && node.state.lastApplied == 2)
            node.take(append(1, after: LogID(3, 1), commit: 1))
            #expect(node.state.commitIndex == 2 && node.state.lastApplied == 2)
        }

        @Test("After an election nextIndex is the leader's last index + 1 and matchIndex is 0, for every server")
        func leaderState() {
            let node = Voter(LeaderRules(), term: 3, log: [1, 1, 2])
            node.begin()
            #expect(node.rules.progress.map(\.nextIndex) == [4, 4])
            #expect(node.rules.progress.map(\.matchIndex) == [0, 0])
        }
    }

    // MARK: AppendEntries RPC

    @Suite("AppendEntries RPC: Receiver implementation")
    struct AppendEntries {
        func refused(_ term: Term) -> PeerReply {
            .append(AppendReply(term: term, stream: stream, sequence: 1, outcome: .rejected))
        }

        @Test("1. Reply false if the term is below currentTerm")
        func one() {
            let node = Voter(FollowerRules(), term: 4, log: [1])
            node.take(append(3, after: LogID(1, 1), [3], commit: 1))
            #expect(node.replies == [refused(4)])
            #expect(node.log == [1] && node.state.commitIndex == 0)
        }

        @Test("2. Reply false if there is no entry at prevLogIndex with prevLogTerm")
        func two() {
            for previous in [LogID(2, 1), LogID(5, 3), LogID(3, 2)] {
                let node = Voter(FollowerRules(), term: 4, log: [1, 2, 3])
                node.take(append(4, after: previous, [4]))
                guard case .append(let reply)? = node.replies.first, case .conflict(previous.index, _) = reply.outcome
                else {
                    Issue.record("accepted after \(previous)")
                    continue
                }
                #expect(node.log == [1, 2, 3], "nothing is truncated before a match is found")
            }
        }

        @Test("3. A conflicting entry and all entries after it are deleted")
        func three() {
            let node = Voter(FollowerRules(), term: 4, log: [1, 2, 2, 2])
            node.take(append(4, after: LogID(1, 1), [4]))
            #expect(node.log == [1, 4])
        }

        @Test("3. Entries without a conflict stay, even if the request ends before them")
        func threeKeeps() {
            let node = Voter(FollowerRules(), term: 4, log: [1, 2, 2, 2])
            node.take(append(4, after: LogID(1, 1), [2]))
            #expect(node.log == [1, 2, 2, 2])
        }

        @Test("4. New entries that are not in the log yet are appended")
        func four() {
            let node = Voter(FollowerRules(), term: 4, log: [1, 2])
            node.take(append(4, after: LogID(1, 1), [2, 4, 4]))
            #expect(node.log == [1, 2, 4, 4])
            #expect(node.repliesAfterWrite == [accepted(4, through: 4)])
        }

        @Test("5. commitIndex becomes the smaller of leaderCommit and the index of the last new entry")
        func five() {
            let node = Voter(FollowerRules(), term: 4, log: [1, 2, 2, 2])
            node.take(append(4, after: LogID(1, 1), [2], commit: 3))
            #expect(node.state.commitIndex == 2, "there is no known match after entry 2")
            node.take(append(4, after: LogID(4, 2), commit: 3))
            #expect(node.state.commitIndex == 3)
        }
    }

    // MARK: RequestVote RPC

    @Suite("RequestVote RPC: Receiver implementation")
    struct RequestVote {
        @Test("1. Reply false if the term is below currentTerm")
        func one() {
            let node = Voter(FollowerRules(), term: 4)
            node.take(askVote(3, for: 2, last: LogID(9, 3)))
            #expect(node.replies == [voteReply(4, false)])
        }

        @Test(
            "2. Grant the vote if votedFor is none or this candidate, and the candidate's log is at least as up to date"
        )
        func two() {
            for (vote, last, isGranted) in [
                (nil, LogID(2, 2), true), (2, LogID(2, 2), true), (3, LogID(2, 2), false), (nil, LogID(1, 2), false),
                (nil, LogID(9, 1), false), (2, LogID(1, 2), false), (nil, LogID(1, 3), true), (3, LogID(9, 9), false),
            ] as [(NodeID?, LogID, Bool)] {
                let node = Voter(FollowerRules(), term: 4, vote: vote, log: [1, 2])
                node.take(askVote(4, for: 2, last: last))
                #expect(
                    node.replies + node.repliesAfterWrite == [voteReply(4, isGranted)], "\(last), voted \(vote as Any)")
            }
        }
    }

    // MARK: Rules for servers

    @Suite("Rules for Servers: All servers")
    struct AllServers {
        @Test("Entries through commitIndex are applied once each and in order")
        func applies() {
            let node = Voter(FollowerRules(), term: 1, log: [1, 1, 1, 1])
            node.take(append(1, after: LogID(4, 1), commit: 2))
            #expect(node.applied == [1...2])
            node.take(append(1, after: LogID(4, 1), commit: 2))
            #expect(node.applied == [])
            node.take(append(1, after: LogID(4, 1), commit: 4))
            #expect(node.applied == [3...4])
        }

        @Test("A request or reply with a later term is adopted and makes a leader or candidate a follower")
        func laterTerm() {
            let leader = Voter(LeaderRules(), term: 2)
            leader.begin()
            leader.take(append(3, after: .zero))
            #expect(leader.transition == .handOver(.follower) && leader.state.currentTerm == 3)

            let candidate = Voter(CandidateRules(), term: 2)
            candidate.begin()
            candidate.take(voteReply(5, false), from: 2)
            #expect(candidate.transition == .become(.follower) && candidate.state.currentTerm == 5)
        }
    }

    @Suite("Rules for Servers: Followers")
    struct Followers {
        @Test("Followers answer candidates and leaders")
        func answer() {
            let node = Voter(FollowerRules(), term: 1)
            node.take(append(1, after: .zero))
            #expect(node.replies == [accepted(1, through: 0)])
            node.state.now += .seconds(5)
            node.take(askVote(1, for: 3, last: .zero))
            #expect(node.repliesAfterWrite == [voteReply(1, true)])
        }

        @Test(
            "Without an append from the leader or a granted vote, an election timeout makes a follower a candidate"
        )
        func timeout() {
            let node = Voter(FollowerRules(), term: 1)
            node.begin()
            node.state.now = node.rules.deadline(node.state)!
            node.take(.local(.tick))
            #expect(node.transition == .become(.candidate(isTransfer: false)))
        }

        @Test(
            "An append from the current leader or granting a vote restarts the election timeout, but refusing does not"
        )
        func timeoutReset() {
            for (message, isReset) in [
                (append(1, after: .zero), true), (askVote(1, for: 2, last: .zero), true),
                (append(0, after: .zero), false),
                (askVote(0, for: 2, last: .zero), false),
            ] {
                let node = Voter(FollowerRules(), term: 1)
                node.begin()
                let before = node.rules.deadline(node.state)!
                node.state.now = before
                node.take(message)
                #expect((node.rules.deadline(node.state)! > before) == isReset)
            }
        }
    }

    @Suite("Rules for Servers: Candidates")
    struct Candidates {
        /// A candidate that has won its pre-vote (dissertation §9.6), which is not part of Figure 2.
        func elected(of count: UInt64) -> Voter<CandidateRules> {
            let node = Voter(CandidateRules(), term: 1, log: [1], of: count)
            node.begin()
            for peer in 2...(count / 2 + 1) {
                let question = VoteReply(phase: .preVote, round: node.rules.round, term: 2, isGranted: true)
                node.take(.vote(question), from: NodeID(peer))
            }
            return node
        }

        @Test(
            "A new candidate raises currentTerm, votes for itself, restarts its timer and asks all others"
        )
        func starts() throws {
            let node = elected(of: 3)
            #expect(node.written == [HardState(currentTerm: 2, votedFor: 1)])
            #expect(node.questions.isEmpty, "no vote is requested before the own vote is durable")
            guard case .write(_, let id, _)? = node.effects.last else { return #expect(Bool(false), "nothing written") }
            node.take(.local(.durable(id)))
            let question = try #require(node.questions.first)
            #expect(question.to == [2, 3])
            #expect(question.request.term == 2 && question.request.candidate == 1)
            #expect(question.request.lastLog == LogID(1, 1) && question.request.phase == .vote)
            #expect(node.rules.deadline(node.state)! > node.state.now)
        }

        func voting(of count: UInt64) -> Voter<CandidateRules> {
            let node = elected(of: count)
            guard case .write(_, let id, _)? = node.effects.last else { return node }
            node.take(.local(.durable(id)))
            return node
        }

        @Test("Votes from a majority make the candidate a leader")
        func majority() {
            let node = voting(of: 5)
            node.take(voteReply(2, true, round: node.rules.round), from: 3)
            #expect(node.transition == .stay)
            node.take(voteReply(2, true, round: node.rules.round), from: 5)
            #expect(node.transition == .become(.leader))
        }

        @Test("An append from a new leader makes the candidate a follower")
        func newLeader() {
            let node = voting(of: 3)
            node.take(append(2, after: .zero))
            #expect(node.transition == .handOver(.follower))
        }

        @Test("If the election timeout ends, a new election begins")
        func timeout() {
            let node = voting(of: 3)
            node.state.now = node.rules.deadline(node.state)!
            node.take(.local(.tick))
            #expect(node.transition == .stay)
            #expect(node.questions.first?.request.term == 3)
        }
    }

    @Suite("Rules for Servers: Leaders")
    struct Leaders {
        /// A leader of term 3 with log [1, 2, 3]. Node 2 has entry 3, and node 3 has not answered.
        func leader() -> Voter<LeaderRules> {
            let node = Voter(LeaderRules(), term: 3, vote: 1, log: [1, 2])
            node.begin()
            node.sync()
            node.take(.local(.streamStarted(2, stream)))
            node.take(.local(.streamStarted(3, stream)))
            node.take(accepted(3, through: 3), from: 2)
            return node
        }

        func propose(_ node: Voter<LeaderRules>) {
            node.take(.client(.propose(Proposal(payload: [1], call: PendingCall()))))
        }

        @Test("A new leader sends heartbeats at once, and repeats them when idle to prevent election timeouts")
        func heartbeats() {
            let node = Voter(LeaderRules(), term: 3, vote: 1)
            node.begin()
            node.take(.local(.streamStarted(2, stream)), .local(.streamStarted(3, stream)))
            #expect(node.heartbeats == [2, 3])
            let next = node.rules.deadline(node.state)!
            #expect(next - node.state.now < node.state.settings.electionTimeout.lowerBound / 2)
            node.state.now = next
            node.take(.local(.tick))
            #expect(node.heartbeats == [2, 3])
        }

        @Test("A client's command is appended to the log, and answered once it is applied")
        func command() {
            let node = leader()
            propose(node)
            #expect(node.log == [1, 2, 3, 3])
            #expect(node.applied == [])
            node.sync()
            node.take(accepted(3, through: 4), from: 2)
            #expect(node.applied == [4...4])
            guard case .apply(let order)? = node.effects.first(where: { if case .apply = $0 { true } else { false } })
            else { return #expect(Bool(false), "nothing applied") }
            #expect(order.calls.map(\.index) == [4], "the caller goes with the entry to the state machine")
        }

        @Test("If the last index is at least a follower's nextIndex, the entries from nextIndex on are sent")
        func sends() throws {
            let node = leader()
            propose(node)
            let sent = try #require(node.appends.first { $0.to == 2 })
            #expect(sent.request.previous == LogID(3, 3))
            #expect(sent.request.last == LogID(4, 3))
        }

        @Test("Success updates the follower's nextIndex and matchIndex")
        func success() {
            let node = leader()
            propose(node)
            node.take(accepted(3, through: 4), from: 2)
            #expect(node.rules.progress[0].matchIndex == 4 && node.rules.progress[0].nextIndex == 5)
        }

        @Test("After a refusal because of inconsistency nextIndex decreases and the append is repeated")
        func retry() {
            let node = leader()
            let before = node.rules.progress[1].nextIndex
            let refusal = AppendReply(
                term: 3, stream: stream, sequence: 1, outcome: .conflict(previous: before.previous, hint: LogID(1, 1)))
            node.take(.append(refusal), from: 3)
            #expect(node.rules.progress[1].nextIndex < before)
            #expect(node.appends.map(\.to) == [3])
            #expect(node.appends.first?.request.previous == LogID(1, 1))
        }

        @Test("The highest entry of the current term that a majority has becomes the new commitIndex")
        func commit() {
            let node = leader()
            #expect(node.state.commitIndex == 3, "this node and node 2 have entry 3 of term 3")
            propose(node)
            propose(node)
            node.take(accepted(3, through: 5), from: 2)
            #expect(node.state.commitIndex == 3, "this node's disk has not finished")
            node.take(accepted(3, through: 4), from: 3)
            #expect(node.state.commitIndex == 4)
        }
    }
}
