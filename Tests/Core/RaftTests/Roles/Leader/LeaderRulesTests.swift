import Testing

@testable import Raft

@Suite("A leader's rules")
struct LeaderRulesTests {
    typealias LeaderDesk = Desk<LeaderRules>

    /// A leader of term 3 whose log is [1, 2] and its own blank entry, with streams 12 and 13 to nodes 2 and 3.
    static func leader(
        voters: [NodeID] = [1, 2, 3], nextVoters: [NodeID]? = nil, learners: [NodeID] = [], open: [NodeID] = [2, 3],
        isSettled: Bool = true, versions: SupportedVersions? = nil,
        configure: (inout Configuration) -> Void = { _ in }
    ) -> LeaderDesk {
        let desk = Desk(
            LeaderRules(), term: 3, vote: 1, log: [1, 2], voters: voters, nextVoters: nextVoters, learners: learners,
            configure: configure)
        desk.begin()
        desk.step([.durable(desk.lastWrite!)])
        desk.step(open.map { .streamStarted($0, stream($0), versions: versions) })
        if isSettled, !open.isEmpty {
            for peer in open { desk.step([accepted(peer, 3)]) }
            for peer in open { desk.step([beats(peer, round: 0)]) }
            desk.step([.applied(through: 3)])
            // A heartbeat has also told them what is committed.
            for at in desk.rules.progress.indices { desk.rules.progress[at].notice.told(committedThrough: 3) }
            desk.rules.nextNotice = nil
        }
        return desk
    }

    static func stream(_ peer: NodeID) -> StreamID { StreamID(10 + peer.rawValue) }
    static func accepted(
        _ peer: NodeID, _ through: LogIndex, term: Term = 3, stream: StreamID? = nil, sequence: UInt64 = 1
    ) -> Message {
        .reply(
            .append(
                AppendReply(
                    term: term, stream: stream ?? Self.stream(peer), sequence: sequence,
                    outcome: .accepted(through: through))), from: peer)
    }
    static func beats(
        _ peer: NodeID, round: UInt64, term: Term = 3, stream: StreamID? = nil, isRejected: Bool = false
    ) -> Message {
        .reply(
            .heartbeat(
                HeartbeatReply(
                    term: term, stream: stream ?? Self.stream(peer), round: round, isRejected: isRejected)), from: peer)
    }
    func heartbeat(_ peer: NodeID, round: UInt64 = 0, commit: LogIndex, leaderCommit: LogIndex) -> Act {
        .heartbeat(
            peer,
            HeartbeatRequest(
                term: 3, leader: 1, stream: Self.stream(peer), round: round, commit: commit, leaderCommit: leaderCommit)
        )
    }
    func append(
        _ peer: NodeID, after previous: LogID, _ entries: [EntryBatch], commit: LogIndex, readThrough: LogIndex? = nil,
        sequence: UInt64 = 2
    ) -> Act {
        .append(
            peer, Self.stream(peer),
            AppendRequest(
                term: 3, leader: 1, stream: Self.stream(peer), sequence: sequence, previous: previous,
                leaderCommit: commit, entries: entries), readThrough: readThrough)
    }
    /// The entry with this command, at this index in term 3.
    func command(_ text: String, at index: LogIndex) -> EntryBatch { commands([text], from: index) }
    func commands(_ texts: [String], from index: LogIndex) -> EntryBatch {
        var builder = EntryBatch.Builder(first: index, term: 3)
        for text in texts { builder.append(.command, Array(text.utf8)) }
        return builder.finish()!
    }
    var blank: EntryBatch {
        var builder = EntryBatch.Builder(first: 3, term: 3)
        builder.append(.blank, [])
        return builder.finish()!
    }

    // MARK: Start

    @Test("A new leader writes a blank entry in its term and opens a stream to every other member, including learners")
    func begins() {
        let desk = Desk(LeaderRules(), term: 3, vote: 1, log: [1, 2], learners: [4])
        desk.expectBegin(.stay, [.write([.append(blank)]), .setStreams(to: [2, 3, 4])]) {
            $0.last = LogID(3, 3)
            $0.leader = 1
        }
        #expect(desk.rules.progress.allSatisfy { $0.nextIndex == 3 && $0.matchIndex == 0 && $0.stream == nil })
    }

    @Test("A new stream starts with a heartbeat and a probe at the last entry")
    func streamStarts() {
        let desk = Self.leader(open: [])
        desk.expect(
            .streamStarted(2, Self.stream(2)), .stay,
            [heartbeat(2, commit: 0, leaderCommit: 0), append(2, after: LogID(3, 3), [], commit: 0, sequence: 1)])
    }

    @Test("When a leader stops, callers of logged commands get an unknown outcome; for others nothing happened")
    func leaves() {
        let desk = Self.leader()
        desk.step([.command("logged")])
        desk.expect(
            .writeFailed(RaftError(.storage, "")), .become(.stopped(RaftError(.storage, ""))),
            [.setStreams(to: []), .fail(1, .outcomeUnknown)]
        ) { $0.leader = nil }
        let other = Self.leader()
        let (_, acts) = other.step([
            .command("not yet logged"), .read(PendingCall()), .writeFailed(RaftError(.storage, "")),
        ])
        #expect(acts == [.setStreams(to: []), .fail(2, .notLeader)])
    }

    // MARK: Writes

    @Test("All proposals of one step become one batch, one write and one append per peer")
    func batches() {
        let desk = Self.leader()
        let (_, acts) = desk.step([.command("a"), .command("b")])
        let both = commands(["a", "b"], from: 4)
        #expect(
            acts == [
                .write([.append(both)]), append(2, after: LogID(3, 3), [both], commit: 3),
                append(3, after: LogID(3, 3), [both], commit: 3),
            ])
    }

    @Test("An entry is committed once a quorum has it on disk; the leader counts like any other voter")
    func commits() {
        let desk = Self.leader()
        desk.step([.command("a")])
        let write = desk.lastWrite!
        // One peer alone is no quorum of three: the leader's own disk has not finished.
        desk.expect(Self.accepted(2, 4))
        desk.expect(.durable(write), .stay, [.apply(from: 4, through: 4, calls: 1)]) {
            $0.durableIndex = 4
            $0.commitIndex = 4
            $0.applyOrdered = 4
        }
        desk.expect(Self.accepted(3, 4))
        desk.expect(.applied(through: 4)) { $0.lastApplied = 4 }
    }

    @Test(
        "The other voters can commit an entry without the leader's disk; the leader applies it once it is durable here"
    )
    func commitsWithoutOwnDisk() {
        let desk = Self.leader()
        desk.step([.command("a")])
        let write = desk.lastWrite!
        desk.expect(Self.accepted(2, 4))
        desk.expect(Self.accepted(3, 4)) { $0.commitIndex = 4 }
        desk.expect(.durable(write), .stay, [.apply(from: 4, through: 4, calls: 1)]) {
            $0.durableIndex = 4
            $0.applyOrdered = 4
        }
    }

    @Test("Entries of older terms are committed only through a later entry of this term (Figure 8)")
    func olderTerms() {
        let desk = Self.leader(isSettled: false)
        desk.expect(Self.accepted(2, 2), .stay, [append(2, after: LogID(2, 2), [blank], commit: 0)])
        #expect(desk.summary.commitIndex == 0, "a quorum holds entry 2, of an older term")
        let notice = HeartbeatRequest(term: 3, leader: 1, stream: Self.stream(2), round: 0, commit: 3, leaderCommit: 3)
        desk.expect(Self.accepted(2, 3), .stay, [.apply(from: 1, through: 3), .heartbeat(2, notice)]) {
            $0.commitIndex = 3
            $0.applyOrdered = 3
        }
    }

    @Test("A learner's acknowledgement does not count towards a commit")
    func learnersDoNotCount() {
        let desk = Self.leader(learners: [4], open: [4], isSettled: false)
        desk.expect(Self.accepted(4, 3))
        #expect(desk.summary.commitIndex == 0)
    }

    @Test("A joint configuration commits with a majority of each set")
    func joint() {
        let desk = Self.leader(voters: [1, 2, 3], nextVoters: [3, 4, 5], open: [2, 3, 4, 5], isSettled: false)
        desk.step([Self.accepted(2, 3)])
        #expect(desk.summary.commitIndex == 0, "1 and 2 are a majority of the old voters only")
        desk.step([Self.accepted(4, 3)])
        #expect(desk.summary.commitIndex == 0)
        desk.step([Self.accepted(5, 3)])
        #expect(desk.summary.commitIndex == 3)
    }

    @Test("An acknowledgement from another stream or term, or from an unknown node, is dropped (D10, R19)")
    func staleAcknowledgements() {
        let desk = Self.leader()
        desk.step([.command("a"), .durable(desk.lastWrite!)])
        desk.step([.durable(desk.lastWrite!)])
        desk.expect(Self.accepted(2, 4, stream: StreamID(99)))
        desk.expect(Self.accepted(2, 4, term: 2))
        desk.expect(Self.accepted(7, 4))
        #expect(desk.summary.commitIndex == 3)
    }

    @Test("An acknowledgement beyond the end of the log is reported as an error and does not count")
    func acknowledgesTooMuch() {
        let desk = Self.leader()
        desk.expect(Self.accepted(2, 50), .stay, [.note(.error)])
        #expect(desk.rules.progress[0].matchIndex == 3)
    }

    @Test("The reason why a peer is unreachable is logged once, and again only when it changes")
    func unreachable() {
        let desk = Self.leader()
        desk.expect(.streamEnded(2, Self.stream(2), reason: "cut"), .stay, [.note(.warning)])
        desk.expect(.streamEnded(2, StreamID(90), reason: "refused"), .stay, [.note(.warning)])
        desk.expect(.streamEnded(2, StreamID(91), reason: "refused"))
        #expect(desk.rules.progress[0].contact.lastFailure == "refused")
        desk.expect(.streamEnded(3, StreamID(92), reason: "of an earlier stream"))
        #expect(desk.rules.progress[1].stream != nil)
    }

    @Test("After a conflict the next probe starts where both logs can match")
    func conflict() {
        let desk = Self.leader(isSettled: false)
        let all = desk.state.log.entries(from: 2, through: 3, maximumBytes: .max)!
        desk.expect(
            .reply(
                .append(
                    AppendReply(
                        term: 3, stream: Self.stream(2), outcome: .conflict(previous: 3, hint: LogID(1, 1)))), from: 2),
            .stay, [append(2, after: LogID(1, 1), all, commit: 0)])
    }

    @Test("Entries that are no longer in memory are read from disk, as far as they are durable")
    func readsFromDisk() {
        let desk = Self.leader(open: [2, 3], configure: { $0.maximumTailBytes = 0 })
        #expect(desk.state.log.entries(from: 1, through: 3, maximumBytes: .max) == nil, "evicted")
        desk.step([.command("a")])  // not durable yet
        desk.step([.streamEnded(3, Self.stream(3), reason: "test")])
        desk.step([.streamStarted(3, Self.stream(3))])
        let (_, acts) = desk.step([
            .reply(
                .append(
                    AppendReply(
                        term: 3, stream: Self.stream(3), sequence: 3, outcome: .conflict(previous: 4, hint: LogID(1, 1))
                    )), from: 3)
        ])
        #expect(acts == [append(3, after: LogID(1, 1), [], commit: 3, readThrough: 3, sequence: 4)])
    }

    @Test("A command above the size limit is refused, and nothing happened")
    func tooLarge() {
        let desk = Self.leader(configure: { $0.maximumCommandBytes = 3 })
        desk.expect(.command("abcd"), .stay, [.fail(1, .tooLarge)])
    }

    @Test("Above the limit on uncommitted bytes proposals are refused until some are committed")
    func overloaded() {
        let desk = Self.leader(configure: { $0.maximumUncommittedBytes = 70 })
        let (_, acts) = desk.step([.command("a"), .command("b"), .command("c")])
        #expect(acts.contains(.fail(1, .overloaded)))
        #expect(desk.summary.last.index == 5)
        desk.step([.durable(desk.lastWrite!), Self.accepted(2, 5)])
        let (_, later) = desk.step([.command("d")])
        #expect(!later.contains(.fail(1, .overloaded)))
    }

    @Test("With a full disk a leader refuses commands but serves reads, and accepts commands again once it has space")
    func outOfSpace() {
        let desk = Self.leader()
        desk.step([.logRoom(RaftError(.outOfSpace, "no room for segment 7"))])
        #expect(desk.state.logShortage?.message == "no room for segment 7")
        desk.expect(.command("a"), .stay, [.fail(1, .outOfSpace)])
        desk.expect(.read(PendingCall(), .local), .stay, [.serveReads(1, at: 0)])
        #expect(desk.summary.last.index == 3)
        desk.step([.logRoom(nil)])
        desk.step([.command("b")])
        #expect(desk.summary.last.index == 4)
    }

    // MARK: Reads

    @Test("A leader checks for silent sessions four times per session timeout")
    func sessions() {
        let desk = Desk(
            LeaderRules(), term: 3, vote: 1, log: [1], voters: [1], configure: { $0.sessionTimeout = .seconds(4000) })
        desk.begin()
        desk.step([.durable(desk.lastWrite!)])
        var sweeps: [Bool] = []
        for _ in 1...7 {
            desk.now += .seconds(500)
            sweeps.append(desk.step([.tick]).acts.contains(.sweepSessions))
        }
        #expect(sweeps == [false, true, false, true, false, true, false])
    }

    @Test("Waiting reads share one heartbeat round and are served at the commit index from its start")
    func reads() {
        let desk = Self.leader()
        let (_, acts) = desk.step([.read(PendingCall()), .read(PendingCall())])
        #expect(
            acts == [
                heartbeat(2, round: 1, commit: 3, leaderCommit: 3), heartbeat(3, round: 1, commit: 3, leaderCommit: 3),
            ])
        // A reply to an older heartbeat does not count, nor does one from a learner or from another stream.
        desk.expect(Self.beats(2, round: 0))
        desk.expect(Self.beats(2, round: 1, stream: StreamID(5)))
        desk.expect(Self.beats(2, round: 1), .stay, [.serveReads(2, at: 3)])
        desk.expect(Self.beats(3, round: 1))
    }

    @Test("A read that arrives during a round waits for the next one, because earlier replies prove nothing for it")
    func readsDuringRound() {
        let desk = Self.leader()
        desk.step([.read(PendingCall())])
        desk.expect(.read(PendingCall()))
        desk.expect(
            Self.beats(2, round: 1), .stay,
            [.serveReads(1, at: 3), heartbeat(2, round: 2, commit: 3, leaderCommit: 3)])
        desk.expect(Self.beats(3, round: 1))
        desk.expect(Self.beats(3, round: 2), .stay, [.serveReads(1, at: 3)])
    }

    @Test("No read is served before an entry of this term is committed (§8, D3)")
    func readsBeforeOpening() {
        let desk = Self.leader(isSettled: false)
        desk.expect(.read(PendingCall()))
        desk.step([Self.beats(2, round: 0), Self.beats(3, round: 0)])
        let (_, acts) = desk.step([Self.accepted(2, 3)])
        #expect(
            acts == [
                .apply(from: 1, through: 3), heartbeat(2, round: 1, commit: 3, leaderCommit: 3),
                heartbeat(3, round: 1, commit: 0, leaderCommit: 3),
            ])
        desk.expect(Self.beats(3, round: 1), .stay, [.serveReads(1, at: 3)])
    }

    @Test("A reply with a higher term fails the waiting reads, and the leader becomes a follower (D3, R14)")
    func readsWithHigherTerm() {
        let desk = Self.leader()
        desk.step([.read(PendingCall())])
        desk.expect(
            Self.beats(2, round: 1, term: 8, isRejected: true), .become(.follower),
            [.write([.hardState(HardState(currentTerm: 8))]), .setStreams(to: []), .fail(1, .notLeader)]
        ) {
            $0.hardState = HardState(currentTerm: 8)
            $0.leader = nil
        }
    }

    @Test("A sole voter serves reads at once")
    func soleReads() {
        let desk = Desk(LeaderRules(), term: 3, vote: 1, log: [1], voters: [1])
        desk.begin()
        desk.step([.durable(desk.lastWrite!)])
        #expect(desk.summary.commitIndex == 2)
        desk.expect(.read(PendingCall()), .stay, [.serveReads(1, at: 2)])
    }

    @Test("Above the limit on waiting calls reads are refused")
    func readsOverloaded() {
        let desk = Self.leader(configure: { $0.maximumWaitingCalls = 1 })
        desk.step([.read(PendingCall())])
        desk.expect(.read(PendingCall()), .stay, [.fail(1, .overloaded)])
    }

    // MARK: Time

    @Test("Each interval every connected peer gets a heartbeat with the commit index, capped at what that peer has")
    func heartbeats() {
        let desk = Self.leader(open: [2])
        desk.step([.streamStarted(3, Self.stream(3))])
        desk.expect(.tick)
        desk.now += .ms(100)
        desk.expect(
            .tick, .stay,
            [heartbeat(2, round: 1, commit: 3, leaderCommit: 3), heartbeat(3, round: 1, commit: 0, leaderCommit: 3)])
        #expect(desk.rules.deadline(desk.state) == desk.now + .ms(100))
    }

    @Test("A leader without answers from a quorum for the maximum election timeout steps down (check-quorum)")
    func checkQuorum() {
        let desk = Self.leader()
        desk.now += .ms(1999)
        let (transition, _) = desk.step([.tick])
        #expect(transition == .stay)
        desk.step([Self.beats(3, round: 0)])
        desk.now += .ms(1999)
        #expect(desk.step([.tick]).transition == .stay, "nodes 1 and 3 are a quorum")
        desk.now += .ms(1)
        desk.step([.command("a")])
        desk.now += .ms(100)
        let (ended, acts) = desk.step([.tick])
        #expect(ended == .become(.follower))
        #expect(acts == [.note(.warning), .setStreams(to: []), .fail(1, .outcomeUnknown)])
        #expect(desk.summary.leader == nil)
    }

    @Test("A leader whose disk hangs steps down if it cannot hand over, unless it is the sole voter")
    func hungDisk() {
        let desk = Self.leader()
        desk.step([.command("a")])
        desk.now += .ms(1001)
        desk.step([Self.beats(2, round: 0), Self.accepted(2, 4)])
        desk.step([.tick])
        #expect(desk.rules.transfer?.target == 2 && desk.rules.transfer?.cause == .outranked(.health, .stalled))
        desk.now += .ms(1000)
        let (transition, acts) = desk.step([Self.beats(2, round: 0), .tick])
        #expect(transition == .become(.follower))
        #expect(acts == [.note(.warning), .note(.warning), .setStreams(to: []), .fail(1, .outcomeUnknown)])

        let sole = Desk(LeaderRules(), term: 3, vote: 1, log: [1], voters: [1])
        sole.begin()
        sole.now += .seconds(60)
        sole.expect(.tick)
        sole.now += .seconds(60)
        sole.expect(.overslept(.seconds(58)))
        // Otherwise its timer would expire again at once, forever.
        #expect(sole.rules.deadline(sole.state).map { $0 > sole.now } == true)
    }

    @Test("A leader waits four times as long for its disk while no other voter stores anything either")
    func allDisksHang() {
        let desk = Self.leader()
        desk.step([.command("a")])
        for count in 1...21 {
            desk.now += .ms(200)
            let beats = ([2, 3] as [NodeID]).map { peer -> Message in
                var reply = HeartbeatReply(term: 3, stream: Self.stream(peer), round: 0, isRejected: false)
                reply.writeMilliseconds = UInt16(count * 200)
                return .reply(.heartbeat(reply), from: peer)
            }
            let (transition, _) = desk.step(beats + [.tick])
            #expect(transition == (count < 21 ? .stay : .become(.follower)))
        }
    }

    @Test("A leader that was suspended for a while steps down before it serves anything (P2, P10)")
    func overslept() {
        let desk = Self.leader()
        let (transition, acts) = desk.step([.read(PendingCall()), .overslept(.seconds(3)), .command("late")])
        #expect(transition == .become(.follower))
        #expect(acts == [.note(.warning), .setStreams(to: []), .fail(1, .notLeader)])
    }

    @Test(
        "An unanswered append is sent again only if the peer refuses an empty one after it", arguments: [false, true])
    func appendUnanswered(isLost: Bool) {
        let desk = Self.leader()
        desk.step([.command("a"), .durable(desk.lastWrite!)])
        desk.step([.durable(desk.lastWrite!), Self.accepted(2, 4, sequence: 2)])
        for sequence in [3, 4] as [UInt64] {
            desk.now += .ms(1001)
            desk.step([Self.beats(2, round: 0), Self.beats(3, round: 0)])
            let probes = desk.step([.tick]).acts.filter { if case .append = $0 { true } else { false } }
            #expect(probes == [append(3, after: LogID(4, 3), [], commit: 4, sequence: sequence)])
        }
        let outcome: AppendReply.Outcome = isLost ? .conflict(previous: 4, hint: LogID(3, 3)) : .accepted(through: 4)
        let reply = AppendReply(term: 3, stream: Self.stream(3), sequence: 4, outcome: outcome)
        let acts = desk.step([.reply(.append(reply), from: 3)]).acts
        let again = append(3, after: LogID(3, 3), [command("a", at: 4)], commit: 4, sequence: 5)
        #expect(acts.contains(again) == isLost && desk.rules.progress[1].inflight.isEmpty != isLost)
    }

    // MARK: Other candidates, other leaders

    func vote(_ term: Term, phase: VoteRequest.Phase = .vote, isTransfer: Bool = false) -> PeerRequest {
        .vote(
            VoteRequest(
                phase: phase, term: term, candidate: 2, lastLog: LogID(9, 9), round: 5, isTransfer: isTransfer))
    }
    func refused(_ phase: VoteRequest.Phase = .vote) -> Act {
        .reply(.vote(VoteReply(phase: phase, round: 5, term: 3, isGranted: false)))
    }

    @Test("While a quorum answers, vote and pre-vote requests are refused whatever their term (D6, R30)")
    func protectedLeader() {
        let desk = Self.leader()
        desk.expect(desk.request(vote(50)), .stay, [refused()])
        desk.expect(desk.request(vote(50, phase: .preVote)), .stay, [refused(.preVote)])
        desk.now += .ms(1000)  // No quorum has answered for a minimum election timeout.
        desk.expect(
            desk.request(vote(50, phase: .preVote)), .stay,
            [.reply(.vote(VoteReply(phase: .preVote, round: 5, term: 50, isGranted: true)))])
        desk.expect(
            desk.request(vote(50)), .handOver(.follower),
            [.write([.hardState(HardState(currentTerm: 50))]), .setStreams(to: [])]
        ) {
            $0.hardState = HardState(currentTerm: 50)
            $0.leader = nil
        }
    }

    @Test("A vote request with the transfer flag is processed even while a quorum answers")
    func transferFlag() {
        let desk = Self.leader()
        desk.expect(
            desk.request(vote(4, isTransfer: true)), .handOver(.follower),
            [.write([.hardState(HardState(currentTerm: 4))]), .setStreams(to: [])]
        ) {
            $0.hardState = HardState(currentTerm: 4)
            $0.leader = nil
        }
    }

    @Test("In its own term a leader has voted for itself")
    func ownTermVote() {
        let desk = Self.leader()
        desk.now += .ms(1000)
        desk.expect(desk.request(vote(3)), .stay, [refused()])
    }
}
