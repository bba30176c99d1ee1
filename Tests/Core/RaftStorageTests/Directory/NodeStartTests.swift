import Raft
import RaftStorage
import Testing

@Suite("Checks of the member list at startup")
struct MemberListChecksTests {
    private func members(_ addresses: String...) throws -> ClusterConfiguration {
        try ClusterConfiguration(
            voters: addresses.enumerated().map { .init(id: NodeID(UInt64($0.offset + 1)), address: $0.element) })
    }

    private func stored(_ configurations: ClusterConfiguration...) -> [(id: LogID, payload: [UInt8])] {
        configurations.enumerated().map { (LogID(term: 0, index: LogIndex(UInt64($0.offset + 1))), $0.element.encoded) }
    }

    private func start(_ members: ClusterConfiguration?) -> NodeStart {
        NodeStart(Configuration(id: 1), in: "data", .refuse, members: members, by: .server)
    }

    @Test("The given list may be the first one, the newest one or missing")
    func agreeing() throws {
        let first = try members("a:1", "b:1")
        let newest = try members("a:1", "b:1", "c:1")
        for given in [first, newest, nil] {
            let found = try start(given).newAddresses(stored(first, members("a:1"), newest))
            #expect(found.addresses.isEmpty)
        }
        #expect(try start(first).newAddresses([]).addresses.isEmpty)
    }

    @Test("New addresses of the same members are tried; the first list's addresses are marked as old")
    func moved() throws {
        let (first, newest) = (try members("a:1", "b:1"), try members("a:2", "b:1"))
        let found = try start(members("a:3", "b:3")).newAddresses(stored(first, newest))
        #expect(found.addresses == [1: "a:3", 2: "b:3"] && !found.areOld)
        let old = try start(first).newAddresses(stored(first, newest))
        #expect(old.addresses == [1: "a:1"] && old.areOld)
    }

    @Test("A drill ignores the given list, which may be that of production", arguments: [false, true])
    func drill(isDrill: Bool) throws {
        let entry = LogID(term: 2, index: LogIndex(1 << 41))
        let restored = SnapshotManifest(
            id: SnapshotID(builder: Incarnation(rawValue: 1), number: 1), last: entry,
            configuration: try members("c:1", "d:1"), configurationID: entry, bootstrap: isDrill ? 0x7D11_1D11 : 7,
            byteCount: 0, checksum: 0)
        let found = try start(members("a:1", "b:1")).newAddresses([], snapshot: restored)
        #expect(found.addresses.isEmpty == isDrill)
    }

    @Test("A list with other members is refused with both lists and a remedy")
    func contradicting() throws {
        let first = try members("a:1", "b:1")
        for given in [try members("a:1"), try members("a:1", "b:1", "c:1")] {
            let error = #expect(throws: RaftError.self) { try start(given).newAddresses(stored(first)) }
            #expect(error?.code == .invalidConfiguration)
            #expect(error?.message.contains("data holds a cluster of 1=a:1,2=b:1; leave the list out") == true)
        }
    }
}

@Suite("Checks of a node's place in its cluster at startup")
struct PlaceChecksTests {
    private let incarnation = Incarnation(rawValue: 7)

    private func start(zone: String? = nil, isWitness: Bool = false) -> NodeStart {
        var configuration = Configuration(id: 2)
        configuration.zone = zone
        configuration.environment.isWitness = isWitness
        return NodeStart(configuration, in: "data", .refuse, members: nil, by: .server)
    }

    /// The members with node 2 as `member`.
    private func members(
        _ member: ClusterConfiguration.Member, isVoter: Bool = true, version: ClusterVersion = .places
    ) throws -> ClusterConfiguration {
        try ClusterConfiguration(
            voterSets: [isVoter ? [1, 2] : [1]], members: [.init(id: 1, address: "a:1"), member],
            policy: .init(version: version))
    }

    @Test("A voter with data does not start as a witness, which would lose its copy for good")
    func voterAsWitness() throws {
        let voter = ClusterConfiguration.Member(id: 2, address: "b:1", incarnation: incarnation)
        let error = #expect(throws: RaftError.self) {
            try start(isWitness: true).checkWitness(incarnation, in: members(voter))
        }
        #expect(error?.message.contains("node 2 is a voter with data") == true)
        #expect(error?.message.contains("start it without --witness") == true)
        try start().checkWitness(incarnation, in: members(voter))
    }

    @Test("A witness starts again, also before the cluster has recorded that it is one")
    func witness() throws {
        let witness = start(isWitness: true)
        var member = ClusterConfiguration.Member(id: 2, address: "b:1", incarnation: incarnation, isWitness: true)
        try witness.checkWitness(incarnation, in: members(member))
        member.isWitness = false
        try witness.checkWitness(incarnation, in: members(member, isVoter: false))
        try witness.checkWitness(incarnation, in: members(member, version: .first))
        try witness.checkWitness(incarnation, in: members(.init(id: 2, address: "b:1")))
        try witness.checkWitness(incarnation, in: nil)
    }

    @Test("A node that starts on the data of a removed member says so")
    func removed() throws {
        let members = try ClusterConfiguration(
            voterSets: [[1]], members: [.init(id: 1, address: "a:1")],
            removed: [.init(id: 2, incarnation: incarnation)])
        let warnings = start(zone: "paris").warnings(incarnation, in: members)
        #expect(warnings.count == 1 && warnings.first?.hasPrefix("node 2 was removed from the cluster") == true)
        #expect(start().warnings(Incarnation(rawValue: 8), in: members) == [])
    }
}
