import Testing

@testable import Raft

@Suite("A leader and members of several releases")
struct LeaderRulesVersionsTests {
    typealias LeaderDesk = Desk<LeaderRules>

    /// Node 1 leads nodes 2 and 3, which support these versions. It has a command of version 2.
    private func leader(
        _ versions: [NodeID: SupportedVersions], configure: (inout Configuration) -> Void = { _ in }
    ) -> LeaderDesk {
        let desk = LeaderRulesTests.leader(open: []) {
            $0.timingBounds = nil
            $0.applicationVersion = 2
            configure(&$0)
        }
        for (peer, versions) in versions.sorted(by: { $0.key < $1.key }) { start(peer, desk, versions) }
        Places.pass(.ms(200), desk, answering: versions.mapValues { _ in .ms(1) })
        return desk
    }

    private func start(_ peer: NodeID, _ desk: LeaderDesk, _ versions: SupportedVersions?, stream: UInt64 = 0) {
        desk.step([.streamStarted(peer, StreamID(stream + 20 + peer.rawValue), versions: versions)])
        desk.step([Places.acknowledges(peer, desk)])
    }

    private func policy(_ desk: LeaderDesk) -> ClusterConfiguration.Policy? { desk.state.membership.current?.policy }

    private func ask(_ request: ConfigurationRequest, _ desk: LeaderDesk) -> Caller {
        let caller = Caller()
        desk.step([.changeMembership(PendingMembershipChange(request: request, call: caller.completion))])
        return caller
    }

    private static let new = SupportedVersions(cluster: .newest, application: 2)
    private static let old = SupportedVersions()

    /// What the cluster has at first.
    private static let lowest = ClusterConfiguration.Policy(version: .lowest)

    @Test("The versions rise to what every member supports, once")
    func raise() {
        let desk = leader([2: Self.new, 3: .init(cluster: .newest, application: 1)])
        #expect(policy(desk) == .init(version: .newest, applicationVersion: 1) && desk.isConfigurationCommitted)
        let last = desk.state.log.last
        Places.pass(.seconds(2), desk, answering: [2: .ms(1), 3: .ms(1)])
        #expect(desk.state.log.last == last)
        let beside = leader([2: Self.new, 3: .init(cluster: .lowest, application: 2)])
        #expect(policy(beside) == .init(version: .lowest, applicationVersion: 2))
    }

    @Test("Nothing is raised while a member is old, is away, or does not say what it supports")
    func notRaised() {
        let unknown = leader([2: Self.new])
        start(3, unknown, nil)
        let cases: [(LeaderDesk, [NodeID])] = [
            (leader([2: Self.new, 3: Self.old]), [2, 3]), (leader([2: Self.new]), [2]), (unknown, [2, 3]),
        ]
        for (desk, answering) in cases {
            Places.pass(.seconds(2), desk, answering: answering.reduce(into: [:]) { $0[$1] = .ms(1) })
            for request in [ConfigurationRequest.version(.newest), .programVersion(2)] {
                let refused = ask(request, desk)
                #expect(refused.error?.code == .invalidConfiguration && refused.error?.outcome == .nothingHappened)
                #expect(refused.error?.message.contains("must be updated, and must answer: node 3 ") == true)
            }
            #expect(policy(desk) == Self.lowest)
        }
    }

    @Test("The last old member does not get the version that its removal allows")
    func removed() {
        let desk = leader([2: Self.new, 3: Self.old])
        _ = ask(.membership(.remove(3)), desk)
        // Node 3 does not answer, so its stream stays open for an election timeout.
        let acts = Places.pass(.ms(600), desk, answering: [2: .ms(1)])
        #expect(policy(desk)?.version == .newest && desk.rules.progress.map(\.peer) == [2, 3])
        let later = acts + desk.step([Places.acknowledges(3, desk)]).acts
        let sent = LeaderRulesPeersTests.appends(3, later).map(\.last.index)
        #expect(!sent.isEmpty && sent.allSatisfy { $0 < desk.state.membership.currentID.index })
    }

    @Test("A member that comes back as an older release keeps the version where it is")
    func downgrade() {
        let desk = leader([2: Self.new, 3: Self.new]) { $0.raisesClusterVersion = false }
        desk.step([.streamEnded(3, StreamID(23), reason: "it restarts")])
        start(3, desk, Self.old, stream: 50)
        #expect(ask(.version(.newest), desk).error?.code == .invalidConfiguration && policy(desk) == Self.lowest)
    }

    @Test(
        "A held cluster keeps both versions, and each request raises only its own",
        arguments: [
            (ConfigurationRequest.version(.newest), ClusterConfiguration.Policy(version: .newest)),
            (.programVersion(1), .init(version: .lowest, applicationVersion: 1)),
            (.version(ClusterVersion(rawValue: 5)), lowest),
        ])
    func held(request: ConfigurationRequest, expected: ClusterConfiguration.Policy) {
        let desk = leader([2: Self.new, 3: Self.new]) { $0.raisesClusterVersion = false }
        Places.pass(.seconds(2), desk, answering: [2: .ms(1), 3: .ms(1)])
        #expect(policy(desk) == Self.lowest)
        let caller = ask(request, desk)
        Places.pass(.ms(200), desk, answering: [2: .ms(1), 3: .ms(1)])
        #expect(caller.answerCount == 1 && caller.error == nil && policy(desk) == expected)
    }

    @Test("No version rises above that of the leader")
    func aboveLeader() {
        let newer = SupportedVersions(cluster: ClusterVersion(rawValue: 99), application: 3)
        let desk = leader([2: newer, 3: newer])
        #expect(ask(.programVersion(3), desk).error?.message.contains("node 1 runs version 2") == true)
        #expect(ask(.version(newer.cluster), desk).error?.code == .invalidConfiguration)
        #expect(policy(desk) == .init(version: .newest, applicationVersion: 2))
    }

    @Test("A role that begins during a change of members still knows the committed version")
    func versionInNewRole() throws {
        let members = try ClusterConfiguration(voters: [.init(id: 1, address: "a:1")])
        let raised = try ClusterConfiguration(
            voterSets: [[1]], members: members.members, policy: .init(version: .newest))
        for (committed, expected) in [(raised, ClusterVersion.newest), (members, .first)] {
            let desk = Desk(FollowerRules(), configuration: committed)
            var effects = Effects()
            desk.state.write(keeping: .zero, [batch(from: 1, [1])], configurations: [(LogID(1, 1), raised)], &effects)
            let status = NodeStatus(desk.state, role: .follower, cluster: "c", incarnation: Incarnation(rawValue: 1))
            #expect(status.clusterVersion == expected)
        }
    }

    // MARK: Members that are too old

    private func appends(_ peer: NodeID, _ acts: [Act]) -> [AppendRequest] { LeaderRulesPeersTests.appends(peer, acts) }

    @Test("A member that cannot read or apply the entries gets none, nor a snapshot, and the status says why")
    func tooOld() throws {
        for (versions, reason) in [
            (Self.old, "can read cluster version 7"),
            (.init(cluster: .newest, application: 1), "can apply version 1 of the program's commands"),
        ] {
            let desk = leader([2: Self.new, 3: Self.new])
            desk.step([.streamEnded(3, StreamID(23), reason: "it restarts")])
            var acts = desk.step([.streamStarted(3, StreamID(99), versions: versions)]).acts
            acts += desk.step([.command("a")]).acts
            acts += Places.pass(.seconds(1), desk, answering: [2: .ms(1)])
            #expect(appends(3, acts).isEmpty && !appends(2, acts).isEmpty)
            #expect(acts.contains { if case .heartbeat(3, _) = $0 { true } else { false } }, "it must not campaign")
            #expect(!acts.contains { $0.kind == "send snapshot" })
            var status = NodeStatus(notStarted: 1, cluster: "test")
            desk.rules.report(into: &status, withPeers: true, desk.state)
            let shown = try #require(status.peers.first { $0.id == 3 })
            #expect(shown.isReachable && shown.incompatibility?.contains(reason) == true)

            desk.step([.streamEnded(3, StreamID(99), reason: "it is updated")])
            let again = desk.step([.streamStarted(3, StreamID(100), versions: Self.new)]).acts
            #expect(appends(3, again).count == 1)
        }
    }

    @Test("A witness gets entries whatever its application version, whether its hello or a heartbeat says what it is")
    func witness() {
        let versions = SupportedVersions(cluster: .newest, application: 0)
        for isInHello in [true, false] {
            let desk = leader([2: Self.new, 3: Self.new])
            desk.step([.streamEnded(3, StreamID(23), reason: "it restarts")])
            desk.step([.streamStarted(3, StreamID(99), versions: versions, isWitness: isInHello)])
            #expect(Places.progress(3, desk).facts.isIncompatible == !isInHello)
            desk.step([Places.beats(3, desk, isWitness: true)])
            #expect(!Places.progress(3, desk).facts.isIncompatible)
        }
    }

    @Test("Members that cannot read a raise of the version keep its leader in office only once it is committed")
    func raceWithDowngrade() {
        for isCommitted in [false, true] {
            let desk = leader([2: Self.new, 3: Self.new]) { $0.raisesClusterVersion = false }
            _ = ask(.version(.newest), desk)
            if isCommitted { Places.pass(.ms(100), desk, answering: [2: .ms(1)]) }
            for peer in [2, 3] as [NodeID] {
                desk.step([.streamStarted(peer, StreamID(90 + peer.rawValue), versions: Self.old)])
                desk.step([Places.beats(peer, desk)])
            }
            desk.now += .ms(100)
            #expect(desk.step([.tick]).transition == (isCommitted ? .stay : .become(.follower)))
        }
    }

    @Test("Whoever adds a node that is too old is told so at once; it never gets a vote")
    func tooOldLearner() {
        let desk = leader([2: Self.new, 3: Self.new])
        let caller = Caller()
        let request = MembershipRequest.add(4, address: "node-4", promotedWhenReady: true)
        desk.step([
            .changeMembership(
                PendingMembershipChange(request: .membership(request), isBlocking: true, call: caller.completion))
        ])
        Places.pass(.ms(200), desk, answering: [2: .ms(1), 3: .ms(1)])
        #expect(caller.answerCount == 0 && desk.isConfigurationCommitted)
        desk.step([.streamStarted(4, StreamID(24), versions: Self.old)])
        #expect(caller.error?.code == .learnerLags && caller.error?.outcome == .unknown)
        #expect(caller.error?.message.contains("gets no entries: node 4 runs a release") == true)
        #expect(ask(.membership(.promote(4)), desk).error?.code == .learnerLags)
    }
}
