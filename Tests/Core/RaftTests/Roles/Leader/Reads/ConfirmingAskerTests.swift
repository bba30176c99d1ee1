import Testing

@testable import Raft

@Suite("A request for a read index that confirms the leader")
struct ConfirmingAskerTests {
    typealias Leaders = LeaderRulesTests

    /// Node 1 leads term 3, which begins with entry 3. Each member's incarnation is its id.
    private func leader(
        voters: [NodeID] = [1, 2, 3], learners: [NodeID] = [], isBound: Bool = true, hasCommitted: Bool = true
    ) throws -> Desk<LeaderRules> {
        let members = (voters + learners).map {
            ClusterConfiguration.Member(
                id: $0, address: "node-\($0)", incarnation: isBound ? Incarnation(rawValue: $0.rawValue) : nil)
        }
        let configuration = try ClusterConfiguration(voterSets: [voters], members: members)
        let desk = Desk(LeaderRules(), term: 3, vote: 1, log: [1, 2], configuration: configuration)
        desk.begin()
        desk.step([.durable(desk.lastWrite!)])
        for peer in voters.dropFirst() {
            desk.step([.streamStarted(peer, Leaders.stream(peer))])
            if hasCommitted { desk.step([Leaders.accepted(peer, 3)]) }
        }
        return desk
    }

    private func ask(_ desk: Desk<LeaderRules>, from asker: NodeID = 2, as incarnation: UInt64? = 2, term: Term = 3)
        -> [Act]
    {
        var request = ReadIndexRequest(term: term, asker: asker, id: 77)
        request.incarnation = incarnation.map(Incarnation.init(rawValue:))
        return desk.step([desk.request(.readIndex(request))]).acts
    }

    private func answer(_ index: LogIndex?) -> Act { .reply(.readIndex(ReadIndexReply(term: 3, id: 77, index: index))) }

    @Test("One of three voters is answered at once, also for a repeated request, and other reads still wait")
    func atOnce() throws {
        let desk = try leader()
        desk.step([.read(PendingCall())])
        #expect(ask(desk) == [answer(3)])
        #expect(ask(desk) == [answer(3)])
        #expect(desk.step([Leaders.beats(3, round: desk.rules.reads.round)]).acts == [.serveReads(1, at: 3)])
    }

    @Test(
        "Another incarnation, an unbound one and a member of release 0.3.0 wait for a round",
        arguments: [(9, true), (2, false), (nil, true), (nil, false)] as [(UInt64?, Bool)])
    func incarnations(incarnation: UInt64?, isBound: Bool) throws {
        let desk = try leader(isBound: isBound)
        #expect(!ask(desk, as: incarnation).contains(answer(3)))
        #expect(desk.step([Leaders.beats(3, round: desk.rules.reads.round)]).acts.contains(answer(3)))
    }

    @Test("A learner and one of four voters wait for a round")
    func noQuorum() throws {
        #expect(ask(try leader(learners: [4]), from: 4, as: 4).map(\.kind) == ["heartbeat", "heartbeat"])
        #expect(ask(try leader(voters: [1, 2, 3, 4])).map(\.kind) == ["heartbeat", "heartbeat", "heartbeat"])
    }

    @Test("A request waits for the first commit of the term, and during a transfer")
    func waits() throws {
        #expect(ask(try leader(hasCommitted: false)).isEmpty)
        let desk = try leader()
        desk.step([.transfer(to: 3, Caller().completion)])
        #expect(ask(desk).isEmpty)
    }

    @Test("A request of another term is refused", arguments: [2, 4] as [Term])
    func otherTerm(term: Term) throws {
        #expect(ask(try leader(), term: term) == [answer(nil)])
    }
}
