@testable internal import Raft

/// Runs the library's coder and the reference on the same input.
enum CoderComparison {
    /// The reference notes this when a type asks for a container of a value that it has already written.
    static let containerReplaced = "container replaced"

    /// What each has done, as lines that must be equal.
    struct Outcomes {
        let library: [String]
        let reference: [String]

        /// Nil if they agree.
        var difference: String? {
            // The library keeps what the reference drops here, so only the steps until then are compared.
            let end = reference.firstIndex(of: CoderComparison.containerReplaced) ?? .max
            // Not by `==`, for which strings with different bytes can be equal.
            let first = zip(library + ["(end)"], reference + ["(end)"]).prefix(end).first {
                !$0.utf8.elementsEqual($1.utf8)
            }
            return first.map { "library: \($0); reference: \($1)" }
        }
        var isAccepted: Bool { reference.last?.hasPrefix("result") == true }
    }

    /// Makes the choices of a type that uses its coder at random, and records what that type sees.
    final class Script: @unchecked Sendable {
        // @unchecked: one thread uses it, for one call of a coder.
        @TaskLocal static var current = Script(seed: 0)

        private var state: UInt64
        private(set) var lines: [String] = []
        var stepsLeft = 60

        init(seed: UInt64) { state = seed }

        func below(_ count: Int) -> Int {
            state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
            return Int((state >> 33) % UInt64(count))
        }

        func pick<Value>(_ values: [Value]) -> Value { values[below(values.count)] }

        /// Mostly the last one, as in an ordinary conformance.
        func place(among count: Int) -> Int { below(4) == 0 ? below(count) : count - 1 }

        func note(_ value: Any) { lines.append("\(value)") }
        func note(path: [any CodingKey]) { note(path.map { "\(type(of: $0)) \($0.stringValue) \($0.intValue ?? -1)" }) }

        func note(error: any Error) {
            note(error)
            switch error {
            case EncodingError.invalidValue(_, let context): note(path: context.codingPath)
            case DecodingError.typeMismatch(_, let context),
                DecodingError.valueNotFound(_, let context), DecodingError.keyNotFound(_, let context),
                DecodingError.dataCorrupted(let context):
                note(path: context.codingPath)
            default: break
            }
        }

        /// Runs a step, and mostly continues after its error.
        func attempt(_ step: () throws -> Void) throws {
            stepsLeft -= 1
            do { try step() } catch {
                note(error: error)
                if below(12) == 0 { throw error }
            }
        }
    }

    /// Keys of each length of head, and keys that are equal as strings but not as bytes.
    static let names = [
        "a", "b", "ab", "", "super", "0", "K", "\u{212A}", "\u{E9}", "e\u{301}", "z", String(repeating: "k", count: 24),
    ]

    struct AnyKey: CodingKey {
        let stringValue: String
        var intValue: Int? { Int(stringValue) }
        init(stringValue: String) { self.stringValue = stringValue }
        init(intValue: Int) { stringValue = "\(intValue)" }
    }

    private static func record(seed: UInt64, _ body: () throws -> String) -> [String] {
        let script = Script(seed: seed)
        Script.$current.withValue(script) {
            do { script.note("result \(try body())") } catch { script.note(error: error) }
        }
        return script.lines
    }

    /// - Parameter make: Returns the value for one of the two runs.
    static func encode(
        seed: UInt64 = 0, refusesNaN: Bool = false, maximumDepth: Int = 200, _ make: () -> some Encodable
    ) -> Outcomes {
        Outcomes(
            library: record(seed: seed) {
                var bytes: [UInt8] = []
                try CBOREncoder.encode(make(), into: &bytes, refusesNaN: refusesNaN, maximumDepth: maximumDepth)
                return "\(bytes)"
            },
            reference: record(seed: seed) {
                "\(try ItemEncoder.item(of: make(), refusesNaN: refusesNaN, maximumDepth: maximumDepth).written)"
            })
    }

    static func decode(
        _ type: (some Codable).Type, from bytes: ArraySlice<UInt8>, seed: UInt64 = 0, isStrict: Bool,
        maximumDepth: Int = 200
    ) -> Outcomes {
        Outcomes(
            library: record(seed: seed) {
                text(
                    of: try CBORDecoder.decode(
                        type, from: bytes, maximumDepth: maximumDepth, isStrict: isStrict, leniency: .always))
            },
            reference: record(seed: seed) {
                let item = try Item.reading(bytes, maximumDepth: maximumDepth)
                return text(of: try ItemDecoder.value(type, of: item, ignoresUnknownFields: !isStrict))
            })
    }

    /// Equal for equal values, also for NaN and for sets.
    static func text(of value: some Encodable) -> String {
        (try? ItemEncoder.item(of: value, refusesNaN: false, maximumDepth: 1000).written.description) ?? "\(value)"
    }
}
