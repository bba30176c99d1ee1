import Foundation
import Testing

@testable import Raft

@Suite("Types that work with Foundation's JSON coders")
struct FoundationOracleTests {
    private typealias Payment = CodingPatterns.Either<CodingPatterns.Tags>

    private func check<Value: RandomCodable>(_ type: Value.Type, _ random: inout RandomValues, _ seed: Comment) throws {
        let value = Value(&random)
        try #require(JSONDecoder().decode(type, from: JSONEncoder().encode(value)) == value, seed)

        let restored = try CodedValue.state(type, from: CodedValue.state(value))
        #expect(restored == value, seed)
        #expect(try CodedDigest(of: restored).value == CodedValue.digest(of: value), seed)
        for isStrict in [true, false] {
            #expect(try CodedValue.message(type, from: CodedValue.message(value), isStrict: isStrict) == value, seed)
        }
        // A caller must leave a computed field out, like any other that is not read.
        guard !"\(type)".contains("Computing") else { return }
        for style in [JSONStyle.coded, .readable] {
            #expect(try CodedValue.value(type, fromJSON: CodedValue.json(value, style: style)) == value, seed)
        }
    }

    @Test("Values of random types come back as state, message, reply and JSON, with the same digest")
    func randomTypes() throws {
        for seed: UInt64 in 0..<200 {
            var random = RandomValues(seed: seed)
            let type = CodingPatterns.randomType(&random, depth: Int(seed % 4))
            try check(type, &random, "seed \(seed)")
        }
    }

    @Test("A field that would be lost is refused, even if a type that was tried in vain knows it")
    func lostField() throws {
        let bytes = try CodedValue.message([["inner": ["account": [1], "note": [2]]]])
        let error = #expect(throws: RaftError.self) { try CodedValue.state([Payment].self, from: bytes) }
        #expect(
            error?.message.contains(#"0.inner: this version of the program does not know the field "note""#) == true)
    }

    @Test("Decimals and dates in JSON mean what they mean to Foundation")
    func readableValues() throws {
        var random = RandomValues(seed: 2)
        for _ in 0..<300 {
            let digits = "\(random.below(2000) - 1000).\(random.below(1 << 50))e\(random.below(180) - 90)"
            let amount = try CodedValue.value(Decimal.self, fromJSON: digits)
            #expect(amount == Decimal(string: digits))
            #expect(try Decimal(string: CodedValue.json(amount, style: .readable)) == amount)

            let date = Date(timeIntervalSince1970: Double(random.below(1 << 35) - 1 << 33))
            let json = "\"\(date.formatted(.iso8601))\""
            #expect(try CodedValue.json(date, style: .readable) == json)
            #expect(try CodedValue.value(Date.self, fromJSON: json) == date)
        }
    }

    @Test("A date, a UUID, a flag and a number have the digest of what their conformance encodes")
    func digestsWithoutEncoder() {
        struct Encoded: Encodable {
            let value: any Encodable
            func encode(to encoder: any Encoder) throws { try value.encode(to: encoder) }
        }
        func check(_ value: some Encodable) {
            #expect(CodedValue.digest(of: value) == CodedValue.digest(of: Encoded(value: value)))
        }
        check(Date(timeIntervalSince1970: 1.5))
        check(UUID())
        check(true)
        for number in [-0.0, 1.5, .nan] { check(number) }
    }

    @Test("The digest of a message stays as it is, because snapshots hold it")
    func pinnedDigest() {
        #expect(
            CodedValue.digest(of: ["a": [Specimen.Pair(number: 1, tags: ["x", "y"])]]) == 13_832_091_666_122_516_524)
    }
}
