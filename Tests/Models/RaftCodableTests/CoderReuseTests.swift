import Testing

@testable import RaftCodable

@Suite("A thread reuses parts of its coders, and no value notices")
struct CoderReuseTests {
    private struct Pair: Codable { var b = 2, a = 1 }
    private static let pairBytes: [UInt8] = [0xA2, 0x61, 0x61, 1, 0x61, 0x62, 2]

    private struct Custom: Encodable {
        let write: (any Encoder) throws -> Void
        func encode(to encoder: any Encoder) throws { try write(encoder) }
    }

    @Test("A value has the same bytes after a small, a large and a refused one")
    func afterOthers() throws {
        for earlier in [["\u{E9}": [1.0]], ["a": Array(repeating: 1.0, count: 2000)], ["a": [1.0, Double.nan]]] {
            _ = try? encoded(earlier, as: .command)
            #expect(try encoded(Pair(), as: .command) == Self.pairBytes)
        }
    }

    @Test("Only commands refuse NaN, in any order of uses")
    func settings() {
        for _ in 0..<2 {
            #expect((try? encoded([1.0], as: .command)) != nil)
            #expect((try? encoded([Double.nan], as: .output)) != nil)
            #expect((try? encoded([Double.nan], as: .command)) == nil)
        }
    }

    @Test("A value may encode another one meanwhile, and write to the encoder of an earlier one")
    func overlapping() throws {
        var kept: (any UnkeyedEncodingContainer)?
        _ = try encoded(Custom { kept = $0.unkeyedContainer() }, as: .command)
        var inner: [UInt8] = []
        let outer = Custom { encoder in
            var list = encoder.unkeyedContainer()
            try list.encode(1)
            try kept?.encode(9)
            inner = try encoded(Pair(), as: .command)
            try list.encode(2)
        }
        #expect(try encoded(outer, as: .command) == [0x82, 1, 2])
        #expect(inner == Self.pairBytes)
    }

    @Test("Each type judges an empty map for itself")
    func emptyMap() throws {
        struct Lenient: Codable { var count: Int? }
        for _ in 0..<2 {
            #expect(try CodedValue.command(Lenient.self, from: [0xA0]).count == nil)
            #expect((try? CodedValue.command(Pair.self, from: [0xA0])) == nil)
            #expect(try CodedValue.command([String: Int].self, from: [0xA0]).isEmpty)
            #expect((try? CodedValue.command(Int.self, from: [0xA0])) == nil)
        }
    }
}
