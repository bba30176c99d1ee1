import TestSupport
import Testing

@testable import Raft

private struct Account: Codable, Hashable {
    var id: Int
    var name: String
    var tags: [String]
    var limits: [String: Double]

    init(_ id: Int) {
        self.id = id
        name = String(repeating: id % 7 == 0 ? "é" : "n", count: id % 200)
        tags = id % 3 == 0 ? [] : ["retail"]
        limits = id % 2 == 0 ? [:] : ["day": 1, "month": Double(id)]
    }
}

private struct AccountID: Codable, Hashable { var number: Int }
private struct Bank<Accounts: Codable & Equatable>: Codable, Equatable { var accounts: Accounts }
private enum Phase: Codable, Equatable { case open([Int: Account]) }

private func accounts(_ count: Int) -> [Account] { (0..<count).map(Account.init) }

private func accounts<Key>(_ count: Int, by key: (Int) -> Key) -> [Key: Account] {
    Dictionary(uniqueKeysWithValues: (0..<count).map { (key($0), Account($0)) })
}

/// Calls `check` with each usual shape of a state.
private func forEachShape(count: Int, _ check: (any Codable & Equatable) throws -> Void) rethrows {
    try check(accounts(count))
    try check(Bank(accounts: Set(accounts(count))))
    try check(Bank(accounts: accounts(count) { "é\($0)" }))
    try check(Bank(accounts: accounts(count, by: AccountID.init)))
    try check(Phase.open(accounts(count) { $0 }))
    try check([
        "a": Bank(accounts: accounts(count / 2) { "\($0)" }), "b": Bank(accounts: accounts(count / 2) { "\($0)" }),
    ])
    try check([AccountID(number: 1): accounts(count / 2), AccountID(number: 2): accounts(count / 2)])
    try check(Array(repeating: accounts(100) { $0 }, count: count / 100))
}

@Suite("A large Codable state needs no memory for each of its fields", .heavy)
struct SnapshotMemoryTests {
    /// Notes the size of the draft when the value has been encoded.
    private final class Probe: Encodable {
        let value: any Encodable
        var memberCount = 0

        init(_ value: any Encodable) { self.value = value }

        func encode(to encoder: any Encoder) throws {
            var list = encoder.unkeyedContainer()
            try list.encode(value)
            memberCount = try #require(encoder as? CBOREncoder).whole.draft.mark.memberCount
        }
    }

    private func reference(_ value: some Encodable) throws -> [UInt8] {
        try ItemEncoder.item(of: value, refusesNaN: false, maximumDepth: 200).written
    }

    @Test("The encoder keeps few records, and the index few tokens")
    func fewRecords() throws {
        try forEachShape(count: 6000) { state in
            let probe = Probe(state)
            let index = try CBORIndex(try encoded(probe, as: .state)[...], maximumDepth: 200)
            #expect(probe.memberCount < 2000, "\(type(of: state))")
            let tokenCount = index.tokens.capacity
            #expect(tokenCount < 20_000, "\(type(of: state))")
        }
    }

    @Test("Each shape has the bytes of earlier releases, and is restored")
    func sameBytes() throws {
        func check<State: Codable & Equatable>(_ state: State) throws {
            let bytes = try verifiedBytes(of: state)
            let isSame = try bytes == reference(state) && CodedValue.state(State.self, from: bytes) == state
            #expect(isSame, "\(State.self)")
        }
        try forEachShape(count: 3000) { try check($0) }
        // Several runs of the sorter, and parts whose memory is released.
        try check(accounts(20_000) { $0 })
        try check(Set((0..<70_000).map { $0 * 7919 - 100_000 }))
        let texts = (0..<1500).map { ($0, String(repeating: "x", count: $0 % 500 == 0 ? 3 << 20 : $0)) }
        try check(Bank(accounts: [Dictionary(uniqueKeysWithValues: texts)]))
    }

    @Test("Verifying gets the original of a collection within a small dictionary")
    func nestedOriginals() throws {
        /// It refuses a copy of its accounts.
        struct Tenant: Codable {
            var accounts: [Account]

            init() {
                accounts = CodingTests.accounts(1100)
                accounts.reserveCapacity(50_000)
            }

            init(from decoder: any Decoder) throws {
                accounts = try decoder.container(keyedBy: CodingKeys.self).decode([Account].self, forKey: .accounts)
                if accounts.capacity < 50_000 { throw RaftError(.corrupt, "a copy") }
            }
        }
        _ = try verifiedBytes(of: ["a": Tenant(), "b": Tenant()])
        _ = try verifiedBytes(of: [AccountID(number: 1): Tenant(), AccountID(number: 2): Tenant()])
    }

    @Test("Verifying makes no copy of a large list of numbers or texts")
    func originalScalars() throws {
        /// It refuses a copy of its list.
        struct Journal<Line: Codable>: Codable {
            var lines: [Line]

            init(_ line: Line) {
                lines = Array(repeating: line, count: 5000)
                lines.reserveCapacity(50_000)
            }

            init(from decoder: any Decoder) throws {
                lines = try decoder.container(keyedBy: CodingKeys.self).decode([Line].self, forKey: .lines)
                if lines.capacity < 50_000 { throw RaftError(.corrupt, "a copy") }
            }
        }
        _ = try verifiedBytes(of: Journal(1000))
        _ = try verifiedBytes(of: ["a": Journal("text")])
    }

    @Test("The bytes of a snapshot are read into an array that never grows")
    func readOnce() throws {
        let bytes = (0..<100_000).map { UInt8(truncatingIfNeeded: $0 / 3) }
        let configuration = try ClusterConfiguration(voterSets: [[1]], members: [.init(id: 1, address: "a:1")])
        let manifest = SnapshotManifest(
            id: SnapshotID(builder: Incarnation(rawValue: 1), number: 1), last: .zero, configuration: configuration,
            configurationID: .zero, bootstrap: 1, byteCount: UInt64(bytes.count),
            checksum: SnapshotChecksum.of(bytes[...]), sessionBytes: 0)
        var contents = SnapshotContents(SnapshotInMemory(manifest: manifest, bytes: bytes), pieceBytes: 10_000)
        #expect(try contents.take(8, keeping: true) == Array(bytes[..<8]))
        let parts = try [contents.take(30_001), contents.all()]
        #expect(parts.joined().elementsEqual(bytes))
        #expect(parts.allSatisfy { $0.capacity < $0.count * 5 / 4 })
    }

    // MARK: Random values

    /// Puts a value behind so many members that it is compacted.
    private struct Late<Value: Encodable>: Encodable {
        let value: Value
        var isCompacted = true

        func encode(to encoder: any Encoder) throws {
            var fields = encoder.container(keyedBy: CoderComparison.AnyKey.self)
            // Only the last value of a key is written.
            for _ in 0...(isCompacted ? CBORDraft.firstCompactedMember : 0) {
                try fields.encodeNil(forKey: .init(stringValue: "padding"))
            }
            try fields.encode(value, forKey: .init(stringValue: "value"))
        }
    }

    @Test("Compacted values have the same bytes, or the same error")
    func compactedValues() throws {
        for seed: UInt64 in 0..<100 {
            var random = RandomValues(seed: seed)
            let value = random.specimen()
            let outcomes = CoderComparison.encode(
                refusesNaN: random.below(2) == 0, maximumDepth: random.pick([3, 4, 5, 200, 200])
            ) { Late(value: value) }
            try #require(outcomes.difference == nil, "seed \(seed)")
        }
    }

    @Test("A type that uses its encoders in any way sees no difference when its values are compacted")
    func oddEncoding() throws {
        let leaves: [any Encodable] = [
            0, "é", 0.5, Double.nan, [Int](), [1, 2], [[1], []], [UInt8]([1, 200]), [String: Int](), Account(1),
            accounts(3), ["K": 1, "é": 2, "a": 3], ["a": [Float.nan]], Set(accounts(3)), Phase.open([:]),
        ]
        for seed: UInt64 in 0..<600 {
            // The reference cannot add to a value that it has written.
            let lines = [true, false].map { isCompacted in
                CoderComparison.encode(
                    seed: seed, refusesNaN: seed % 2 == 0, maximumDepth: [3, 4, 5, 200, 200][Int(seed % 5)]
                ) { Late(value: RandomWriter(values: leaves), isCompacted: isCompacted) }.library
            }
            try #require(
                CoderComparison.Outcomes(library: lines[0], reference: lines[1]).difference == nil, "seed \(seed)")
        }
    }

    @Test("A type can add to the map of a value that was compacted")
    func reopenedMap() throws {
        struct Extended: Encodable {
            let lists: [String: [Int]]

            func encode(to encoder: any Encoder) throws {
                typealias Key = CoderComparison.AnyKey
                var fields = encoder.container(keyedBy: Key.self)
                try fields.encode(lists, forKey: Key(stringValue: "all"))
                var all = fields.nestedContainer(keyedBy: Key.self, forKey: Key(stringValue: "all"))
                try all.encode([-1], forKey: Key(stringValue: "é2"))
                var first = all.nestedUnkeyedContainer(forKey: Key(stringValue: "é1"))
                try first.encode(7)
            }
        }
        let lists = Dictionary(uniqueKeysWithValues: (0..<1100).map { ("é\($0)", [$0]) })
        let expected = ["all": lists.merging(["é1": [1, 7], "é2": [-1]]) { $1 }]
        let isSame = try encoded(Extended(lists: lists), as: .state) == reference(expected)
        #expect(isSame)
    }

    @Test("Too many levels are refused, also within a compacted value")
    func tooDeep() {
        struct Nested: Encodable {
            func encode(to encoder: any Encoder) {
                var list = encoder.unkeyedContainer()
                for _ in 0..<3 { list = list.nestedUnkeyedContainer() }
            }
        }
        let values = Dictionary(uniqueKeysWithValues: (0..<1100).map { ($0, Nested()) })
        let outcomes = (4...5).map { CoderComparison.encode(maximumDepth: $0) { values } }
        #expect(outcomes.compactMap(\.difference) == [])
        #expect(outcomes.map(\.isAccepted) == [false, true])
    }

    @Test("Tokens that are made again are those of the bytes, in any order of reading")
    func pagedTokens() throws {
        var random = RandomValues(seed: 1)
        let inner = try reference((0..<60).map { _ in random.specimen() })
        try #require(inner.count <= CBORIndex.maximumUnpagedBytes)
        let small = try CBORIndex(inner[...], maximumDepth: 200)
        let count = small.place(after: 0)
        // The same list several times, so that each copy meets the pages in another way.
        let copyCount = max(CBORIndex.maximumUnpagedBytes / inner.count, 40_000 / count) + 1
        var bytes: [UInt8] = []
        CBORCursor.Head.list.put(UInt64(copyCount), into: &bytes)
        let headCount = bytes.count
        for _ in 0..<copyCount { bytes += inner }
        let large = try CBORIndex(bytes[...], maximumDepth: 200)
        for _ in 0..<3000 {
            let (copy, place) = (random.below(copyCount), random.below(count))
            let (places, offset) = (1 + copy * count, headCount + copy * inner.count)
            let expected: CBORIndex.Token =
                switch small.tokens[place] {
                case .text(let range): .text(range.lowerBound + offset..<range.upperBound + offset)
                case .bytes(let range): .bytes(range.lowerBound + offset..<range.upperBound + offset)
                case .list(let count, let end): .list(count: count, end: end + places)
                case .map(let count, let end, let isOrdered):
                    .map(count: count, end: end + places, isOrdered: isOrdered)
                case let other: other
                }
            let found = large.tokens[places + place]
            try #require("\(found)" == "\(expected)")
        }
    }

    @Test("The bytes of a large collection, whole or damaged, give the same value or the same error")
    func damagedCollections() throws {
        func check<State: Codable>(_ state: State) throws {
            let whole = try reference(state)
            for seed: UInt64 in 0..<15 {
                var random = RandomValues(seed: seed)
                var bytes = whole
                // Digits and letters damage keys and fields, and mostly leave the bytes well formed.
                for _ in 0..<seed % 5 { bytes[random.below(bytes.count)] = random.pick(Array("01z+".utf8)) }
                let outcomes = CoderComparison.decode(State.self, from: bytes[...], isStrict: seed % 2 == 0)
                try #require(outcomes.difference == nil, "\(State.self), seed \(seed)")
            }
        }
        let ids = (0..<1100).map(AccountID.init)
        try check(ids)
        try check(Set(ids))
        try check(Dictionary(uniqueKeysWithValues: ids.map { ($0, $0.number) }))
        try check(Dictionary(uniqueKeysWithValues: ids.map { ($0.number, $0) }))
        try check(Dictionary(uniqueKeysWithValues: ids.map { ($0.number, 1) }))
        try check(Dictionary(uniqueKeysWithValues: ids.map { ("é\($0.number)", $0) }))
    }
}
