import Testing

@testable import Raft

@Suite("Configurations with zones, timers, witnesses and copies in several zones")
struct ClusterConfigurationBytesTests {
    typealias Member = ClusterConfiguration.Member

    static let timing = ClusterTiming(
        heartbeatInterval: .milliseconds(50), electionTimeout: .milliseconds(400)...(.milliseconds(770)))
    static let members = [
        Member(id: 1, address: "a:1", incarnation: Incarnation(rawValue: 5), zone: "paris"),
        Member(id: 2, address: "b:1", preference: .preferred, zone: "zürich"),
        Member(id: 3, address: "c:1", zone: "rome", isWitness: true),
        Member(id: 4, address: "d:1", isPromotedWhenReady: true),
    ]

    static func configuration(
        _ members: [Member] = members, _ policy: ClusterConfiguration.Policy = .init()
    ) throws -> ClusterConfiguration {
        try ClusterConfiguration(
            voterSets: [[1, 2, 3]], members: members, removed: [.init(id: 9, incarnation: nil)],
            leaseWindow: .milliseconds(300), historyID: 77, policy: policy)
    }

    @Test(
        "A zone whose name only looks like that of another is refused",
        arguments: ["paris ", "par\u{200B}is", "\u{FEFF}paris"])
    func lookalike(zone: String) {
        var members = Self.members
        members[3].zone = zone
        #expect(throws: RaftError.self) { try Self.configuration(members) }
        #expect(throws: RaftError.self) { try Self.configuration(Self.members, .init(preferredZone: zone)) }
    }

    @Test("Decoding restores everything that was encoded, and a cut or changed byte never gives the same configuration")
    func roundTrip() throws {
        let full = try Self.configuration(
            Self.members, .init(timing: Self.timing, preferredZone: "paris", durableZones: 2))
        #expect(try ClusterConfiguration(decoding: full.encoded) == full)
        #expect(full.encoded.first == 5)
        let good = full.encoded
        for end in 0..<good.count {
            #expect(throws: RaftError.self, "cut at \(end)") { try ClusterConfiguration(decoding: good[..<end]) }
        }
        for bit in 0..<(good.count * 8) {
            var bytes = good
            bytes[bit / 8] ^= 1 << (bit % 8)
            if let other = try? ClusterConfiguration(decoding: bytes) { #expect(other != full, "bit \(bit)") }
        }
        #expect(throws: RaftError.self) { try ClusterConfiguration(decoding: good + [0]) }
    }

    @Test("The newest format is written only if an older one cannot hold the configuration")
    func oldestFormat() throws {
        func format(_ change: (inout [Member], inout ClusterConfiguration.Policy) -> Void) throws -> UInt8? {
            var members = [1, 2, 3].map { Member(id: $0, address: "n:\($0)") }
            var policy = ClusterConfiguration.Policy()
            change(&members, &policy)
            let configuration = try ClusterConfiguration(
                voterSets: [members.map(\.id)], members: members, policy: policy)
            #expect(configuration.encoded.first == configuration.format)
            return configuration.encoded.first
        }
        #expect(try format { _, _ in } == 1)
        #expect(try format { members, _ in members[0].preference = .preferred } == 4)
        #expect(try format { members, _ in members[0].zone = "a" } == 5)
        #expect(try format { members, _ in members[0].isWitness = true } == 5)
        #expect(try format { _, policy in policy.timing = Self.timing } == 5)
        #expect(try format { _, policy in policy.preferredZone = "a" } == 5)
    }

    /// One voter and these properties: node, kind and bytes.
    private static func bytes(_ properties: [(node: UInt64, kind: UInt8, bytes: [UInt8])]) -> [UInt8] {
        func number(_ value: some FixedWidthInteger) -> [UInt8] { withUnsafeBytes(of: value.littleEndian, Array.init) }
        var bytes: [UInt8] = [5, 1]
        bytes += number(UInt32(1)) + number(UInt64(1))
        bytes += number(UInt32(1)) + number(UInt64(1)) + number(UInt16(1)) + Array("a".utf8) + number(UInt64(0)) + [0]
        bytes += number(UInt32(0)) + number(UInt32(0)) + number(UInt64(0))
        bytes += number(UInt16(properties.count))
        for property in properties {
            bytes += number(property.node) + [property.kind, UInt8(property.bytes.count)] + property.bytes
        }
        return bytes
    }

    private static func times(_ milliseconds: UInt64...) -> [UInt8] {
        milliseconds.flatMap { withUnsafeBytes(of: ($0 * 1_000_000).littleEndian, Array.init) }
    }

    @Test("Properties are read as they are written")
    func properties() throws {
        let read = try ClusterConfiguration(
            decoding: Self.bytes([(1, 1, Array("a".utf8)), (0, 2, Self.times(50, 400, 700)), (0, 3, Array("a".utf8))]))
        #expect(read.zone(of: 1) == "a" && read.policy.preferredZone == "a" && read.policy.durableZones == 1)
        #expect(read.policy.timing?.heartbeatInterval == .milliseconds(50))
        #expect(read.policy.timing?.electionTimeout == .milliseconds(400)...(.milliseconds(700)))
    }

    @Test("Unknown, repeated and impossible properties are refused as corrupt, so no program misreads a newer one")
    func refused() {
        let zone = Array("a".utf8)
        let damaged: [[(node: UInt64, kind: UInt8, bytes: [UInt8])]] = [
            [(1, 6, [])], [(0, 99, [1, 2])],  // unknown kinds
            [(1, 1, zone), (1, 1, zone)], [(0, 3, zone), (0, 3, zone)], [(1, 5, []), (1, 5, [])],  // twice
            [(2, 1, zone)], [(0, 1, zone)], [(2, 5, [])],  // of no member
            [(1, 1, [])], [(1, 1, [0xFF])], [(1, 1, [10])], [(1, 1, Array(repeating: 65, count: 65))],  // no names
            [(1, 2, Self.times(50, 400, 700))], [(0, 2, Self.times(50, 400))],  // of a member; too short
            [(0, 2, Self.times(50, 700, 400))], [(0, 2, Self.times(50, 400, 400))], [(0, 2, Self.times(50, 90, 200))],
            [(0, 2, Self.times(0, 400, 700))],  // timers that cannot work
            [(0, 4, [0])], [(0, 4, [1])], [(0, 4, [2])], [(0, 4, [1, 0])],  // copies in more zones than there are
            [(1, 5, [1])], [(1, 5, [])],  // a witness with data; the only voter is a witness
        ]
        for properties in damaged {
            let error = #expect(throws: RaftError.self, "\(properties)") {
                try ClusterConfiguration(decoding: Self.bytes(properties))
            }
            #expect(error?.code == .corrupt)
        }
    }

    @Test("What older releases cannot read needs a newer cluster version, and one that this release lacks is refused")
    func versions() throws {
        #expect(try Self.configuration().policy.version == .places)
        func read(_ properties: (node: UInt64, kind: UInt8, bytes: [UInt8])...) throws -> ClusterConfiguration.Policy {
            try ClusterConfiguration(decoding: Self.bytes(properties)).policy
        }
        #expect(try read((0, 6, [2, 0])) == .init(version: .places))
        #expect(try read((0, 7, [5, 0, 0, 1])) == .init(version: .places, applicationVersion: 0x0100_0005))
        let error = #expect(throws: RaftError.self) { try read((0, 6, [9, 0])) }
        #expect(error?.message.contains("cluster version 9 refused: this release supports 1 to 8") == true)
    }

    @Test("A witness never leads, and its vote alone is no set of voters")
    func witnesses() throws {
        let configuration = try Self.configuration()
        #expect(configuration.isWitness(3) && !configuration.isWitness(1) && !configuration.isWitness(9))
        #expect(configuration.preference(of: 3) == .never)
        #expect(configuration.description.contains("; witnesses 3"))
        #expect(throws: RaftError.self) {
            try ClusterConfiguration(voters: [Member(id: 1, address: "a:1", isWitness: true)])
        }
    }

    @Test("Ordinary members in the preferred zone are preferred; a member's own preference counts more")
    func preferredZone() throws {
        var members = Self.members
        members[3].zone = "zürich"
        let configuration = try Self.configuration(members, .init(preferredZone: "zürich"))
        #expect([1, 2, 3, 4].map { configuration.preference(of: $0) } == [.ordinary, .preferred, .never, .preferred])
        members[3].preference = .never
        #expect(try Self.configuration(members, .init(preferredZone: "zürich")).preference(of: 4) == .never)
    }

    @Test("Entries cannot be durable in more zones than have members with data that stay")
    func durableZones() throws {
        func refusal(_ members: [Member], leaving: [NodeID] = [], _ count: Int) -> String? {
            do {
                let next = leaving.isEmpty ? [] : [members.map(\.id).filter { !leaving.contains($0) }]
                _ = try ClusterConfiguration(
                    voterSets: [members.map(\.id)] + next, members: members, leaving: leaving,
                    policy: .init(durableZones: count))
                return nil
            } catch { return error.message }
        }
        let three = ["a", "b", "c"].enumerated().map { offset, zone in
            Member(id: NodeID(UInt64(offset + 1)), address: "n:\(offset)", zone: zone)
        }
        #expect(refusal(three, 3) == nil && refusal(three, 0) != nil)
        #expect(
            refusal(three, 4)
                == "change refused: each write needs copies in 4 zones, and the members with data would be in 3 zones; ask for 1 to 3 copies (`raft member copies`), or name the zones of more members (`raft member zone`)"
        )
        #expect(refusal([three[0]], 2)?.contains("would be in 1 zone; ask for 1 copy (") == true)
        var other = three
        other[2].isWitness = true
        #expect(refusal(other, 2) == nil && refusal(other, 3) != nil, "a witness keeps no copy")
        other[2] = Member(id: 3, address: "n:3")
        #expect(refusal(other, 3) == nil, "members without a zone count as one")
        other[1].zone = nil
        #expect(refusal(other, 3) != nil)
        #expect(refusal(three, leaving: [3], 2) == nil)
        #expect(refusal(three, leaving: [3], 3) != nil, "otherwise the change could never be completed")
    }
}
