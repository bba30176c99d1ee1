#if Macros
    import Testing

    @testable import Raft

    extension KeyedEncodingContainer {
        fileprivate mutating func encode(_ flag: Bool, forKey key: Key) throws { try encode(flag ? 1 : 0, forKey: key) }

        fileprivate mutating func encodeIfPresent(_ text: String?, forKey key: Key) throws {
            if let text { try encode(text, forKey: key) } else { try encodeNil(forKey: key) }
        }
    }

    extension KeyedDecodingContainer {
        fileprivate func decode(_: Bool.Type, forKey key: Key) throws -> Bool { try decode(Int.self, forKey: key) == 1 }

        fileprivate func decodeIfPresent(_: Double.Type, forKey key: Key) throws -> Double? {
            contains(key) ? try decode(Double.self, forKey: key) : 1.5
        }
    }

    @Suite("The attribute keeps a program's overloads for scalars")
    struct OverloadedScalarTests {
        typealias Flag = Bool

        @GeneratedCoding struct Switch: Codable, Equatable { var isOn: Bool }
        @GeneratedCoding enum Aliased: Codable, Equatable { case set(Flag) }
        @GeneratedCoding struct Noted: Codable, Equatable { var note: String? }
        @GeneratedCoding struct Weighted: Codable, Equatable { var weight = Double?.none }
        @GeneratedCoding struct Counted: Codable, Equatable { var count: Int, inner: [Switch] }

        struct PlainSwitch: Codable { var isOn: Bool }
        enum PlainAliased: Codable { case set(Flag) }
        struct PlainNoted: Codable { var note: String? }
        struct PlainCounted: Codable { var count: Int, inner: [PlainSwitch] }

        private func bytes(of value: some Encodable) throws -> [UInt8] {
            var bytes: [UInt8] = []
            try CBOREncoder.encode(value, into: &bytes, refusesNaN: true, maximumDepth: 200)
            return bytes
        }

        private func copy<Value: Codable>(of value: Value) throws -> Value {
            try CBORDecoder.decode(
                Value.self, from: bytes(of: value)[...], maximumDepth: 200, isStrict: true, leniency: .never)
        }

        private func expect(_ marked: some Codable & Equatable, isCodedLike plain: some Encodable) throws {
            #expect(try bytes(of: marked) == bytes(of: plain))
            #expect(try copy(of: marked) == marked)
        }

        @Test("The bytes and the values are those of the synthesized conformance")
        func coding() throws {
            try #require(bytes(of: PlainSwitch(isOn: true)).last == 1)
            try expect(Switch(isOn: true), isCodedLike: PlainSwitch(isOn: true))
            try expect(Aliased.set(true), isCodedLike: PlainAliased.set(true))
            try expect(Noted(), isCodedLike: PlainNoted())
            try expect(
                Counted(count: 2, inner: [Switch(isOn: true)]),
                isCodedLike: PlainCounted(count: 2, inner: [PlainSwitch(isOn: true)]))
            #expect(try copy(of: Weighted()).weight == 1.5)
        }

        @Test("Types without such a field are still coded directly")
        func others() {
            #expect(TypeForm(of: Counted.self).direct.exists && TypeForm(of: Marked.Command.self).direct.exists)
            #expect(!TypeForm(of: Switch.self).direct.exists)
        }
    }
#endif
