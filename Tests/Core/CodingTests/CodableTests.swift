import TestSupport
import Testing

@testable public import Raft

@Suite("Codable commands, outputs and state machines")
struct CodableTests {
    struct Order: ReplicatedCommand, Codable, Hashable {
        enum Kind: Codable, Hashable {
            case buy(String, count: Int)
            case sell
        }
        var kind = Kind.buy("ann", count: -7)
        var price = 1.5
        var share: Float = 0.25
        var data: [UInt8] = [0, 255]
        var tags: Set<String> = ["x", "y", "z"]
        var limits: [Int: UInt64] = [1: .max, -2: 0]
        var pairs: [Pair: Bool] = [Pair(a: 1): true, Pair(a: 2): false]
        var none: Int8?
        var some: Int64? = .min
        var lists: [[String]] = [[], ["ä"]]
        var empty: [Int] = []
    }
    struct Pair: Codable, Hashable { var a: Int }
    struct Priced: ReplicatedCommand, Codable { var prices: [Double] }

    private func bytes(_ command: some ReplicatedCommand) -> [UInt8] {
        var bytes: [UInt8] = []
        command.encode(into: &bytes)
        return bytes
    }

    @Test("A command comes back as it was, also behind the bytes of something else")
    func roundTrip() throws {
        let order = Order()
        #expect(try Order(decoding: bytes(order)[...]) == order)
        var behind: [UInt8] = [1, 2, 3]
        order.encode(into: &behind)
        #expect(try Order(decoding: behind[3...]) == order)
    }

    @Test("Equal values have equal bytes, however their sets and dictionaries were filled")
    func order() {
        struct Bag: ReplicatedCommand, Codable {
            var set: Set<Int> = []
            var named: [String: Int] = [:]
            var pairs: [Pair: Int] = [:]
        }
        var (up, down) = (Bag(), Bag())
        down.set.reserveCapacity(1000)
        for number in 0..<100 {
            up.set.insert(number)
            up.named["\(number)"] = number
            up.pairs[Pair(a: number)] = number
            down.set.insert(99 - number)
            down.named["\(99 - number)"] = 99 - number
            down.pairs[Pair(a: 99 - number)] = 99 - number
        }
        #expect(bytes(up) == bytes(down))
    }

    @Test("The bytes are CBOR, and stay as they are: they are in somebody's log")
    func format() {
        struct Add: ReplicatedCommand, Codable {
            var name = "ann"
            var amount = 500
        }
        // {"amount": 500, "name": "ann"}
        #expect(
            bytes(Add()) == [0xA2, 0x66] + Array("amount".utf8) + [0x19, 1, 0xF4, 0x64] + Array("name".utf8)
                + [0x63] + Array("ann".utf8))
    }

    @Test("An older command can be read by a version with one more optional property")
    func evolution() throws {
        struct Old: ReplicatedCommand, Codable { var a = 1 }
        struct New: ReplicatedCommand, Codable {
            var a: Int
            var b: String?
        }
        let new = try New(decoding: bytes(Old())[...])
        #expect(new.a == 1 && new.b == nil)
    }

    @Test("A field or a case that an older version does not know is refused by name, wherever it is in the command")
    func unknownFields() throws {
        struct Line: Codable { var name = "ann" }
        struct NewLine: Codable {
            var name = "ann"
            var note: String?
        }
        enum Kind: Codable { case buy(count: Int) }
        enum NewKind: Codable {
            case buy(count: Int, limit: Int?)
            case sell
        }
        struct Old: ReplicatedCommand, Codable {
            var kind: Kind
            var lines: [Line]
            var named: [String: Line]
        }
        struct New: ReplicatedCommand, Codable {
            var kind = NewKind.buy(count: 1, limit: nil)
            var lines: [NewLine] = [.init()]
            var named: [String: NewLine] = ["a": .init()]
            var gift: Bool?
        }
        func refusal(_ change: (inout New) -> Void) -> String? {
            var new = New()
            change(&new)
            let result = Result { try Old(decoding: bytes(new)[...]) }
            return if case .failure(let error) = result { "\(error)" } else { nil }
        }
        #expect(refusal { _ in } == nil, "a new field that is not used is not written")
        #expect(refusal { $0.gift = true }?.contains("the field \"gift\"") == true)
        #expect(refusal { $0.lines[0].note = "x" }?.contains("lines.0: ") == true)
        #expect(refusal { $0.named["a"]?.note = "x" }?.contains("named.a: ") == true)
        #expect(refusal { $0.kind = .buy(count: 1, limit: 2) }?.contains("kind.buy: ") == true)
        #expect(refusal { $0.kind = .sell }?.contains("the field \"sell\"; run the version that wrote it") == true)
    }

    @Test("A type may read its value in several steps; one without properties knows no field")
    func steps() throws {
        struct Both: ReplicatedCommand, Codable {
            struct First: Codable { var a = 1 }
            struct Second: Codable { var b = 2 }
            var first = First()
            var second = Second()
            init() {}
            init(from decoder: any Decoder) throws {
                first = try First(from: decoder)
                second = try Second(from: decoder)
            }
            func encode(to encoder: any Encoder) throws {
                try first.encode(to: encoder)
                try second.encode(to: encoder)
            }
        }
        struct Nothing: ReplicatedCommand, Codable {}
        struct Third: ReplicatedCommand, Codable { var c = 3 }
        #expect(try Both(decoding: bytes(Both())[...]).second.b == 2)
        #expect(throws: RaftError.self) { try Both(decoding: bytes(Third())[...]) }
        _ = try Nothing(decoding: bytes(Nothing())[...])
        #expect(throws: RaftError.self) { try Nothing(decoding: bytes(Third())[...]) }
    }

    @Test("An output leaves out what only a newer version knows, because its command was applied")
    func unknownFieldsOfOutputs() throws {
        struct New: ReplicatedOutput, Codable { var a = 1, b = 2 }
        struct Old: ReplicatedOutput, Codable { var a: Int }
        var bytes: [UInt8] = []
        New().encode(into: &bytes)
        #expect(try Old(decoding: bytes[...]).a == 1)
    }

    @Test("Bytes that are no command are refused with the place in them")
    func malformed() throws {
        let whole = bytes(Order())
        for count in whole.indices {
            #expect(throws: RaftError.self) { try Order(decoding: whole[..<count]) }
        }
        #expect(throws: RaftError.self) { try Order(decoding: (whole + [0])[...]) }
        // A list that announces more than there is, and one that is too deep.
        #expect(throws: RaftError.self) { try Priced(decoding: [0x9B, 255, 255, 255, 255, 255, 255, 255, 255]) }
        #expect(throws: RaftError.self) { try Priced(decoding: [UInt8](repeating: 0x81, count: 100_000)[...]) }
        struct Other: ReplicatedCommand, Codable { var price = "much" }
        let error = #expect(throws: RaftError.self) { try Order(decoding: bytes(Other())[...]) }
        #expect(error?.code == .corrupt)
    }

    @Test("Nested lists cannot each reserve memory for the same bytes")
    func falseCounts() {
        // Each of 300 levels announces 256 values, which alone would fit.
        let lists = repeatElement([0x99, 1, 0] as [UInt8], count: 300).joined()
        #expect(throws: CBOR.Malformed.self) { _ = try CBORIndex(ArraySlice(lists), maximumDepth: CBOR.usualDepth) }
    }

    @Test("Numbers that are outputs keep the form that they have without this module")
    func numbers() throws {
        var bytes: [UInt8] = []
        7.encode(into: &bytes)
        #expect(bytes == [7, 0, 0, 0, 0, 0, 0, 0])
        #expect(try Small(decoding: [7, 0]) == 7)
    }

    // MARK: In a node

    struct Shop: StateMachine, Codable {
        private(set) var last: [Double] = []
        mutating func apply(_ command: Priced, at id: LogID) -> Int {
            last = command.prices
            return last.count
        }
    }

    private func withShop(_ body: @escaping @Sendable (RaftNode<Shop>) async throws -> Void) async throws {
        let (loops, snapshots) = (NodeLoops.threads(name: "codable"), MemorySnapshotStore())
        var configuration = Configuration(id: 1)
        configuration.electionTimeout = .milliseconds(150)...(.milliseconds(300))
        configuration.heartbeatInterval = .milliseconds(30)
        let node = try RaftNode(
            configuration: configuration, machine: Shop(), store: MemoryLogStore(),
            transport: LocalNetwork().transport(for: 1, on: loops.loop), loops: loops,
            bootstrap: ClusterConfiguration(voters: [.init(id: 1, address: "local:1")]), snapshots: snapshots,
            peers: MemoryPeerMemory())
        try await withRaftNode(node, body)
    }

    @Test("A command that cannot be encoded is refused, certainly had no effect, and is not in the log", .live)
    func unencodable() async throws {
        try await withShop { node in
            try await node.untilLeader()
            _ = try await node.propose(Priced(prices: [1, 2]))
            let end = node.status.last
            let error = await #expect(throws: RaftError.self) {
                try await node.propose(Priced(prices: [1, .nan]))
            }
            #expect(error?.code == .corrupt && error?.outcome == .nothingHappened)
            #expect(error?.message.contains("prices.1: it is not a number (NaN)") == true, "\(error?.message ?? "")")
            #expect(try await node.read { $0.last } == [1, 2])
            #expect(node.status.last == end)
        }
    }

    @Test("A Codable machine makes snapshots that hold its whole state", .live)
    func snapshots() async throws {
        #expect(Shop.makesSnapshots)
        try await withShop { node in
            try await node.untilLeader()
            _ = try await node.propose(Priced(prices: [1, 2, .infinity]))
            #expect(try await node.triggerSnapshot().byteCount > 0)
        }
        var shop = Shop()
        _ = shop.apply(Priced(prices: [3, .infinity]), at: .zero)
        #expect(try CodedValue.state(Shop.self, from: CodedValue.state(shop)).last == [3, .infinity])
    }
}

private typealias Small = UInt16
extension UInt16: ReplicatedOutput {}
