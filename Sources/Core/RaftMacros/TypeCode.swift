#if Macros
    /// The parts of the extension that the macro writes for a struct or an enum, as lines of Swift.
    protocol TypeCode {
        var keyLists: [KeyList] { get }
        /// All that are coded.
        var fields: [Field] { get }
        /// The body of `init(from decoder:)`.
        var decoding: [String] { get }
        /// The body of `encode(to encoder:)`.
        var encoding: [String] { get }
        /// The body of `init(fields:)`.
        var reading: [String] { get }
        /// The body of `write(fields:)`.
        var writing: [String] { get }
    }

    extension TypeCode {
        /// A member is never more visible than its type, so this suits every type.
        private var access: String { "public" }

        func `extension`(of type: String) -> String {
            """
            extension \(type): Raft.GeneratedCodable {
            \(keyLists.compactMap(\.declaration).joined(separator: "\n"))
            @_disfavoredOverload \(access) init(from decoder: any Swift.Decoder) throws {
            \(decoding.joined(separator: "\n"))
            }
            @_disfavoredOverload \(access) func encode(to encoder: any Swift.Encoder) throws {
            \(encoding.joined(separator: "\n"))
            }
            \(access) init(fields: inout Raft.FieldReader) throws {
            \(reading.joined(separator: "\n"))
            }
            \(access) func write(fields: inout Raft.FieldWriter) throws {
            \(writing.joined(separator: "\n"))
            }
            \(access) static var hasOverloadedField: Swift.Bool {
            let probe = Raft.ScalarProbe()
            \(fields.map(\.scalarProbe).joined(separator: "\n"))
            return probe.hasFoundOverload
            }
            private static func refuseOtherCoding(_ value: Self, _ probe: Raft.CodingProbe) throws {
            var results = try (value.encode(to: probe.coder), Self(from: probe.coder))
            probe.checkType(&results)
            \(fields.compactMap(\.probe).joined(separator: "\n"))
            }
            }
            """
        }
    }
#endif
