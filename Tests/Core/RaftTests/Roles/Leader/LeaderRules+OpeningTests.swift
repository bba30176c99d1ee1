import Testing

@testable import Raft

@Suite("The entry that begins a term")
struct LeaderRulesOpeningTests {
    typealias LeaderDesk = Desk<LeaderRules>

    /// Node 1 has just been elected under a hold. Its program has version 2.
    private func elected(
        log: [Term], nextVoters: [NodeID]? = nil, version: ClusterVersion = .first,
        configure: (inout Configuration) -> Void = { _ in }
    ) -> LeaderDesk {
        let configuration = LeaderDesk.configuration([1, 2, 3], nextVoters, version: version)
        let desk = Desk(LeaderRules(), term: 3, vote: 1, log: log, configuration: configuration) {
            $0.raisesClusterVersion = false
            $0.applicationVersion = 2
            configure(&$0)
        }
        desk.begin()
        return desk
    }

    private func connect(_ peer: NodeID, _ desk: LeaderDesk, _ versions: SupportedVersions, isWitness: Bool = false) {
        desk.step([.streamStarted(peer, LeaderRulesTests.stream(peer), versions: versions, isWitness: isWitness)])
    }

    private func policy(_ desk: LeaderDesk) -> ClusterConfiguration.Policy? { desk.state.membership.current?.policy }

    private static let new = SupportedVersions(cluster: .newest, application: 2)

    @Test("It raises a low cluster to the lowest version before any command, without a word of any member")
    func lowest() {
        let desk = elected(log: [1, 2])
        desk.step([.command("a")])
        #expect(desk.state.membership.currentID == LogID(3, 3) && desk.state.log.last == LogID(4, 3))
        #expect(policy(desk) == .init(version: .lowest), "the hold keeps the way back")
    }

    @Test("It also raises the commands of the server")
    func lowestCommands() {
        let desk = elected(log: [1, 2], version: .lowest) { $0.environment.lowestVersions.application = 1 }
        #expect(policy(desk) == .init(version: .lowest, applicationVersion: 1))
    }

    @Test("It is blank in a cluster that has the lowest version")
    func blank() {
        let desk = elected(log: [1, 2], version: .lowest)
        #expect(desk.state.membership.currentID == .zero && desk.state.log.last == LogID(3, 3))
    }

    @Test("Behind a joint change it keeps both sets of voters, and the change ends after its commit")
    func joint() {
        let desk = elected(log: [1, 2], nextVoters: [1, 4, 5])
        #expect(desk.state.membership.current?.voterSets == [[1, 2, 3], [1, 4, 5]])
        #expect(policy(desk) == .init(version: .lowest))
        for peer in [2, 4] as [NodeID] { connect(peer, desk, Self.new) }
        Places.pass(.ms(100), desk, answering: [2: .ms(1)])
        #expect(desk.commitIndex == 0, "the new voters have no majority for it")
        Places.pass(.ms(200), desk, answering: [2: .ms(1), 4: .ms(1)])
        #expect(desk.state.membership.current?.voterSets == [[1, 4, 5]] && policy(desk)?.version == .lowest)
    }

    @Test("It is appended on a full disk, which refuses commands")
    func fullDisk() {
        let desk = Desk(
            LeaderRules(), term: 3, vote: 1, log: [1, 2],
            configuration: LeaderDesk.configuration([1, 2, 3], version: .first))
        desk.state.room.ofReserve = RaftError(.outOfSpace, "the disk is full")
        desk.begin()
        desk.step([.command("a")])
        #expect(policy(desk) == .init(version: .lowest) && desk.state.log.last == LogID(3, 3))
    }

    @Test(
        "A new cluster begins with what all members support, and commands wait for that",
        arguments: [
            (new, false, ClusterConfiguration.Policy(version: .newest, applicationVersion: 2)),
            (.init(cluster: .lowest, application: 1), false, .init(version: .lowest, applicationVersion: 1)),
            (.init(cluster: .newest, application: 0), true, .init(version: .newest, applicationVersion: 2)),
        ])
    func newCluster(third: SupportedVersions, isWitness: Bool, expected: ClusterConfiguration.Policy) {
        let desk = elected(log: [1])
        desk.step([.command("a")])
        connect(2, desk, Self.new)
        #expect(desk.state.log.last.index == 1)
        connect(3, desk, third, isWitness: isWitness)
        #expect(desk.state.membership.currentID == LogID(2, 3) && desk.state.log.last == LogID(3, 3))
        #expect(policy(desk) == expected)
    }

    @Test("A founder that fails does not delay a new cluster, and a silent one only for an election timeout")
    func lateFounder() {
        let refused = elected(log: [1])
        connect(2, refused, Self.new)
        refused.step([.streamEnded(3, StreamID(13), reason: "connection refused")])
        #expect(policy(refused) == .init(version: .newest, applicationVersion: 2))

        let silent = elected(log: [1])
        connect(2, silent, Self.new)
        silent.now += silent.state.timing.electionTimeout.lowerBound
        silent.step([Places.beats(2, silent)])
        #expect(policy(silent) == policy(refused))
    }
}
