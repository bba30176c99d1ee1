#if Macros
    import Foundation
    import TestSupport
    import Testing

    @testable import CodingTests
    @testable import Raft

    @Suite("Generated coding gives what Codable gives", .heavy)
    struct GeneratedCodingTests {
        /// `RAFT_CODING_SEEDS` makes a campaign of it.
        private static let seedCount =
            ProcessInfo.processInfo.environment["RAFT_CODING_SEEDS"].flatMap(UInt64.init) ?? 2000

        /// What becomes of some bytes: the error, or the value as the library and as the reference write it.
        private func outcome<Value: Codable>(
            _ type: Value.Type, _ bytes: [UInt8], isStrict: Bool, _ leniency: CBORDecoder.Leniency, depth: Int
        ) -> String {
            do {
                let value = try CBORDecoder.decode(
                    type, from: bytes[...], maximumDepth: 200, isStrict: isStrict, leniency: leniency)
                var written: [UInt8] = []
                try CBOREncoder.encode(value, into: &written, refusesNaN: isStrict, maximumDepth: depth)
                return "value \(written) \(CoderComparison.text(of: value))"
            } catch {
                return "\(error)".replacing("Marked", with: "Plain").replacing(/\(unknown context at \$\w+\)/, with: "")
            }
        }

        /// Returns whether the bytes were a value.
        @discardableResult
        private func compare(
            _ marked: (some Codable).Type, _ plain: (some Codable).Type, _ bytes: [UInt8], _ random: inout RandomValues
        ) throws -> Bool {
            let (isStrict, depth) = (random.below(2) == 0, random.pick([2, 3, 4, 5, 6, 200, 200, 200, 200, 200]))
            let leniency: CBORDecoder.Leniency = random.pick([.never, .afterFailure, .always])
            let expected = outcome(plain, bytes, isStrict: isStrict, leniency, depth: depth)
            let actual = outcome(marked, bytes, isStrict: isStrict, leniency, depth: depth)
            try #require(actual == expected, "\(bytes)")
            return expected.hasPrefix("value")
        }

        private func bytes(of value: some Encodable) throws -> [UInt8] {
            try ItemEncoder.item(of: value, refusesNaN: false).written
        }

        @Test("Random commands, whole or damaged, give the same bytes, values and errors")
        func commands() throws {
            var valueCount: UInt64 = 0
            for seed in 0..<Self.seedCount {
                var random = RandomValues(seed: seed)
                var bytes = try bytes(of: random.command())
                if random.below(3) > 0 { random.mutate(&bytes) }
                if try compare(Marked.Command.self, Plain.Command.self, bytes, &random) { valueCount += 1 }
            }
            #expect((Self.seedCount / 5...Self.seedCount * 4 / 5).contains(valueCount))
        }

        @Test("So do the bytes of an earlier and a later version of a type, and of other types")
        func versions() throws {
            for seed in 0..<Self.seedCount / 4 {
                var random = RandomValues(seed: seed)
                let later = Plain.TaxedLine(product: "p", quantity: random.number(), tax: random.maybe { _ in 0.2 })
                let content = try random.pick([bytes(of: random.line()), bytes(of: later), random.bytes()])
                try compare(Marked.Line.self, Plain.Line.self, content, &random)
                try compare(Marked.TaxedLine.self, Plain.TaxedLine.self, content, &random)
                try compare(Marked.Nothing.self, Plain.Nothing.self, content, &random)
                let box = try [0xA1] + bytes(of: "content") + content
                try compare(Marked.Box<Marked.Line>.self, Plain.Box<Plain.Line>.self, box, &random)
                try compare(Marked.Box<Plain.Line>.self, Plain.Box<Plain.Line>.self, box, &random)
            }
        }

        @Test("So does a large state", arguments: [20, 1100])
        func state(count: Int) throws {
            var random = RandomValues(seed: 1)
            var state = Plain.State()
            for _ in 0..<count {
                state.orders[random.uuid()] = random.order()
                state.commands.append(try random.command())
            }
            let bytes = try bytes(of: state)
            let actual = outcome(Marked.State.self, bytes, isStrict: false, .never, depth: 200)
            let isEqual = actual == outcome(Plain.State.self, bytes, isStrict: false, .never, depth: 200)
            #expect(isEqual && actual.hasPrefix("value"))
        }

        /// Without this, all of the above would pass if generated coding always gave up.
        @Test("A usual value needs neither of its Codable methods")
        func isDirect() throws {
            var random = RandomValues(seed: 1)
            var directCount = 0
            for _ in 0..<200 {
                let bytes = try bytes(of: Plain.Box(content: random.command(), spare: nil))
                let counted = try CBORDecoder.decode(
                    Marked.Box<Marked.Command>.self, from: bytes[...], maximumDepth: 200, isStrict: true)
                var written: [UInt8] = []
                CallCounter.count.withLock { $0 = 0 }
                try CBOREncoder.encode(CallCounter(counted), into: &written, refusesNaN: false, maximumDepth: 200)
                _ = try CBORDecoder.decode(CallCounter.self, from: written[...], maximumDepth: 200, isStrict: true)
                if CallCounter.count.withLock({ $0 == 0 }) { directCount += 1 }
            }
            // The others have a NaN or a `Located`, or are large.
            #expect(directCount > 120)
        }
    }

    /// Counts the calls of its `Codable` conformance, which follow each failure of generated coding within it.
    private struct CallCounter: GeneratedCodable {
        static let hasOverloadedField = false
        static let count = Locked(0)

        private var box: Marked.Box<Marked.Command>

        init(_ box: Marked.Box<Marked.Command>) { self.box = box }
        init(fields: inout FieldReader) throws { box = try .init(fields: &fields) }
        func write(fields: inout FieldWriter) throws { try box.write(fields: &fields) }

        init(from decoder: any Decoder) throws {
            Self.count.withLock { $0 += 1 }
            box = try .init(from: decoder)
        }

        func encode(to encoder: any Encoder) throws {
            Self.count.withLock { $0 += 1 }
            try box.encode(to: encoder)
        }
    }
#endif
