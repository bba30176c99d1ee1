import Testing

@testable import Raft

@Suite("Recovery after a lost quorum")
struct RecoveryPlanTests {
    static func lifetime(_ node: UInt64) -> Incarnation { Incarnation(rawValue: 100 + node) }

    static func survivor(
        _ node: NodeID, last: LogID = LogID(term: 4, index: 20), voters: [UInt64] = [1, 2, 3], bound: Bool = true,
        term: Term = 7, cluster: String = "test"
    ) throws -> Survivor {
        let members = voters.map {
            ClusterConfiguration.Member(
                id: NodeID($0), address: "host\($0):1", incarnation: bound ? lifetime($0) : nil)
        }
        return Survivor(
            cluster: cluster, node: node, incarnation: lifetime(node.rawValue),
            hardState: HardState(currentTerm: term, votedFor: 2), last: last, snapshot: nil,
            configuration: try ClusterConfiguration(voters: members), configurationID: LogID(term: 3, index: 9))
    }

    static func plan(
        _ survivor: Survivor, _ others: [Survivor] = [], address: String? = nil, mark: UInt64 = 77
    ) throws(RaftError) -> RecoveryPlan {
        try RecoveryPlan(
            of: survivor, comparing: others, address: address, incarnation: Incarnation(rawValue: 999), mark: mark)
    }

    private static func expectRefusal(_ reason: String, _ body: () throws(RaftError) -> RecoveryPlan) {
        do throws(RaftError) {
            Issue.record("not refused: \(try body())")
        } catch {
            #expect(error.code == .invalidConfiguration)
            #expect(error.message.contains(reason), "\(error.message)")
        }
    }

    @Test("The survivor is the only voter, with a new incarnation and term, far behind its old log")
    func alone() throws {
        let plan = try Self.plan(try Self.survivor(1))
        #expect(plan.configuration.voterSets == [[1]])
        #expect(
            plan.configuration.members == [.init(id: 1, address: "host1:1", incarnation: Incarnation(rawValue: 999))])
        // No index of the old cluster is used again, nor one of another recovery of it.
        #expect(plan.id.term == 8 && plan.id.index > 1_000_000_000_000)
        #expect(try Self.plan(try Self.survivor(1), mark: 78).id != plan.id)
        // It also begins a new history.
        #expect(plan.configuration.historyID != nil)
        #expect(plan.hardState == HardState(currentTerm: 8))
        // If the log has a later term than the vote file, the log's term counts.
        #expect(try Self.plan(try Self.survivor(1, last: LogID(term: 9, index: 20))).id.term == 10)
    }

    @Test("A drill needs no lost quorum, so a sole voter can have one")
    func drillOfSoleVoter() throws {
        var drill = Succession(supersedesSource: false)
        drill.isDrill = true
        let plan = try RecoveryPlan(
            of: Self.survivor(1, voters: [1]), incarnation: Incarnation(rawValue: 999), mark: 77, gap: nil,
            succession: drill)
        #expect(Succession.isDrill(plan.mark))
    }

    @Test("Directories of two generations are not compared, whichever has the higher term")
    func generations() throws {
        var restored = try Self.survivor(1, last: LogID(term: 3, index: 3_000_000_000_000))
        var superseded = try Self.survivor(2, last: LogID(term: 5, index: 11))
        restored.generation = 8
        superseded.generation = 7
        for (survivor, other) in [(restored, superseded), (superseded, restored)] {
            Self.expectRefusal("are of different generations") { () throws(RaftError) in
                try Self.plan(survivor, [other])
            }
        }
    }

    @Test("A directory of a generation that is older by every sign neither prevents a recovery nor makes a quorum")
    func olderGeneration() throws {
        var restored = try Self.survivor(1, last: LogID(term: 6, index: 3_000_000_000_000))
        var older = try Self.survivor(2, last: LogID(term: 5, index: 11))
        restored.generation = 8
        older.generation = 7
        #expect(try Self.plan(restored, [older]).survivor == restored)
        Self.expectRefusal("are of different generations") { () throws(RaftError) in try Self.plan(older, [restored]) }
    }

    @Test("A longer log does not count if it is that of a drill, or of a generation that the other has superseded")
    func misleadingGeneration() throws {
        var longer = try Self.survivor(1, last: LogID(term: 6, index: 3_000_000_000_000))
        var current = try Self.survivor(2, last: LogID(term: 5, index: 2_000_000_000_000))
        current.generation = 8
        current.configuration = try ClusterConfiguration(
            voterSets: current.configuration.voterSets, members: current.configuration.members,
            removed: [.init(ancestor: 7)])
        var drill = Succession(supersedesSource: false)
        drill.isDrill = true
        for generation in [7, drill.generation(from: 9)] {
            longer.generation = generation
            Self.expectRefusal("are of different generations") { () throws(RaftError) in
                try Self.plan(longer, [current])
            }
        }
        longer.generation = 7
        current.last = LogID(term: 7, index: current.last.index)
        #expect(try Self.plan(current, [longer]).survivor == current)
    }

    @Test("All old members are remembered as removed, including the survivor's old incarnation")
    func removed() throws {
        var survivor = try Self.survivor(1)
        #expect(
            try Self.plan(survivor).configuration.removed
                == [1, 2, 3].map { .init(id: NodeID($0), incarnation: Self.lifetime($0)) })
        #expect(try Self.plan(survivor).lost.map(\.id) == [2, 3])
        // Their incarnations come from a given directory, or else from a node that has met them.
        survivor = try Self.survivor(1, voters: [1, 2, 3, 4, 5], bound: false)
        survivor.met = [3: Self.lifetime(3)]
        let plan = try Self.plan(survivor, [try Self.survivor(2, voters: [1, 2, 3, 4, 5], bound: false)])
        #expect(
            plan.configuration.removed
                == [
                    .init(id: 1, incarnation: Self.lifetime(1)), .init(id: 2, incarnation: Self.lifetime(2)),
                    .init(id: 3, incarnation: Self.lifetime(3)), .init(id: 4, incarnation: nil),
                    .init(id: 5, incarnation: nil),
                ])
        // Their number is limited.
        let earlier = (1...1024).map { ClusterConfiguration.Removed(id: NodeID(UInt64($0) + 100), incarnation: nil) }
        survivor.configuration = try ClusterConfiguration(
            voterSets: [[1, 2, 3]], members: survivor.configuration.members, removed: earlier)
        let full = try Self.plan(survivor).configuration.removed
        // The history id takes one of the places.
        #expect(
            full.count == ClusterConfiguration.maximumRemovedCount - 1 && full.suffix(5).map(\.id) == [1, 2, 3, 4, 5])
    }

    @Test("A membership change in progress ends, and both of its voter sets count as the old cluster")
    func joint() throws {
        var survivor = try Self.survivor(1)
        survivor.configurationBefore = survivor.configuration
        let members = survivor.configuration.members + [.init(id: 4, address: "host4:1", incarnation: Self.lifetime(4))]
        survivor.configuration = try ClusterConfiguration(
            voterSets: [[1, 2, 3], [1, 3, 4]], members: members, leaving: [2])
        let plan = try Self.plan(survivor)
        #expect(!plan.configuration.isJoint && plan.lost.map(\.id) == [2, 3, 4])
        // A majority of only one set decides nothing.
        _ = try Self.plan(survivor, [try Self.survivor(4, last: LogID(term: 4, index: 2))])
        Self.expectRefusal("a majority") {
            () throws(RaftError) in
            do { return try Self.plan(survivor, [try Self.survivor(3)]) } catch { throw error as! RaftError }
        }
    }

    @Test(
        "Recovery is refused if another directory has more entries, a majority is available or a directory does not fit"
    )
    func refused() throws {
        let five: [UInt64] = [1, 2, 3, 4, 5]
        let one = try Self.survivor(1, voters: five)
        for further in [LogID(term: 4, index: 21), LogID(term: 5, index: 2)] {
            let two = try Self.survivor(2, last: further, voters: five)
            Self.expectRefusal("node 2 holds more") { () throws(RaftError) in try Self.plan(one, [two]) }
        }
        let (two, three) = (try Self.survivor(2, voters: five), try Self.survivor(3, voters: five))
        _ = try Self.plan(one, [two])
        Self.expectRefusal("are a majority") { () throws(RaftError) in try Self.plan(one, [two, three]) }
        Self.expectRefusal("two of the directories") { () throws(RaftError) in try Self.plan(one, [two, two]) }
        Self.expectRefusal("two of the directories") { () throws(RaftError) in try Self.plan(one, [one]) }
        let stranger = try Self.survivor(2, voters: five, cluster: "other")
        Self.expectRefusal("is of cluster other") { () throws(RaftError) in try Self.plan(one, [stranger]) }
        let sole = try Self.survivor(1, voters: [1])
        Self.expectRefusal("the only voter") { () throws(RaftError) in try Self.plan(sole) }
        // Another incarnation of a voter does not count as the voter: node 3 came back without its disk.
        var wiped = three
        wiped.incarnation = Incarnation(rawValue: 5)
        _ = try Self.plan(one, [two, wiped])
    }

    @Test("A witness cannot be the survivor, and warns of acknowledged writes that only a missing member has")
    func witnesses() throws {
        func survivor(_ node: NodeID, last: LogIndex = 20) throws -> Survivor {
            var survivor = try Self.survivor(node, last: LogID(term: 4, index: last))
            let members = survivor.configuration.members.map { member in
                var member = member
                (member.isWitness, member.zone) = (member.id == 3, "zone \(member.id)")
                return member
            }
            survivor.configuration = try ClusterConfiguration(
                voterSets: [[1, 2, 3]], members: members, policy: .init(preferredZone: "zone 2", durableZones: 2))
            return survivor
        }
        let (one, witness, ahead) = (try survivor(1), try survivor(3), try survivor(3, last: 21))
        Self.expectRefusal("is a witness and holds no data") { () throws(RaftError) in try Self.plan(witness) }
        Self.expectRefusal("writes that are only on a missing member") {
            () throws(RaftError) in try Self.plan(one, [ahead])
        }
        Self.expectRefusal("are a majority") { () throws(RaftError) in try Self.plan(one, [witness]) }
        let plan = try Self.plan(one)
        var policy = ClusterConfiguration.Policy(version: .places)
        policy.dormantZones = 2
        #expect(plan.configuration.zone(of: 1) == "zone 1" && plan.configuration.policy == policy)
    }

    @Test("A removed member's data is refused, and a survivor that is not a member must be given an address")
    func strangers() throws {
        var survivor = try Self.survivor(4, voters: [1, 2, 3])
        Self.expectRefusal("give its address") { () throws(RaftError) in try Self.plan(survivor) }
        #expect(try Self.plan(survivor, address: "new:4").configuration.address(of: 4) == "new:4")
        survivor.configuration = try ClusterConfiguration(
            voterSets: [[1, 2, 3]], members: survivor.configuration.members,
            removed: [.init(id: 4, incarnation: Self.lifetime(4))])
        Self.expectRefusal("was removed") { () throws(RaftError) in try Self.plan(survivor, address: "new:4") }
    }

    @Test("The state at the survivor's last entry becomes that of the new cluster's first entry; any other is refused")
    func manifest() throws {
        let survivor = try Self.survivor(1)
        let plan = try Self.plan(survivor)
        var state = SnapshotManifest(
            id: SnapshotID(builder: Self.lifetime(1), number: 3), last: survivor.last,
            configuration: survivor.configuration, configurationID: survivor.configurationID, bootstrap: 5,
            byteCount: 10, checksum: 6, sessionBytes: 4)
        let manifest = try plan.manifest(of: state)
        #expect(manifest.last == plan.id && manifest.configurationID == plan.id)
        #expect(manifest.configuration == plan.configuration && manifest.bootstrap == 77)
        #expect(manifest.byteCount == 10 && manifest.checksum == 6 && manifest.sessionBytes == 4)
        #expect(manifest.id != state.id)
        state.last = LogID(term: 4, index: 19)
        #expect(throws: RaftError.self) { try plan.manifest(of: state) }
    }
}
