import Testing

@testable import Raft

@Suite("A learner's rules")
struct LearnerRulesTests {
    let stream = StreamID(9)

    @Test("A learner has no election timer and never campaigns")
    func noTimer() {
        let desk = Desk(LearnerRules(), me: 4, log: [1], learners: [4])
        desk.expectBegin()
        #expect(desk.summary.timerStartedAt == nil)
        desk.expect(.tick)
        desk.expect(.overslept(.seconds(9)))
    }

    @Test("A learner greets the voters only while no leader contacts it, and until it hears of its removal")
    func inquires() throws {
        let desk = Desk(LearnerRules(), me: 4, log: [1], learners: [4])
        desk.expectBegin()
        func greets(isLed: Bool) throws -> Bool {
            let deadline = desk.rules.deadline(desk.state)
            desk.now = try #require(deadline)
            if isLed { desk.state.lastLeaderContact = desk.now }
            return desk.step([.tick]).acts.contains(.greet([1, 2, 3]))
        }
        #expect(try !greets(isLed: true))
        #expect(try greets(isLed: false))
        let closing = Act.setGate(.removed(ServingGate.Removal(leader: nil)))
        desk.step([.peer(.removed(by: 1))])
        var effects = Effects()
        desk.state.reportRemoval(&effects)
        let acts = effects.takeAll().map(Act.init)
        #expect(acts == [closing])
        let deadline = desk.rules.deadline(desk.state)
        #expect(deadline == nil)
    }

    @Test("A learner appends and acknowledges entries like a follower")
    func follows() {
        let desk = Desk(LearnerRules(), me: 4, term: 2, log: [1], learners: [4])
        let new = batch(from: 2, [2])
        let append = AppendRequest(
            term: 2, leader: 2, stream: stream, previous: LogID(1, 1), leaderCommit: 2, entries: [new])
        desk.expect(
            desk.request(.append(append)), .stay,
            [
                .note(.info),
                .write(
                    [.append(new)],
                    replies: [.append(AppendReply(term: 2, stream: stream, outcome: .accepted(through: 2)))]),
                .apply(from: 1, through: 1),
            ]
        ) {
            $0.last = LogID(2, 2)
            $0.leader = 2
            $0.lastLeaderContact = desk.now
            $0.commitIndex = 2
            $0.applyOrdered = 1
        }
    }

    @Test("A learner becomes a follower as soon as a configuration with its vote is appended")
    func promoted() {
        let desk = Desk(LearnerRules(), me: 4, term: 2, log: [1], learners: [4], leader: 2)
        var builder = EntryBatch.Builder(first: 2, term: 2)
        builder.append(.configuration, Desk<LearnerRules>.configuration([1, 2, 3, 4]).encoded)
        let append = AppendRequest(
            term: 2, leader: 2, stream: stream, previous: LogID(1, 1), leaderCommit: 0, entries: [builder.finish()!])
        let (transition, _) = desk.step([desk.request(.append(append))])
        #expect(transition == .become(.follower))
    }

    @Test("A learner votes, because its configuration may be outdated and the candidate may know that it has a vote")
    func votes() {
        let desk = Desk(LearnerRules(), me: 4, term: 2, log: [1], learners: [4])
        let voted = HardState(currentTerm: 3, votedFor: 2)
        desk.expect(
            desk.request(
                .vote(VoteRequest(phase: .vote, term: 3, candidate: 2, lastLog: LogID(1, 1), round: 5))), .stay,
            [
                .write([.hardState(HardState(currentTerm: 3))]),
                .write(
                    [.hardState(voted)],
                    replies: [.vote(VoteReply(phase: .vote, round: 5, term: 3, isGranted: true))]),
            ]
        ) { $0.hardState = voted }
    }

    @Test("A learner that hears a leader refuses votes whatever their term")
    func rule3() {
        let desk = Desk(LearnerRules(), me: 4, term: 2, log: [1], learners: [4], leader: 2, lastContact: .seconds(100))
        desk.expect(
            desk.request(
                .vote(VoteRequest(phase: .vote, term: 30, candidate: 3, lastLog: LogID(1, 1), round: 5))), .stay,
            [.reply(.vote(VoteReply(phase: .vote, round: 5, term: 2, isGranted: false)))])
    }

    // MARK: Initialize

    func firstEntry(_ configuration: ClusterConfiguration) -> EntryBatch {
        var builder = EntryBatch.Builder(first: 1, term: 0)
        builder.append(.configuration, configuration.encoded)
        return builder.finish()!
    }

    @Test(
        "A new node is initialised with the same first entry as all others, and its caller waits until it is durable"
    )
    func initializes() {
        let desk = Desk(LearnerRules(), term: 0, voters: nil)
        let configuration = Desk<LearnerRules>.configuration([1, 2, 3])
        let caller = Caller()
        desk.expect(
            .initialize(configuration, caller.completion), .become(.follower),
            [.write([.append(firstEntry(configuration))])]
        ) {
            $0.last = LogID(1, 0)
            $0.voters = [1, 2, 3]
        }
        #expect(desk.state.initializing != nil)
        // This holds in the role that follows too: only the write of the first entry completes the call, not that of a
        // vote.
        desk.expect(.durable(desk.lastWrite!), .stay, [.succeed]) { $0.durableIndex = 1 }
    }

    @Test("A node that has a log or knows a term cannot be initialised")
    func notPristine() {
        let configuration = Desk<LearnerRules>.configuration([1, 2, 3])
        for desk in [Desk(LearnerRules(), term: 1, voters: nil), Desk(LearnerRules(), term: 1, log: [1], voters: nil)] {
            desk.expect(
                .initialize(configuration, Caller().completion), .stay, [.fail(1, .alreadyInitialized)])
        }
    }

    @Test("A node cannot be initialised with a joint configuration, or with members among which it has no vote")
    func unusable() {
        for configuration in [
            Desk<LearnerRules>.configuration([2, 3]), Desk<LearnerRules>.configuration([2, 3], nil, [1]),
            Desk<LearnerRules>.configuration([1, 2], [1, 3]),
        ] {
            let desk = Desk(LearnerRules(), term: 0, voters: nil)
            desk.expect(
                .initialize(configuration, Caller().completion), .stay, [.fail(1, .invalidConfiguration)])
        }
    }

    @Test("A learner ignores timeout-now")
    func timeoutNow() {
        let desk = Desk(LearnerRules(), me: 4, term: 2, log: [1], learners: [4], leader: 2)
        desk.expect(desk.request(.timeoutNow(TimeoutNowRequest(term: 2, leader: 2, lastLog: LogID(1, 1)))))
    }

    @Test("A node records that its first entries come from a leader before it writes them (R27)")
    func joins() {
        let desk = Desk(LearnerRules(), me: 4, term: 2, voters: nil)
        let first = AppendRequest(
            term: 2, leader: 2, stream: stream, previous: .zero, leaderCommit: 0, entries: [batch(from: 1, [1])])
        #expect(
            desk.step([desk.request(.append(first))]).acts.map(\.kind)
                == ["info", "remember joining", "write(append, then reply)"])
        let second = AppendRequest(
            term: 2, leader: 2, stream: stream, previous: LogID(1, 1), leaderCommit: 0, entries: [batch(from: 2, [2])])
        #expect(desk.step([desk.request(.append(second))]).acts.map(\.kind) == ["write(append, then reply)"])
        #expect(desk.joinedExistingCluster && !desk.mayVote)
    }
}
