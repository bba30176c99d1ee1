import Foundation

/// A type of which a test can make random values.
protocol RandomCodable: Codable, Equatable {
    init(_ random: inout RandomValues)
}

/// Conformances as people write them for Foundation's coders. Most are generic, so that they can be nested at random.
enum CodingPatterns {
    enum Key: CodingKey { case inner, first, second }

    static func randomType(_ random: inout RandomValues, depth: Int) -> any RandomCodable.Type {
        func around<Inner: RandomCodable>(_: Inner.Type) -> [any RandomCodable.Type] {
            [
                Synthesized<Inner>.self, NestedTwice<Inner>.self, Extended<Inner>.self, Either<Inner>.self,
                Peeking<Inner>.self, Inheriting<Inner>.self, Computing<Inner>.self,
            ]
        }
        let leaves: [any RandomCodable.Type] = [Numbers.self, Library.self, Tags.self, Appending.self]
        guard depth > 0 else { return random.pick(leaves) }
        let inner = randomType(&random, depth: depth - 1)
        return random.pick(around(inner))
    }

    struct Numbers: RandomCodable {
        var signed: [Int128]
        var unsigned: UInt128?

        init(_ random: inout RandomValues) {
            signed = [Int128.min >> random.below(128), Int128.max >> random.below(128), -1 << 64, -1 << 64 - 1]
            unsigned = random.pick([nil, .max, 1 << 64, 1 << 64 - 1])
        }
    }

    struct Library: RandomCodable {
        var amount: Decimal
        var link: URL?
        var date: Date
        var duration: Duration
        var data: Data

        init(_ random: inout RandomValues) {
            amount = Decimal(random.below(2000) - 1000) / random.pick([1, 3, 8, 100])
            link = URL(string: "https://example.org/a%20b?n=\(random.below(9))")
            // Readable JSON has no dates after the year 9999.
            date = Date(timeIntervalSince1970: Double(random.below(1 << 37)) / random.pick([-100, 1, 7, 1000]))
            duration = .seconds(random.below(400_000) - 100_000) / random.pick([1, 7, 1000])
            data = Data([UInt8(random.below(256))])
        }
    }

    /// Writes a set in the order of its hash table.
    struct Tags: RandomCodable {
        var all: Set<Int>

        init(_ random: inout RandomValues) { all = Set(0..<random.below(9)) }
        init(from decoder: any Decoder) throws { all = try Set(from: decoder) }
        func encode(to encoder: any Encoder) throws { try all.encode(to: encoder) }
    }

    /// Adds to lists that it has written as values.
    struct Appending: RandomCodable {
        var first: [Int]
        var second: [UInt8]

        init(_ random: inout RandomValues) {
            first = (0..<random.below(5)).map { 200 * $0 }
            second = Array(0..<UInt8(random.below(30)))
        }
        func encode(to encoder: any Encoder) throws {
            var fields = encoder.container(keyedBy: Key.self)
            try fields.encode(Array(first.prefix(2)), forKey: .first)
            try fields.encode(Array(second.prefix(2)), forKey: .second)
            for number in first.dropFirst(2) {
                var list = fields.nestedUnkeyedContainer(forKey: .first)
                try list.encode(number)
            }
            var list = fields.nestedUnkeyedContainer(forKey: .second)
            try list.encode(contentsOf: second.dropFirst(2))
        }
    }

    struct Synthesized<Inner: RandomCodable>: RandomCodable {
        var first: [Inner?]
        var second: [Int: Inner]?

        init(_ random: inout RandomValues) {
            first = [nil, Inner(&random)]
            second = random.below(2) == 0 ? nil : [7: Inner(&random)]
        }
    }

    /// Asks twice for the container of one key, and then uses both.
    struct NestedTwice<Inner: RandomCodable>: RandomCodable {
        var first: Inner?
        var second: Int?

        init(_ random: inout RandomValues) {
            first = Inner(&random)
            second = random.below(9)
        }
        init(from decoder: any Decoder) throws {
            let fields = try decoder.container(keyedBy: Key.self).nestedContainer(keyedBy: Key.self, forKey: .inner)
            first = try fields.decodeIfPresent(Inner.self, forKey: .first)
            second = try fields.decodeIfPresent(Int.self, forKey: .second)
        }
        func encode(to encoder: any Encoder) throws {
            var fields = encoder.container(keyedBy: Key.self)
            var earlier = fields.nestedContainer(keyedBy: Key.self, forKey: .inner)
            var later = fields.nestedContainer(keyedBy: Key.self, forKey: .inner)
            try later.encode(second, forKey: .second)
            try earlier.encode(first, forKey: .first)
        }
    }

    /// Adds a field to a single value.
    struct Extended<Inner: RandomCodable>: RandomCodable {
        var first: Inner?
        var second = 2

        init(_ random: inout RandomValues) { first = Inner(&random) }
        func encode(to encoder: any Encoder) throws {
            var single = encoder.singleValueContainer()
            try single.encode(["first": first])
            var fields = encoder.container(keyedBy: Key.self)
            try fields.encode(second, forKey: .second)
        }
    }

    /// Tries one type, and then the other.
    enum Either<Inner: RandomCodable>: RandomCodable {
        struct Card: Codable, Equatable {
            var number = 1
            var note: String?
        }
        struct Bank: Codable, Equatable { var account: Inner }
        case card(Card)
        case bank(Bank)

        init(_ random: inout RandomValues) {
            self = random.below(4) == 0 ? .card(Card()) : .bank(Bank(account: Inner(&random)))
        }
        init(from decoder: any Decoder) throws {
            let fields = try decoder.container(keyedBy: Key.self)
            do { self = .card(try fields.decode(Card.self, forKey: .inner)) } catch {
                self = .bank(try fields.decode(Bank.self, forKey: .inner))
            }
        }
        func encode(to encoder: any Encoder) throws {
            var fields = encoder.container(keyedBy: Key.self)
            switch self {
            case .card(let card): try fields.encode(card, forKey: .inner)
            case .bank(let bank): try fields.encode(bank, forKey: .inner)
            }
        }
    }

    /// Looks at one field of a value before it decodes all of it.
    struct Peeking<Inner: RandomCodable>: RandomCodable {
        private enum Tag: CodingKey { case second }
        var inner: Synthesized<Inner>

        init(_ random: inout RandomValues) { inner = Synthesized(&random) }
        init(from decoder: any Decoder) throws {
            let fields = try decoder.container(keyedBy: Key.self)
            _ = try fields.nestedContainer(keyedBy: Tag.self, forKey: .inner).contains(.second)
            inner = try fields.decode(Synthesized.self, forKey: .inner)
        }
    }

    struct Inheriting<Inner: RandomCodable>: RandomCodable {
        var base: Inner

        init(_ random: inout RandomValues) { base = Inner(&random) }
        init(from decoder: any Decoder) throws {
            base = try Inner(from: decoder.container(keyedBy: Key.self).superDecoder())
        }
        func encode(to encoder: any Encoder) throws {
            var fields = encoder.container(keyedBy: Key.self)
            try base.encode(to: fields.superEncoder())
        }
    }

    /// Writes a field that it never reads.
    struct Computing<Inner: RandomCodable>: RandomCodable {
        var inner: Inner

        init(_ random: inout RandomValues) { inner = Inner(&random) }
        func encode(to encoder: any Encoder) throws {
            var fields = encoder.container(keyedBy: Key.self)
            try fields.encode(inner, forKey: .inner)
            try fields.encode("computed", forKey: .second)
        }
    }
}
