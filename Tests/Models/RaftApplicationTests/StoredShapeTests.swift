import Foundation
import TestSupport
import Testing

@testable import Raft
@testable import RaftApplication

/// Values of one type, which between them use all that it can store.
private protocol Samples {
    associatedtype Value: Codable & Hashable
    var values: [Value] { get }
}

extension Array: Samples where Element: Codable & Hashable {
    fileprivate var values: [Element] { self }
}

private struct Plain<Value: Codable & Hashable>: Codable, Hashable { var price: Value }

private struct Renamed<Value: Codable & Hashable>: Codable, Hashable {
    enum CodingKeys: String, CodingKey { case cents = "price" }
    var cents: Value
    var cache = 0
}

private struct Snake<Value: Codable & Hashable>: Codable, Hashable {
    enum CodingKeys: String, CodingKey { case price = "unit_price" }
    var price: Value
}

private struct Wrapped<Value: Codable & Hashable>: Codable, Hashable { @Passing var price: Value }

private struct WithNote: Codable, Hashable {
    var price = Int.min
    var note: String?
}

private struct WithRemark: Codable, Hashable {
    enum CodingKeys: String, CodingKey {
        case price
        case note = "remark"
    }
    var price = Int.min
    var note: String?
}

private struct WithGift: Codable, Hashable {
    enum CodingKeys: String, CodingKey {
        case price
        case isGift = "is_gift"
    }
    var price = Int.min
    var isGift = false
}

private struct WithWrappedNote: Codable, Hashable {
    var price = Int.min
    @Passing var text: String?
}

@propertyWrapper
private struct Passing<Value: Codable & Hashable>: Codable, Hashable {
    var wrappedValue: Value

    init(wrappedValue: Value) { self.wrappedValue = wrappedValue }
    init(from decoder: any Decoder) throws { wrappedValue = try Value(from: decoder) }
    func encode(to encoder: any Encoder) throws { try wrappedValue.encode(to: encoder) }
}

private struct Cents: RawRepresentable, Codable, Hashable { var rawValue: Int }
private enum Color: String, Codable { case red, green }
private enum MoreColors: String, Codable {
    case blue, green
    case crimson = "red"
}

private enum Step<Value: Codable & Hashable>: Codable, Hashable {
    case stop
    case pay(amount: Value)
}

private enum RenamedStep<Value: Codable & Hashable>: Codable, Hashable {
    enum CodingKeys: String, CodingKey {
        case stop, wait
        case charge = "pay"
    }
    enum ChargeCodingKeys: String, CodingKey { case cents = "amount" }
    case charge(cents: Value)
    case wait, stop
}

/// Traps on an error, and on most values.
private struct Touchy: Codable {
    var code: String

    // swift-format-ignore: NeverUseForceTry
    init(from decoder: any Decoder) {
        code = try! decoder.container(keyedBy: CodingKeys.self).decode(String.self, forKey: .code)
        precondition(code == "EUR")
    }
}

/// An enum that is stored as the position of its case.
private protocol Positioned: Codable, CaseIterable, Equatable where AllCases == [Self] {}

extension Positioned {
    init(from decoder: any Decoder) throws { self = Self.allCases[try Int(from: decoder)] }
    func encode(to encoder: any Encoder) throws { try (Self.allCases.firstIndex(of: self) ?? 0).encode(to: encoder) }
}

private struct Order<Phase: RawRepresentable<Int>>: Codable {
    enum CodingKeys: CodingKey { case phase }
    var phase: Phase?

    init(from decoder: any Decoder) throws {
        phase = Phase(rawValue: try decoder.container(keyedBy: CodingKeys.self).decode(Int.self, forKey: .phase))
    }

    func encode(to encoder: any Encoder) throws {
        var fields = encoder.container(keyedBy: CodingKeys.self)
        try fields.encode(phase?.rawValue, forKey: .phase)
    }
}

extension Samples {
    /// The values within other types. The types of one inner list are releases of each other.
    fileprivate var nested: [[any Samples]] {
        let properties: [any Samples] = [
            values.map { Plain(price: $0) }, values.map { Renamed(cents: $0) }, values.map { Snake(price: $0) },
            values.map { Wrapped(price: $0) },
        ]
        let steps: [Step<Value>] = values.map { .pay(amount: $0) } + [.stop]
        let renamedSteps: [RenamedStep<Value>] = values.map { .charge(cents: $0) } + [.wait, .stop]
        let lists: [[Value]] = [values]
        let gaps: [[Value?]] = [values, [nil]]
        return [
            properties, [steps, renamedSteps], [lists, gaps], [values.map { ["a": $0] }, values.map { [7: $0] }],
        ]
    }

    fileprivate var shape: StoredShape { ShapeBuilder.shape(of: Value.self) }

    /// Whether each value comes back from the other type; nil for one that the other type refuses.
    fileprivate func roundTrips<Other: Samples>(through _: Other) -> [Bool?] {
        values.map { value in
            guard let read = try? CodedValue.state(Other.Value.self, from: CodedValue.message(value)) else {
                return nil
            }
            // Its own type already reads `.some(nil)` as nil, as Foundation's coders do.
            let stored = try? CodedValue.state(Value.self, from: CodedValue.message(value))
            return stored != nil && (try? CodedValue.state(Value.self, from: CodedValue.message(read))) == stored
        }
    }
}

@Suite("The check of what a release stores")
struct StoredShapeTests {
    private let leaves: [any Samples] = [
        [Int.min, .max], [Int32.min, .max], [UInt32.max], [UInt64.max], [Int128.min, .max, 0],
        [Int.min, .max, nil] as [Int?],
        [Cents(rawValue: .min), Cents(rawValue: .max)], [true], ["any text"], [0.1], [Float(0.1)], [Decimal(1) / 8],
        [Date(timeIntervalSinceReferenceDate: 0.1)], [UUID()], [URL(filePath: "/a")], [Data([255, 255, 1])],
        [[255, 255, 1] as [UInt8]], [[Int.min, .min, 1]], [Set([Int.min, 1, 2])], [Color.red, .green],
        [MoreColors.blue, .green, .crimson], [Plain(price: Int.min)], [Plain(price: Int.min), nil] as [Plain<Int>?],
        [WithNote(), WithNote(note: "a")], [WithRemark(), WithRemark(note: "a")], [WithGift()], [WithWrappedNote()],
    ]

    private func obstacles(_ old: Any.Type, _ new: Any.Type, mayBeEarlier: Bool = false) -> [String] {
        ShapeComparison.obstacles(
            from: ShapeBuilder.shape(of: old), to: ShapeBuilder.shape(of: new), mayBeEarlier: mayBeEarlier)
    }

    /// Compares the verdict with real coding, and returns it.
    private func check(_ old: some Samples, _ new: some Samples) -> Bool {
        let fits =
            old.roundTrips(through: new).allSatisfy { $0 == true } && !new.roundTrips(through: old).contains(false)
        let obstacles = ShapeComparison.obstacles(from: old.shape, to: new.shape, mayBeEarlier: false)
        // These have the same bytes, but another meaning.
        let dates = obstacles.filter { $0.hasSuffix("Double to Date") || $0.hasSuffix("Date to Double") }
        #expect((obstacles == dates) == fits, "from \(type(of: old)) to \(type(of: new)): \(obstacles)")
        return fits
    }

    /// This forks hundreds of times. In the large process of all tests, each fork would stop every other test.
    @Test("For pairs of types, the verdict agrees with really decoding each other's bytes")
    func pairs() async {
        await #expect(processExitsWith: .success) { try StoredShapeTests().checkPairs() }
    }

    private func checkPairs() throws {
        var random = SeededGenerator(seed: 1)
        var acceptedCount = 0
        for first in leaves {
            for second in leaves {
                // Few pairs fit, so those get more of the random types around them.
                for _ in 0..<(check(first, second) ? 6 : 1) {
                    var old = first
                    var new = second
                    for _ in 0..<Int.random(in: 1...2, using: &random) {
                        let family = Int.random(in: old.nested.indices, using: &random)
                        old = try #require(old.nested[family].randomElement(using: &random))
                        new = try #require(new.nested[family].randomElement(using: &random))
                    }
                    if check(old, new) { acceptedCount += 1 }
                }
            }
        }
        #expect(acceptedCount > 100)
    }

    @Test("A case that takes the raw value of another is refused, although all bytes decode")
    func insertedCase() {
        enum Status: Int, Codable { case new, paid }
        enum Inserted: Int, Codable { case new, cancelled, paid }
        enum Appended: Int, Codable { case new, settled, cancelled }
        for mayBeEarlier in [false, true] {
            #expect(
                obstacles(Status.self, Inserted.self, mayBeEarlier: mayBeEarlier) == [
                    "paid has the raw value 2 instead of 1"
                ])
        }
        #expect(obstacles(Status.self, Appended.self) == [])
    }

    @Test("So is one behind a coding of the program's own")
    func insertedCaseWithOwnCoding() {
        enum Status: Positioned { case new, paid }
        enum Inserted: Positioned { case new, cancelled, paid }
        enum Appended: Positioned { case new, paid, cancelled }
        #expect(obstacles(Status.self, Inserted.self) == ["paid has the raw value 2 instead of 1"])
        #expect(obstacles(Status.self, Appended.self) == [])

        enum Phase: Int { case new, paid }
        enum InsertedPhase: Int { case new, cancelled, paid }
        #expect(
            obstacles(Order<Phase>.self, Order<InsertedPhase>.self) == ["phase.paid has the raw value 2 instead of 1"])
    }

    @Test("At the same version, an addition or a rename can be taken back, but no key can be replaced")
    func rollback() {
        #expect(obstacles(WithNote.self, Plain<Int>.self, mayBeEarlier: true) == [])
        #expect(obstacles(Renamed<MoreColors>.self, Plain<Color>.self, mayBeEarlier: true) == [])
        #expect(obstacles(RenamedStep<Int>.self, Step<Int>.self, mayBeEarlier: true) == [])
        #expect(obstacles(WithNote.self, WithRemark.self, mayBeEarlier: true) == ["note is renamed or removed"])
        #expect(obstacles(WithGift.self, Plain<Int>.self, mayBeEarlier: true) == ["is_gift is renamed or removed"])
    }

    @Test("A decoder gets neither an error nor a value that was made up")
    func touchyDecoder() {
        struct Numbered: Codable { var code: Int }
        #expect(obstacles(Touchy.self, Numbered.self) == ["code has changed from text to integer"])
    }
}
