import Foundation
import TestSupport

/// A value with the types that programs usually store.
struct Specimen: Codable {
    struct Pair: Codable, Hashable {
        var number: Int
        var tags: Set<String>
    }
    enum Choice: Codable, Hashable {
        case plain
        case pair(Int16, name: String?)
        indirect case nested([Choice])
    }
    enum Color: String, Codable, CodingKeyRepresentable, CaseIterable { case red, green }
    class Base: Codable { var id = 1 }
    final class Derived: Base {
        private enum CodingKeys: CodingKey { case name, `super` }
        var name = "ann"

        override init() { super.init() }
        required init(from decoder: any Decoder) throws {
            let container = try decoder.container(keyedBy: CodingKeys.self)
            name = try container.decode(String.self, forKey: .name)
            try super.init(from: container.superDecoder())
        }
        override func encode(to encoder: any Encoder) throws {
            var container = encoder.container(keyedBy: CodingKeys.self)
            try super.encode(to: container.superEncoder())
            try container.encode(name, forKey: .name)
        }
    }

    var int: Int?, int8: Int8?, int16: Int16?, int32: Int32?, int64: Int64?
    var uint: UInt?, uint8: UInt8?, uint16: UInt16?, uint32: UInt32?, uint64: UInt64?
    var double: Double, float: Float, flag: Bool, text: String
    var bytes: [UInt8]?, data: Data?, ints: [Int]?, counts: [UInt64]?, texts: [String]?, gaps: [Double?]?
    var set: Set<Int>?, pairs: Set<Pair>?, choices: [Choice]?, duration: Duration?, derived: Derived?
    var byName: [String: Int?]?, byNumber: [Int: Data]?, byColor: [Color: Bool]?, byPair: [Pair: [Choice]]?
    var id: UUID?, dates: [Date]?, byID: [UUID: Set<String>]?
}

/// Makes values and bytes, mostly near the limits of the format.
struct RandomValues {
    private var generator: SeededGenerator

    init(seed: UInt64) { generator = SeededGenerator(seed: seed) }

    mutating func below(_ count: Int) -> Int { Int.random(in: 0..<count, using: &generator) }
    mutating func pick<Value>(_ values: [Value]) -> Value { values[below(values.count)] }

    mutating func number<Number: FixedWidthInteger>() -> Number {
        let limit: UInt64 = pick([0, 0, 24, 1 << 7, 1 << 8, 1 << 15, 1 << 16, 1 << 31, 1 << 32, 1 << 63])
        let bits = below(8) == 0 ? generator.next() : limit &+ UInt64(below(3)) &- 1
        return Number(truncatingIfNeeded: below(3) == 0 ? ~bits : bits)
    }

    mutating func double() -> Double {
        pick([0, -0.0, 1.5, 1e300, .infinity, .leastNonzeroMagnitude, Double(bitPattern: generator.next()), -.nan])
    }

    mutating func text() -> String {
        below(2) == 0
            ? pick(CoderComparison.names)
            : String(repeating: pick(["x", "ä", "😀"]), count: pick([1, 15, 16, 23, 256]))
    }

    mutating func several<Value>(_ make: (inout Self) -> Value) -> [Value] {
        (0..<pick([0, 1, 2, 2, 3, 3, 25])).map { _ in make(&self) }
    }

    mutating func maybe<Value>(_ make: (inout Self) -> Value) -> Value? { below(4) == 0 ? make(&self) : nil }

    mutating func dictionary<Key, Value>(_ make: (inout Self) -> (Key, Value)) -> [Key: Value]? {
        maybe { Dictionary($0.several(make)) { first, _ in first } }
    }

    private mutating func pair() -> Specimen.Pair { .init(number: number(), tags: [text(), text()]) }

    private mutating func choice() -> Specimen.Choice {
        below(5) == 0 ? .nested([choice(), choice()]) : pick([.plain, .pair(number(), name: maybe { $0.text() })])
    }

    mutating func specimen() -> Specimen {
        var value = Specimen(double: double(), float: Float(double()), flag: below(2) == 0, text: text())
        (value.int, value.int8, value.int16, value.int32) = (
            number() as Int, number() as Int8, number() as Int16, number() as Int32
        )
        (value.uint, value.uint8, value.uint16) = (number() as UInt, number() as UInt8, number() as UInt16)
        value.int64 = maybe { $0.number() }
        value.uint32 = maybe { $0.number() }
        value.uint64 = maybe { $0.number() }
        value.bytes = maybe { $0.several { $0.number() } }
        value.data = maybe { Data($0.several { $0.number() as UInt8 }) }
        value.ints = maybe { $0.several { $0.number() } }
        value.counts = maybe { $0.several { $0.number() } }
        value.texts = maybe { $0.several { $0.text() } }
        value.gaps = maybe { $0.several { $0.maybe { $0.double() } } }
        value.set = maybe { Set($0.several { $0.number() }) }
        value.pairs = maybe { Set($0.several { $0.pair() }) }
        value.choices = maybe { $0.several { $0.choice() } }
        value.duration = maybe { .nanoseconds($0.number() as Int64) }
        value.derived = maybe { _ in Specimen.Derived() }
        value.byName = dictionary { ($0.text() + "\($0.below(30))", $0.maybe { $0.number() }) }
        value.byNumber = dictionary { ($0.number(), Data([$0.number()])) }
        value.byColor = dictionary { ($0.pick(Specimen.Color.allCases), true) }
        value.byPair = dictionary { ($0.pair(), [$0.choice()]) }
        value.id = maybe { $0.uuid() }
        value.dates = maybe { $0.several { Date(timeIntervalSinceReferenceDate: $0.double()) } }
        value.byID = dictionary { ($0.uuid(), [$0.text(), $0.text()]) }
        return value
    }

    mutating func uuid() -> UUID {
        withUnsafeBytes(of: (generator.next(), generator.next())) { UUID(uuid: $0.load(as: uuid_t.self)) }
    }

    /// One value, also in forms that no encoder writes: long heads, keys in any order, and equal keys.
    mutating func bytes(depth: Int = 0) -> [UInt8] {
        switch depth == 0 ? 7 + below(7) : below(depth < 4 ? 13 : 8) {
        case 0, 1: return head(0x00, number())
        case 2: return head(0x20, number())
        case 3: return [pick([0xF4, 0xF5, 0xF6, 0xF6])]
        case 4: return [0xFA] + (0..<4).map { _ in number() }
        case 5: return [0xFB] + (0..<8).map { _ in number() }
        case 6: return bytes(of: text())
        case 7:
            let bytes: [UInt8] = several { $0.number() }
            return head(0x40, UInt64(bytes.count)) + bytes
        case 8:
            let elements = several { $0.head(0x00, UInt64($0.below(270))) }
            return head(0x80, UInt64(elements.count)) + elements.joined()
        case 9, 10:
            let count = below(4)
            return head(0x80, UInt64(count)) + (0..<count).flatMap { _ in bytes(depth: depth + 1) }
        default:
            var keys = (0..<below(4)).map { _ in pick(CoderComparison.names) }
            let isLarge = below(6) == 0
            if isLarge { keys += (1...17).map { "\($0)" } }
            if below(2) == 0 { keys.sort() }
            return head(0xA0, UInt64(keys.count))
                + keys.flatMap { bytes(of: $0) + bytes(depth: depth + (isLarge ? 3 : 1)) }
        }
    }

    private mutating func bytes(of text: String) -> [UInt8] { head(0x60, UInt64(text.utf8.count)) + text.utf8 }

    private mutating func head(_ major: UInt8, _ value: UInt64) -> [UInt8] {
        if value < 24, below(8) > 0 { return [major | UInt8(value)] }
        let power = pick((0...3).filter { $0 == 3 || value >> (8 << $0) == 0 })
        return [major | UInt8(24 + power)]
            + (0..<1 << power).reversed().map { UInt8(truncatingIfNeeded: value >> (8 * $0)) }
    }

    mutating func mutate(_ bytes: inout [UInt8]) {
        for _ in 0...below(2) where !bytes.isEmpty {
            let place = below(bytes.count)
            switch below(8) {
            case 0: bytes.remove(at: place)
            case 1: bytes.insert(UInt8(below(256)), at: place)
            case 2: bytes.removeSubrange(place...)
            case 3: bytes.replaceSubrange(place...place, with: self.bytes(depth: 3))
            case 4: bytes[place] = UInt8(below(256))
            default: bytes[place] ^= 1 << below(8)
            }
        }
    }
}
