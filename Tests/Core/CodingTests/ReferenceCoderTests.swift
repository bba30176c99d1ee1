import Foundation
import TestSupport
import Testing

@testable import Raft

@Suite("The coder agrees with that of earlier releases", .heavy)
struct ReferenceCoderTests {
    /// Checks a case for each seed, and that the cases are neither nearly all accepted nor nearly all refused.
    private func check(seeds count: UInt64, _ run: (UInt64, inout RandomValues) throws -> CoderComparison.Outcomes)
        throws
    {
        var acceptedCount: UInt64 = 0
        for seed in 0..<count {
            var random = RandomValues(seed: seed)
            let outcomes = try run(seed, &random)
            try #require(outcomes.difference == nil, "seed \(seed)")
            if outcomes.isAccepted { acceptedCount += 1 }
        }
        #expect((count / 20...count - count / 20).contains(acceptedCount))
    }

    @Test("Random values have the same bytes, or the same error")
    func values() throws {
        try check(seeds: 300) { _, random in
            let value = random.specimen()
            return CoderComparison.encode(
                refusesNaN: random.below(2) == 0, maximumDepth: random.pick([2, 3, 4, 200, 200])
            ) { value }
        }
    }

    @Test("Their bytes, whole or mutated, give the same value or the same error")
    func mutatedValues() throws {
        try check(seeds: 600) { _, random in
            var bytes = try ItemEncoder.item(of: random.specimen(), refusesNaN: false).written
            if random.below(5) > 0 { random.mutate(&bytes) }
            return CoderComparison.decode(
                Specimen.self, from: ([0] + bytes).dropFirst(), isStrict: random.below(2) == 0)
        }
    }

    /// Different keys with the same text, and with the same bytes.
    private struct Colliding: Hashable, Encodable, CodingKeyRepresentable {
        let number: Int
        var codingKey: any CodingKey { CoderComparison.AnyKey(intValue: number % 3) }
        init(_ number: Int) { self.number = number }
        init?(codingKey: some CodingKey) { nil }
    }
    private struct Blank: Hashable, Encodable {
        let number: Int
        func encode(to encoder: any Encoder) {}
    }

    /// Made once, so that both coders meet the elements of a set in the same order.
    private static func leaves() -> [any Encodable] {
        [
            0, Int64.min, UInt64.max, Int32(-25), UInt32(256), UInt8(24), "", "é", true, 0.5, Double.nan,
            Float.nan, Float(1), Int?.none, Int??.some(nil), Double?.some(.nan), [UInt8](), [UInt8]?.some([1, 200]),
            [Int](),
            [-1, 1000], ["a"], [UInt64.max], [[1]], [1, Double.nan], Data(), Data([1, 200]), Data?.some(Data([3])),
            Set<Int>(), Set([-1, 0, 24, 1000]), Set<Int>?.some([1, 2]), Set([Set([1, 2]), []]), Set([Double.nan]),
            ["b": 1, "é": 2, "a": 3], ["a": [Float.nan]], [10: "a", 9: "b"], [[1]: 2, [0, 0]: 3], [String: Int](),
            Dictionary(uniqueKeysWithValues: (0..<5).map { (Colliding($0), $0) }),
            Dictionary(uniqueKeysWithValues: (0..<30).map { (Colliding($0), $0) }),
            Dictionary(uniqueKeysWithValues: (0..<5).map { (Blank(number: $0), $0) }), Blank(number: 0),
            Specimen.Derived() as Specimen.Base, Specimen.Choice.nested([.plain]), AnyHashable(Int8(3)),
            AnyHashable("a"),
            AnyHashable(1.5), AnyHashable(Double.nan), AnyHashable(Set([2, 1])), AnyHashable(true),
        ]
    }

    @Test("A type that uses its encoders in any way sees the same, and gets the same bytes")
    func oddEncoding() throws {
        let leaves = Self.leaves()
        try check(seeds: 2000) { seed, random in
            CoderComparison.encode(
                seed: seed, refusesNaN: random.below(2) == 0, maximumDepth: random.pick([1, 2, 3, 4, 200, 200])
            ) {
                RandomWriter(values: leaves)
            }
        }
    }

    @Test("A type that uses its decoders in any way sees the same, for any bytes")
    func oddDecoding() throws {
        try check(seeds: 4000) { seed, random in
            var bytes = random.bytes()
            if random.below(4) == 0 { random.mutate(&bytes) }
            return CoderComparison.decode(
                RandomReader.self, from: bytes[...], seed: seed, isStrict: random.below(2) == 0,
                maximumDepth: random.pick([2, 4, 200, 200, 200, 200]))
        }
    }

    @Test("Each first byte has the same verdict, whatever number of bytes follows")
    func heads() {
        for first in UInt8.min...UInt8.max {
            for count in [0, 1, 2, 3, 4, 8, 9] {
                let bytes = [first] + repeatElement(first % 2, count: count)
                #expect(
                    CoderComparison.decode(Double?.self, from: bytes[...], isStrict: true).difference == nil, "\(bytes)"
                )
            }
        }
    }

    @Test("The same texts are refused as not UTF-8")
    func texts() {
        let texts: [[UInt8]] = [
            [0x80], [0xC0, 0x80], [0xC3], [0xC3, 0xA9], [0xED, 0xA0, 0x80], [0xEF, 0xBB, 0xBF], [0xEF, 0xBF, 0xBD],
            [0xF0, 0x9F, 0x98], [0xF0, 0x9F, 0x98, 0x80], [0xF4, 0x90, 0x80, 0x80], [0],
        ]
        let outcomes = texts.map {
            CoderComparison.decode(String.self, from: [0x60 + UInt8($0.count)] + $0[...], isStrict: true)
        }
        #expect(outcomes.compactMap(\.difference) == [])
        #expect(outcomes.count(where: \.isAccepted) == 5)
    }

    @Test(
        "The same texts are a UUID",
        arguments: [
            "123E4567-E89B-12D3-A456-426614174000", "123e4567-e89b-12d3-a456-426614174abc",
            "123E4567-E89B-12D3-A456-42661417400G", "123E4567-E89B-12D3-A456-42661417400", "",
            "123E4567E-89B-12D3-A456-426614174000", "+23E4567-E89B-12D3-A456-426614174000",
            " 23E4567-E89B-12D3-A456-426614174000", "123E4567-E89B-12D3-A456-4266141740é",
            "123E4567-E89B-12D3-A456-42661417400\u{10}", "123E4567-E89B-12D3-A456-42661417400@",
        ])
    func uuid(text: String) throws {
        let bytes = try CodedValue.message([text])
        #expect(CoderComparison.decode([UUID].self, from: bytes[...], isStrict: true).difference == nil)
    }

    @Test("A value may keep its decoder, and use it after the bytes have changed")
    func keptDecoder() throws {
        struct Lazy: Decodable {
            let decoder: any Decoder
            init(from decoder: any Decoder) { self.decoder = decoder }
        }
        var bytes = try CodedValue.message([["first", "second"]])
        let kept = try CodedValue.message([Lazy].self, from: bytes, isStrict: true)
        for place in bytes.indices { bytes[place] = 0 }
        #expect(try [String](from: kept[0].decoder) == ["first", "second"])
    }
}

// As a program may.
// swift-format-ignore: AvoidRetroactiveConformances
extension AnyHashable: @retroactive Encodable {
    public func encode(to encoder: any Encoder) throws { try "own \(base)".encode(to: encoder) }
}
