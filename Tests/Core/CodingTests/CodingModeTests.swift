import Foundation
import TestSupport
import Testing

@testable import Raft

/// A value without a tag, which tries its types in turn.
private enum Cell: Codable, Equatable {
    case number(Int)
    case file(Data)
    case list([Cell])

    init(from decoder: any Decoder) throws {
        let value = try decoder.singleValueContainer()
        if let number = try? value.decode(Int.self) {
            self = .number(number)
        } else if let data = try? value.decode(Data.self) {
            self = .file(data)
        } else {
            self = .list(try value.decode([Cell].self))
        }
    }

    func encode(to encoder: any Encoder) throws {
        var value = encoder.singleValueContainer()
        switch self {
        case .number(let number): try value.encode(number)
        case .file(let data): try value.encode(data)
        case .list(let cells): try value.encode(cells)
        }
    }
}

/// Takes null for no limit, by the error that `Decodable` documents for it.
private struct Limit: Codable {
    var count: Int?

    init() {}
    init(from decoder: any Decoder) throws {
        do { count = try decoder.singleValueContainer().decode(Int.self) } catch DecodingError.valueNotFound {}
    }
    func encode(to encoder: any Encoder) throws { try count.encode(to: encoder) }
}

private struct Sheet: StateMachine, Codable {
    struct Put: ReplicatedCommand, Codable {
        var cell = Cell.list([.number(1), .number(2)])
        var limits: [Limit] = []
        var price: Decimal = 0
    }
    var cells: [Cell] = []

    mutating func apply(_ put: Put, at id: LogID) -> Bool {
        cells.append(put.cell)
        return put.cell == Put().cell
    }
}

@Suite("Exact coding, and the entries from before it")
struct CodingModeTests {
    private func convert<Value: Decodable>(_ value: some Encodable, to _: Value.Type) throws -> Value {
        try CodedValue.command(Value.self, from: CodedValue.message(value)[...])
    }

    @Test("Data and a list of numbers are never exchanged")
    func data() throws {
        for cell in [Cell.list([]), .list([.number(1)]), .file(Data()), .file(Data([1]))] {
            #expect(try convert(cell, to: Cell.self) == cell)
            #expect(try CodedValue.state(Cell.self, from: CodedValue.state(cell)) == cell)
        }
        #expect(throws: RaftError.self) { try convert([1, 2], to: Data.self) }
        #expect(throws: RaftError.self) { try convert(Data(), to: [Int].self) }
        #expect(try CodingMode.earlier.run { try convert(Data([1]), to: [Int].self) } == [1])
    }

    @Test("A type that writes an array of bytes may read it element by element")
    func ownBytes() throws {
        struct Days: Codable, Equatable {
            enum CodingKeys: CodingKey { case days }
            var days: Set<UInt8> = [1, 2]
            func encode(to encoder: any Encoder) throws {
                var fields = encoder.container(keyedBy: CodingKeys.self)
                try fields.encode(days.sorted(), forKey: .days)
            }
        }
        #expect(try convert(Days(), to: Days.self) == Days())
    }

    @Test("A NaN is also refused in a wrapper that passes its encoder on")
    func wrappedDecimal() throws {
        struct Money: Codable {
            var amount = Decimal.nan
            func encode(to encoder: any Encoder) throws { try amount.encode(to: encoder) }
        }
        #expect(throws: EncodingError.self) { try encoded([Money()], as: .command) }
        #expect(try !encoded([Money(amount: 1)], as: .command).isEmpty)
    }

    @Test("Null and missing keys throw what JSONDecoder throws")
    func errors() throws {
        struct Asker: Decodable {
            enum Key: CodingKey { case null, missing }
            var outcomes: [String] = []

            init(from decoder: any Decoder) throws {
                let fields = try decoder.container(keyedBy: Key.self)
                let requests: [(Key) throws -> Any] = [
                    { try fields.decode(Int.self, forKey: $0) }, { try fields.decode(String.self, forKey: $0) },
                    { try fields.decode(Bool.self, forKey: $0) }, { try fields.decode(Double.self, forKey: $0) },
                    { try fields.decode([Int].self, forKey: $0) }, { try fields.decode(Data.self, forKey: $0) },
                    { try fields.decode([String: Int].self, forKey: $0) }, { try fields.decodeNil(forKey: $0) },
                    { try fields.nestedContainer(keyedBy: Key.self, forKey: $0) },
                    { try fields.nestedUnkeyedContainer(forKey: $0) },
                    { try fields.superDecoder(forKey: $0).singleValueContainer().decodeNil() },
                    { _ in try fields.superDecoder().singleValueContainer().decodeNil() },
                ]
                for request in requests {
                    for key in [Key.null, .missing] {
                        do { outcomes.append("\(try request(key))") } catch {
                            outcomes.append(Mirror(reflecting: error).children.first?.label ?? "")
                        }
                    }
                }
            }
        }
        let json = #"{"null":null}"#
        let expected = try JSONDecoder().decode(Asker.self, from: Data(json.utf8)).outcomes
        for asker in [
            try convert(["null": Int?.none], to: Asker.self), try CodedValue.value(Asker.self, fromJSON: json),
        ] {
            #expect(asker.outcomes == expected)
        }
    }

    @Test("A Decimal that is NaN is refused in a command, and kept in a state")
    func decimal() throws {
        func roundTrip(_ price: Decimal) throws {
            var bytes: [UInt8] = []
            Sheet.Put(price: price).encode(into: &bytes)
            _ = try Sheet.Put(decoding: bytes[...])
        }
        let error = #expect(throws: UnencodableValue.self) { try roundTrip(Decimal(90) / 0) }
        #expect(error?.reason.hasPrefix("price: it is not a number") == true)
        for price in [0, -1.5, .greatestFiniteMagnitude, .leastNonzeroMagnitude] as [Decimal] { try roundTrip(price) }
        try CodingMode.earlier.run { try roundTrip(.nan) }
        #expect(try CodedValue.state(Decimal.self, from: CodedValue.state(Decimal.nan)).isNaN)
    }

    /// One node that can be started again with another newest version.
    private final class Lab {
        let loop = ManualLoop()
        let store = MemoryLogStore()
        let snapshots = MemorySnapshotStore()

        func settle<Value: Sendable>(_ call: (@escaping @Sendable (Result<Value, RaftError>) -> Void) -> Void) throws
            -> Value
        {
            let result = Locked<Result<Value, RaftError>?>(nil)
            call { outcome in result.withLock { $0 = outcome } }
            loop.advance(.seconds(20))
            return try #require(result.withLock { $0 }).get()
        }

        func run(upTo version: ClusterVersion, _ body: (RaftNode<Sheet>) throws -> Void) throws {
            let loops = NodeLoops(loop: loop, disk: loop, apply: loop, reads: loop)
            var configuration = Configuration(id: 1)
            configuration.environment.supportedVersion = version
            let node = try RaftNode(
                configuration: configuration, machine: Sheet(), store: store,
                transport: LocalNetwork().transport(for: 1, on: loop), loops: loops,
                bootstrap: ClusterConfiguration(voters: [.init(id: 1, address: "local:1")]), snapshots: snapshots,
                peers: MemoryPeerMemory())
            try settle { node.start(completion: $0) }
            try body(node)
            try settle { node.stop(completion: $0) }
        }
    }

    @Test("Entries and snapshots keep the rules of their cluster version", arguments: [false, true])
    func versions(hasSnapshot: Bool) throws {
        let lab = Lab()
        let limited = Sheet.Put(limits: [Limit()])
        try lab.run(upTo: .lowest) { node in
            #expect(try !lab.settle { node.propose(Sheet.Put(), completion: $0) })
            // A member of 0.8.0 could not apply it.
            #expect(throws: RaftError.self) { try lab.settle { node.propose(limited, completion: $0) } }
            if hasSnapshot { _ = try lab.settle { node.triggerSnapshot(completion: $0) } }
        }
        try lab.run(upTo: .newest) { node in
            let isKept = try lab.settle { node.propose(limited, completion: $0) }
            #expect(isKept)
        }
        try lab.run(upTo: .newest) { node in
            let cells: [Cell] = try lab.settle {
                node.query(.linearizable, timeout: .seconds(10), { $0.cells }, completion: $0)
            }
            #expect(cells == [.file(Data([1, 2])), Sheet.Put().cell])
        }
    }
}
