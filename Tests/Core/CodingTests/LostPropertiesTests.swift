import Foundation
import Testing

@testable import Raft

private protocol Quiet: StateMachine, Codable, Sendable where Command == Holder<Int>.Command {}

extension Quiet {
    func apply(_ command: Command, at id: LogID) {}
}

@Suite("Properties that could be coded, but are not")
struct LostPropertiesTests {
    private struct Vouchers: Quiet {
        enum CodingKeys: String, CodingKey { case paid = "total" }
        var paid = 0
        var redeemed: Set<String> = []
    }
    private struct Line: Codable {
        enum CodingKeys: CodingKey { case price, link, id }
        var price: Decimal
        var link: URL
        var id: UUID
        var note: String?
    }

    private func outline<Machine: StateMachine>(_: Machine.Type, after earlier: [UInt8]? = nil) -> ReleaseOutline {
        ReleaseOutline(
            machine: Machine.self, initial: nil, version: 0, build: "", start: .init(code: 1, earlier: earlier))
    }

    private func lost(in machine: (some StateMachine).Type) -> [String] {
        outline(machine).flaws(after: nil, hasData: false).map { String($0.text.prefix { $0 != " " }) }
    }

    @Test("One that the keys leave out refuses the start, with the remedy")
    func missingKey() {
        let first = outline(Vouchers.self)
        let flaws = first.flaws(after: nil, hasData: false)
        #expect(flaws.count == 1 && flaws.allSatisfy(\.isDecisive))
        #expect(flaws.allSatisfy { $0.text.hasPrefix("Vouchers.redeemed is not coded") && $0.text.contains("@Local") })
        #expect(outline(Vouchers.self, after: first.encoded).isSame(as: first.encoded))
        #expect(first.flaws(after: first.encoded, hasData: true) == flaws)
    }

    @Test("It is found at any depth, and in commands")
    func depth() {
        enum Order: Codable {
            case none
            case open(lines: [Line], number: Int)
        }
        struct Till: InMemoryStateMachine {
            struct Command: ReplicatedCommand, Codable { var line: Line }
            func apply(_ command: Command, at id: LogID) {}
        }
        #expect(lost(in: Holder<[String: Order?]>.self) == ["Line.note"])
        #expect(lost(in: Till.self) == ["Line.note"])
    }

    @Test("So is one that an initializer forgets, one with a random default, and one of a subclass")
    func otherSlips() {
        struct Forgetful: Codable {
            var total = 0
            var fee = 0
            init(from decoder: any Decoder) throws {
                total = try decoder.container(keyedBy: CodingKeys.self).decodeIfPresent(Int.self, forKey: .total) ?? 0
            }
        }
        struct Random: Codable {
            enum CodingKeys: CodingKey { case total }
            var total = 0
            var id = UUID()
        }
        // @unchecked: nothing changes them.
        class Base: Codable, @unchecked Sendable { var name = "" }
        final class Derived: Base, @unchecked Sendable { var paper = "red" }
        #expect(lost(in: Holder<Forgetful>.self) == ["Forgetful.fee"])
        #expect(lost(in: Holder<Random>.self) == ["Random.id"])
        #expect(lost(in: Holder<Derived>.self) == ["Derived.paper"])
    }

    @Test("So is one that either method of a type with its own coding forgets")
    func ownCoding() {
        enum Keys: CodingKey { case name, coupon }
        struct Unwritten: Codable {
            var name = ""
            var coupon: String?
            init(from decoder: any Decoder) throws {
                name = try decoder.container(keyedBy: Keys.self).decode(String.self, forKey: .name)
                coupon = try decoder.container(keyedBy: Keys.self).decodeIfPresent(String.self, forKey: .coupon)
            }
            func encode(to encoder: any Encoder) throws {
                var fields = encoder.container(keyedBy: Keys.self)
                try fields.encode(name, forKey: .name)
            }
        }
        struct Unread: Codable {
            var name = ""
            var coupon: String?
            init(from decoder: any Decoder) throws {
                name = try decoder.container(keyedBy: CodingKeys.self).decode(String.self, forKey: .name)
            }
        }
        struct Drawn: Codable {
            let id: UUID
            var total = 0
            init(from decoder: any Decoder) throws {
                id = UUID()
                total = try decoder.container(keyedBy: CodingKeys.self).decode(Int.self, forKey: .total)
            }
        }
        struct Owner: Codable { let drawn: Drawn }
        #expect(lost(in: Holder<Drawn>.self) == ["Drawn.id"])
        #expect(lost(in: Holder<Owner>.self) == ["Drawn.id"])
        #expect(lost(in: Holder<Unwritten>.self) == ["Unwritten.coupon"])
        #expect(lost(in: Holder<Unread>.self) == ["Unread.coupon"])
    }

    @Test("So is plain data without a conformance, unless it is rebuilt, marked or put back")
    func plainData() {
        struct Point { var x = 0, y = 0 }
        struct Pricing {}
        enum Phase: Int { case draft, paid }
        struct Courier: Codable {
            enum CodingKeys: CodingKey { case name }
            var name = ""
            var position = Point()
            var route: [(x: Int, y: Int)] = []
            var pricing = Pricing()
            @Local var cached = Point()
        }
        struct Flat: Codable {
            enum CodingKeys: CodingKey { case x, state }
            var position = Point()
            var phase = Phase.draft
            init(from decoder: any Decoder) throws {
                let fields = try decoder.container(keyedBy: CodingKeys.self)
                position.x = try fields.decode(Int.self, forKey: .x)
                phase = try fields.decode(String.self, forKey: .state) == "settled" ? .paid : .draft
            }
            func encode(to encoder: any Encoder) throws {
                var fields = encoder.container(keyedBy: CodingKeys.self)
                try fields.encode(position.x, forKey: .x)
                try fields.encode(phase == .paid ? "settled" : "", forKey: .state)
            }
        }
        struct Kept: Quiet {
            enum CodingKeys: CodingKey { case total }
            var total = 0
            var origin = Point()
            func localProperties() -> LocalProperties<Self> { LocalProperties { [origin] in $0.origin = origin } }
        }
        #expect(lost(in: Holder<Courier>.self) == ["Courier.position", "Courier.route"])
        #expect(lost(in: Holder<Flat>.self) == [])
        #expect(lost(in: Kept.self) == [])
    }

    @Test("Renamed keys, constants, rebuilt values and marked properties are accepted")
    func correctPrograms() {
        struct Shop: Quiet {
            enum Status: String, Codable { case draft, open, paid }
            struct Order: Codable { var status: Status, amount: Int, kind: String, dates: Range<Date> }
            enum CodingKeys: String, CodingKey {
                case orders = "o"
                case version
            }
            var orders: [String: Order] = [:]
            var open: Set<String> = []
            var isOverdrawn = false
            var hasLargeOrder = false
            var giftCount = 0
            var version = 2
            let template: Line? = nil
            @Local var cache: [Line] = []
            lazy var count = orders.count

            init(from decoder: any Decoder) throws {
                let fields = try decoder.container(keyedBy: CodingKeys.self)
                _ = try fields.decode(Int.self, forKey: .version)
                orders = try fields.decode([String: Order].self, forKey: .orders)
                open = Set(orders.filter { $0.value.status == .open }.keys)
                isOverdrawn = orders.values.contains { $0.amount < 0 }
                hasLargeOrder = orders.values.contains { $0.amount > 5_000_000 }
                giftCount = orders.values.count { $0.kind == "gift" }
            }
        }
        struct Kept: Quiet {
            enum CodingKeys: CodingKey { case total }
            var total = 0
            var factor = 1
            var forgotten = 0
            func localProperties() -> LocalProperties<Self> { LocalProperties { [factor] in $0.factor = factor } }
        }
        struct Foreign: Codable { var parts: DateComponents, zone: TimeZone }
        #expect(lost(in: Shop.self) == [])
        #expect(lost(in: Kept.self) == ["Kept.forgotten"])
        #expect(lost(in: Holder<Foreign>.self) == [])
        let ofOtherModule = DecoderProbe.examine { LostProperties(programTypes: [LogID.self], $0).flaws(of: Line.self) }
        #expect(ofOtherModule.isEmpty)
    }

    @Test(
        "A type that refuses the samples or traps on them is judged by its keys, and one with its own snapshots is not")
    func doubts() {
        struct Code: Codable, Hashable {
            let text: String
            init(from decoder: any Decoder) throws {
                text = try String(from: decoder)
                guard text.hasPrefix("DE") else { throw RaftError(.corrupt, "no code") }
            }
        }
        struct Indexed: Codable {
            enum CodingKeys: CodingKey { case codes }
            var codes: [Code]
            var index: Set<Code>
            init(from decoder: any Decoder) throws {
                codes = try decoder.container(keyedBy: CodingKeys.self).decode([Code].self, forKey: .codes)
                index = Set(codes)
            }
        }
        struct Account: Codable {
            struct Number: Codable {
                let text: String
                init(from decoder: any Decoder) throws {
                    text = try String(from: decoder)
                    guard text.count == 22 else { throw RaftError(.corrupt, "no account") }
                }
            }
            enum CodingKeys: CodingKey { case number }
            var number: Number
            var balance = 0
        }
        #expect(lost(in: Holder<Account>.self) == ["Account.balance"])
        struct Trapping: Codable {
            var line: Line
            init(from decoder: any Decoder) throws {
                line = try decoder.container(keyedBy: CodingKeys.self).decode(Line.self, forKey: .line)
                precondition(line.price == 19)
            }
        }
        struct Own: Quiet {
            enum CodingKeys: CodingKey {}
            var total: UInt8 = 0
            func snapshot() -> StateSnapshot { StateSnapshot { [total] in try $0([total]) } }
        }
        #expect(lost(in: Holder<Indexed>.self) == [])
        #expect(lost(in: Holder<Trapping>.self) == ["Line.note"])
        #expect(lost(in: Own.self) == [])
    }

    @Test("A marked index that decoding has rebuilt is not replaced by that of the start")
    func rebuiltIndex() throws {
        struct Indexed: Quiet {
            struct Index: Codable { var buckets = [[String]](repeating: [], count: 2) }
            enum CodingKeys: CodingKey { case keys }
            var keys: [String] = []
            @Local var index = Index()
            init(keys: [String]) { self.keys = keys }
            init(from decoder: any Decoder) throws {
                keys = try decoder.container(keyedBy: CodingKeys.self).decode([String].self, forKey: .keys)
                index.buckets[0] = keys
            }
        }
        var restored = try CodedValue.state(Indexed.self, from: CodedValue.state(Indexed(keys: ["a"])))
        Indexed(keys: []).localProperties().restore(&restored)
        #expect(restored.index.buckets == [["a"], []])
    }

    @Test("A machine's marked properties keep their values through a restore")
    func restore() {
        struct Marked: Quiet {
            enum CodingKeys: CodingKey { case total }
            var total = 0
            @Local var factor = 1
            @Local var id = UUID()
        }
        let initial = Marked(factor: 10)
        let local = initial.localProperties()
        var restored = Marked(total: 5)
        local.restore(&restored)
        #expect(restored.total == 5 && restored.factor == 10 && restored.id == initial.id && local.warnings.isEmpty)
    }
}
