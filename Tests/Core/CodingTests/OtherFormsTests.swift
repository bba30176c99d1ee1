import Testing

@testable import Raft

@Suite("The forms of CBOR that other encoders write")
struct OtherFormsTests {
    private func read<Value: Decodable>(_ bytes: [UInt8], as _: Value.Type = Value.self) throws -> Value {
        try CodedValue.command(Value.self, from: ([0] + bytes).dropFirst())
    }

    @Test("Floats of 16 bits and big integers are numbers")
    func numbers() throws {
        #expect(try read([0xF9, 0x41, 0x00]) == 2.5)
        #expect(try read([0xF9, 0x80, 0x03]) == -3 * 0x1p-24)
        #expect(try read([0xF9, 0xFC, 0x00]) == -Double.infinity)
        #expect(try read([0xF9, 0x7C, 0x01], as: Float.self).isNaN)
        #expect(try read([0xC2, 0x43, 0, 1, 2]) == 258)
        #expect(try read([0xC3, 0x40]) == -1)
        #expect(try read([0xC2, 0x50] + repeatElement(0xFF, count: 16)) == UInt128.max)
        #expect(try read([0xC3, 0x50, 0x7F] + repeatElement(0xFF, count: 15)) == Int128.min)
    }

    @Test("Lengths may be indefinite, and keys may be integers")
    func containers() throws {
        #expect(try read([0x7F, 0x61, 0x61, 0x60, 0x62, 0x62, 0x63, 0xFF]) == "abc")
        #expect(try read([0x5F, 0x41, 7, 0x41, 8, 0xFF]) == [UInt8]([7, 8]))
        #expect(try read([0x9F, 0x81, 1, 0x9F, 0xFF, 0xFF]) == [[1], []])
        #expect(try read([0xD9, 0xD9, 0xF7, 0xBF, 0x61, 0x61, 0xF5, 0xFF]) == ["a": true])
        #expect(try read([0xA2, 5, 6, 0x20, 7]) == [5: 6, -1: 7])
    }

    @Test("Anything else is refused with its reason")
    func refusals() {
        let cases: [([UInt8], String)] = [
            ([0xC1, 5], "tag 1 "), ([0xF7], "simple value 23 "), ([0x9F, 1], "announced"), ([0x9F, 0xFF, 0], "follow"),
            ([0x7F, 0x41, 0, 0xFF], "chunk"), ([0x7F, 0x7F, 0xFF, 0xFF], "begins no value"), ([0xA1, 0xF5, 0], "key"),
            ([0xBF, 0x60, 0xFF], "begins no value"), ([0xC2, 0x51] + repeatElement(1, count: 17), "128 bits"),
            ([0xC3, 0x50] + repeatElement(0xFF, count: 16), "128 bits"), (Array(repeating: 0x9F, count: 999), "levels"),
        ]
        for (bytes, reason) in cases {
            let error = #expect(throws: RaftError.self) { try read(bytes, as: Int.self) }
            #expect(error?.message.contains(reason) == true, "\(bytes)")
        }
    }

    @Test("No bytes trap, and the usual forms keep their meaning")
    func randomBytes() {
        for seed: UInt64 in 0..<3000 {
            var random = RandomValues(seed: seed)
            var bytes = random.bytes()
            random.mutate(&bytes)
            let rewritten = try? CBORRewriter.rewrite(bytes[...], maximumDepth: 200)
            #expect(rewritten.flatMap(CodedValue.json(of:)) == CodedValue.json(of: bytes[...]), "seed \(seed)")
        }
    }
}
