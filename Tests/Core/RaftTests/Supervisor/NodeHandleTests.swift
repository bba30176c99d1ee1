import TestSupport
import Testing

@testable import Raft

@Suite("The node handle")
struct NodeHandleTests {
    /// Node 1 of cluster "test"; members 1 to 3 come from the configuration at 5@2.
    func handle(_ peers: any PeerMemory = MemoryPeerMemory()) -> NodeHandle {
        let handle = NodeHandle(
            settings: Configuration(id: 1, cluster: "test"), mailbox: MessageQueue(loop: ManualLoop(), maximumCount: 1),
            peers: peers)
        var status = NodeStatus(notStarted: 1, cluster: "test")
        status.configuration = Desk<FollowerRules>.configuration([1, 2, 3])
        status.incarnation = Incarnation(rawValue: 77)
        handle.publish(status, configurationID: LogID(5, 2), clusterGenerationID: 11)
        return handle
    }

    func hello(
        _ node: NodeID, cluster: String = "test", bootstrap: UInt64? = 11, configuration: LogID = LogID(5, 2)
    ) -> Hello {
        Hello(
            cluster: cluster, node: node, incarnation: Incarnation(rawValue: 5), bootstrap: bootstrap,
            configuration: configuration)
    }

    @Test("An empty node admits a drill only if it is told to, and then nothing else", arguments: [false, true])
    func drill(joinsDrill: Bool) {
        var settings = Configuration(id: 1, cluster: "test")
        settings.joinsDrill = joinsDrill
        let empty = NodeHandle(
            settings: settings, mailbox: MessageQueue(loop: ManualLoop(), maximumCount: 1), peers: MemoryPeerMemory())
        #expect((empty.admit(hello(2, bootstrap: 0x7D11_1D11)) == .accepted) == joinsDrill)
        #expect((empty.admit(hello(2)) == .accepted) != joinsDrill)
    }

    @Test("A member of a release before 0.8.0 is refused, with the step to take")
    func earlierRelease() {
        var old = hello(2)
        old.versions.cluster = ClusterVersion(rawValue: 6)
        guard case .refused(let reason) = handle().admit(old) else { return #expect(Bool(false), "admitted") }
        #expect(reason.contains("upgrade all members to 0.8.0 first"))
    }

    @Test("Its hello message identifies the node")
    func says() {
        var expected = Hello(
            cluster: "test", node: 1, incarnation: Incarnation(rawValue: 77), bootstrap: 11, configuration: LogID(5, 2))
        expected.versions.cluster = .newest
        #expect(handle().hello == expected)
        #expect(handle().address(of: 2) == "node-2" && handle().address(of: 9) == nil)
    }

    @Test("Members are admitted; nodes with another cluster name or generation id, or with its own id, are not")
    func admits() {
        func isAccepted(_ hello: Hello) -> Bool { handle().admit(hello) == .accepted }
        #expect(isAccepted(hello(2)))
        #expect(isAccepted(hello(2, bootstrap: nil)), "it holds no entry yet")
        #expect(!isAccepted(hello(1)))
        #expect(!isAccepted(hello(2, cluster: "other")))
        guard case .refused(let reason) = handle().admit(hello(2, bootstrap: 12)) else {
            Issue.record("another generation was admitted")
            return
        }
        for way in ["bootstrapped", "restored", "recovered"] { #expect(reason.contains(way)) }
    }

    @Test(
        "A member that returns as another incarnation is refused, also after a restart; unknown nodes are not recorded"
    )
    func otherIncarnation() throws {
        let memory = MemoryPeerMemory()
        #expect(handle(memory).admit(hello(2)) == .accepted)
        var empty = hello(2, bootstrap: nil, configuration: .zero)
        empty.incarnation = Incarnation(rawValue: 6)
        guard case .refused(let reason) = handle(memory).admit(empty) else {
            Issue.record("a member without its data was admitted")
            return
        }
        #expect(reason.hasPrefix("node 2 came back without its data: it was incarnation 0000000000000005"))
        #expect(handle(memory).admit(hello(2)) == .accepted, "the first incarnation may return")
        #expect(handle(memory).admit(hello(9, configuration: LogID(9, 9))) == .accepted)
        #expect(memory.incarnation(of: 9) == nil)
    }

    @Test("A peer that cannot be recorded is not admitted")
    func notRecorded() {
        final class Broken: PeerMemory {
            func incarnation(of node: NodeID) -> Incarnation? { nil }
            func remember(_ incarnation: Incarnation, of node: NodeID) throws { throw RaftError(.storage, "no space") }
        }
        #expect(
            handle(Broken()).admit(hello(2)) == .refused("cannot record the incarnation of node 2 on disk: no space"))
    }

    @Test("An unknown node is refused only if this node's configuration is at least as new")
    func strangers() {
        func isAccepted(_ hello: Hello) -> Bool { handle().admit(hello) == .accepted }
        #expect(!isAccepted(hello(9, configuration: LogID(5, 2))))
        #expect(!isAccepted(hello(9, configuration: LogID(9, 1))))
        #expect(isAccepted(hello(9, configuration: LogID(6, 2))))
    }

    @Test(
        "Requests above the mailbox's limit plus the extra room for peers are dropped, so memory stays bounded")
    func overflow() {
        let handle = handle()
        for _ in 0..<5000 {
            handle.receive(.timeoutNow(TimeoutNowRequest(term: 1, leader: 2, lastLog: .zero)), reply: Path())
        }
        #expect(handle.mailbox.close().count == 1 + 4096)
    }

    @Test("The first stop reason is kept")
    func stopReason() {
        let handle = handle()
        handle.publishStop(RaftError(.storage, "first"))
        handle.publishStop(RaftError(.stateMachine, "second"))
        #expect(handle.status.role == .stopped && handle.status.stopReason?.message == "first")
    }

    /// Node 1 with this configuration in entry 5@2, committed or not.
    func handle(
        _ configuration: ClusterConfiguration, commit: LogIndex = 5, durable: LogIndex = 5, _ peers: any PeerMemory,
        history: ClusterHistory? = nil
    ) -> NodeHandle {
        let handle = handle(peers)
        var status = handle.status
        status.configuration = configuration
        status.commitIndex = commit
        status.durableIndex = durable
        handle.publish(status, configurationID: LogID(5, 2), clusterGenerationID: 11, history: history)
        return handle
    }

    @Test("A member met under an uncommitted configuration is still known after that configuration is gone")
    func metUnderLostConfiguration() throws {
        let members = Desk<FollowerRules>.configuration([1, 2, 3])
        let bound = members.binding { Incarnation(rawValue: $0.rawValue + 3) }
        var other = hello(2)
        other.incarnation = Incarnation(rawValue: 99)
        for (commit, durable) in [(4, 5), (5, 4)] as [(LogIndex, LogIndex)] {
            let memory = MemoryPeerMemory()
            #expect(handle(bound, commit: commit, durable: durable, memory).admit(hello(2)) == .accepted)
            // A crash or another leader has removed the configuration.
            guard case .refused = handle(members, memory).admit(other) else {
                Issue.record("another incarnation was admitted")
                continue
            }
        }
        let memory = MemoryPeerMemory()
        #expect(handle(bound, memory).admit(hello(2)) == .accepted && memory.incarnation(of: 2) == nil)
    }

    @Test(
        "Nodes from different committed histories refuse each other with a remedy; all others may belong to this one")
    func histories() throws {
        let members = Desk<FollowerRules>.configuration([1, 2, 3]).binding { Incarnation(rawValue: $0.rawValue + 3) }
        func admission(
            ours: ClusterHistory?, theirs: ClusterHistory?, lifetime: UInt64 = 5, configuration: LogID = LogID(5, 2)
        ) -> Admission {
            var hello = hello(2, configuration: configuration)
            hello.history = theirs
            hello.incarnation = Incarnation(rawValue: lifetime)
            return handle(members, MemoryPeerMemory(), history: ours).admit(hello)
        }
        let ours = ClusterHistory(id: 1, isCommitted: true)
        guard case .refused(let reason) = admission(ours: ours, theirs: ClusterHistory(id: 2, isCommitted: true)) else {
            Issue.record("another history was admitted")
            return
        }
        for part in ["another history", "bootstrapped a second time", "empty data directory"] {
            #expect(reason.contains(part))
        }
        #expect(admission(ours: ours, theirs: ours) == .accepted)
        // The peer may be behind, of an earlier release, or have a configuration that a leader will remove.
        #expect(admission(ours: ours, theirs: nil) == .accepted)
        #expect(admission(ours: nil, theirs: ours) == .accepted)
        #expect(admission(ours: ours, theirs: ClusterHistory(id: 2, isCommitted: false)) == .accepted)
        #expect(admission(ours: ClusterHistory(id: 2, isCommitted: false), theirs: ours) == .accepted)
        // Another incarnation of a member is admitted with a newer configuration, but only from this history.
        let newer = LogID(9, 3)
        #expect(admission(ours: ours, theirs: ours, lifetime: 99, configuration: newer) == .accepted)
        #expect(admission(ours: ours, theirs: nil, lifetime: 99, configuration: newer) == .accepted)
        let other = ClusterHistory(id: 2, isCommitted: false)
        guard case .refused = admission(ours: ours, theirs: other, lifetime: 99, configuration: newer) else {
            Issue.record("a member that was bootstrapped again was admitted")
            return
        }
    }

    @Test("The history id is stored beside the known peers")
    func keepsHistory() throws {
        let memory = MemoryPeerMemory()
        #expect(handle(memory).keptHistoryID == nil)
        try handle(memory).keepHistoryID(17)
        #expect(handle(memory).keptHistoryID == 17)
    }

    @Test("Only the incarnation that the configuration binds is admitted, whichever was met earlier (R28)")
    func bound() {
        let memory = MemoryPeerMemory()
        let bound = Desk<FollowerRules>.configuration([1, 2, 3]).binding { Incarnation(rawValue: $0.rawValue + 3) }
        #expect(throws: Never.self) { try memory.remember(Incarnation(rawValue: 99), of: 2) }
        let handle = handle(bound, memory)
        #expect(handle.admit(hello(2)) == .accepted, "incarnation 5")
        var other = hello(2)
        other.incarnation = Incarnation(rawValue: 99)
        guard case .refused(let reason) = handle.admit(other) else {
            Issue.record("another incarnation was admitted")
            return
        }
        #expect(reason.hasPrefix("node 2 came back without its data"))
        #expect(handle.isCounted(2, Incarnation(rawValue: 5)) && !handle.isCounted(2, Incarnation(rawValue: 99)))
        #expect(!handle.isCounted(9, Incarnation(rawValue: 5)))
    }

    @Test("A node that lags behind admits a member that was removed, added again and now leads, without recording it")
    func laterLife() throws {
        let memory = MemoryPeerMemory()
        try memory.remember(Incarnation(rawValue: 5), of: 2)
        let members = Desk<FollowerRules>.configuration([1, 2, 3])
        for configuration in [members, members.binding { Incarnation(rawValue: $0.rawValue + 3) }] {
            let handle = handle(configuration, memory)
            var later = hello(2, configuration: LogID(9, 2))
            later.incarnation = Incarnation(rawValue: 99)
            #expect(handle.admit(later) == .accepted)
            #expect(!handle.isCounted(2, Incarnation(rawValue: 99)) || configuration == members)
            // Without a newer configuration there is no explanation for the other incarnation.
            later.configuration = LogID(5, 2)
            guard case .refused = handle.admit(later) else {
                Issue.record("another incarnation was admitted")
                continue
            }
        }
        #expect(memory.incarnation(of: 2) == Incarnation(rawValue: 5))
    }

    @Test("An unbound learner is admitted with any incarnation except a removed one, and none is recorded")
    func unboundLearner() throws {
        let memory = MemoryPeerMemory()
        let learner = Desk<FollowerRules>.configuration([1, 2, 3], nil, [4])
        let configuration = try ClusterConfiguration(
            voterSets: learner.voterSets, members: learner.members,
            removed: [.init(id: 4, incarnation: Incarnation(rawValue: 6))])
        let handle = handle(configuration, memory)
        #expect(handle.admit(hello(4, configuration: .zero)) == .accepted && memory.incarnation(of: 4) == nil)
        var old = hello(4, configuration: .zero)
        old.incarnation = Incarnation(rawValue: 6)
        guard case .refused(let reason) = handle.admit(old) else {
            Issue.record("the removed incarnation was admitted")
            return
        }
        #expect(reason.hasPrefix("node 4 uses the data of a removed member"))
    }

    @Test("A removed member is told so once its removal is committed")
    func removed() throws {
        let configuration = try ClusterConfiguration(
            voterSets: [[1]], members: [.init(id: 1, address: "node-1")],
            removed: [.init(id: 2, incarnation: Incarnation(rawValue: 5))])
        #expect(
            handle(configuration, MemoryPeerMemory()).admit(hello(2))
                == .removed("node 2 was removed from the cluster"))
        // The removed member leads until another leader is elected, which must first have all entries.
        let follower = handle(configuration, MemoryPeerMemory())
        _ = follower.update { _ in RoleReport(configurationID: LogID(5, 2), clusterGenerationID: 11, leader: 2) }
        #expect(follower.admit(hello(2)) == .accepted)
        // An uncommitted removal may be reverted: the member may lead until then and needs its links.
        let memory = MemoryPeerMemory()
        #expect(handle(configuration, commit: 4, memory).admit(hello(2)) == .accepted)
        var another = hello(2)
        another.incarnation = Incarnation(rawValue: 6)
        guard case .refused = handle(configuration, commit: 4, memory).admit(another) else {
            Issue.record("another incarnation was admitted")
            return
        }
        guard case .refused = handle(configuration, MemoryPeerMemory()).admit(hello(9)) else {
            Issue.record("a node that was never a member was admitted")
            return
        }
    }

    @Test("The node records under its own id that its first entries came from a leader")
    func joining() throws {
        let memory = MemoryPeerMemory()
        let handle = handle(memory)
        #expect(!handle.joinedExistingCluster(Incarnation(rawValue: 77)))
        try handle.rememberJoining()
        #expect(
            memory.incarnation(of: 1) == Incarnation(rawValue: 77)
                && handle.joinedExistingCluster(Incarnation(rawValue: 77)))
        #expect(!handle.joinedExistingCluster(Incarnation(rawValue: 78)))
    }

    @Test("A configuration chosen in a step is visible before the effects of that step")
    func announces() {
        let handle = handle()
        handle.announce(Desk<FollowerRules>.configuration([1, 4]), LogID(6, 2))
        #expect(handle.address(of: 4) == "node-4" && handle.address(of: 2) == nil)
        #expect(handle.hello.configuration == LogID(6, 2) && handle.status.configurationID == LogID(6, 2))
    }

    @Test("A member that was once replaced is admitted while its removal is not committed")
    func removalOfReplaced() throws {
        let peers = MemoryPeerMemory()
        try peers.remember(Incarnation(rawValue: 4), of: 3)
        let handle = handle(peers)
        var status = handle.status
        status.configuration = try ClusterConfiguration(
            voterSets: [[1, 2]], members: [.init(id: 1, address: "a:1"), .init(id: 2, address: "b:1")],
            removed: [4, 5].map { .init(id: 3, incarnation: Incarnation(rawValue: $0)) })
        handle.publish(status, configurationID: LogID(9, 2), clusterGenerationID: 11)
        #expect(handle.admit(hello(3)) == .accepted)
    }
}
