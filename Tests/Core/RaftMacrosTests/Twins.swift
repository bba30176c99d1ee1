#if Macros
    import Foundation
    import Raft

    /// Types with the attribute. ``Plain`` has the same ones without it.
    enum Marked {
        @GeneratedCoding struct Line: Codable, Hashable {
            var product: String
            var quantity: Int32
        }

        /// A later version of `Line`.
        @GeneratedCoding struct TaxedLine: Codable {
            var product: String
            var quantity: Int64
            var tax: Float?
        }

        @GeneratedCoding struct Box<Content: Codable & Sendable>: Codable {
            var content: Content
            var spare: Content?
        }

        @GeneratedCoding struct Nothing: Codable {}

        /// Each way to declare a property.
        @GeneratedCoding struct Declared: Codable {
            typealias Note = String?
            private enum CodingKeys: String, CodingKey {
                case constant, count, inferred, note, twice, observed, first, second, hidden, forced
                case renamed = "a name with more than 23 bytes"
                case `default`, größe
            }

            static let shared = 1
            let constant = 7
            var count = 0
            var inferred = Int8?.none
            var note: Note
            var twice: Bool??
            var observed = 0.5 { didSet { cache = 1 } }
            var first, second: UInt16
            private var hidden = ""
            // swift-format-ignore: NeverUseImplicitlyUnwrappedOptionals
            var forced: Int!
            var renamed: Int64
            var `default`: [UInt8]
            // swift-format-ignore: IdentifiersMustBeASCII
            var größe: Bool
            @Local var cache = 0
            var computed: Int { count }
        }

        /// Its head needs two bytes.
        @GeneratedCoding struct Wide: Codable {
            var a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s, t, u, v, w: Bool
            var x, y: Bool?
        }

        @GeneratedCoding struct Order: Codable {
            var id: UUID
            var placed: Date
            var lines: [Line]
            var byName: [String: Line?]?
            var byNumber: [Int: Data]?
            var byID: [UUID: Set<Line>]?
            var color: Color?
            var unmarked: Unmarked<Line>?
            var located: Located?
            var box: Box<Int?>?
        }

        @GeneratedCoding enum Command: ReplicatedCommand, Codable {
            enum CodingKeys: String, CodingKey {
                case place, declare, wide, all, `repeat`
                case stop = "halt"
            }
            enum DeclareCodingKeys: String, CodingKey {
                case value = "z"
                case note
            }

            case place(Order)
            case declare(value: Declared, note: String? = nil)
            case wide(Wide, _ other: Nothing, third: Double)
            indirect case all([Command])
            case stop
            case `repeat`(Int?)
        }

        @GeneratedCoding struct State: Codable {
            var orders: [UUID: Order] = [:]
            var commands: [Command] = []
        }
    }

    enum Plain {
        struct Line: Codable, Hashable {
            var product: String
            var quantity: Int32
        }

        /// A later version of `Line`.
        struct TaxedLine: Codable {
            var product: String
            var quantity: Int64
            var tax: Float?
        }

        struct Box<Content: Codable & Sendable>: Codable {
            var content: Content
            var spare: Content?
        }

        struct Nothing: Codable {}

        /// Each way to declare a property.
        struct Declared: Codable {
            typealias Note = String?
            private enum CodingKeys: String, CodingKey {
                case constant, count, inferred, note, twice, observed, first, second, hidden, forced
                case renamed = "a name with more than 23 bytes"
                case `default`, größe
            }

            static let shared = 1
            let constant = 7
            var count = 0
            var inferred = Int8?.none
            var note: Note
            var twice: Bool??
            var observed = 0.5 { didSet { cache = 1 } }
            var first, second: UInt16
            private var hidden = ""
            // swift-format-ignore: NeverUseImplicitlyUnwrappedOptionals
            var forced: Int!
            var renamed: Int64
            var `default`: [UInt8]
            // swift-format-ignore: IdentifiersMustBeASCII
            var größe: Bool
            @Local var cache = 0
            var computed: Int { count }
        }

        /// Its head needs two bytes.
        struct Wide: Codable {
            var a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s, t, u, v, w: Bool
            var x, y: Bool?
        }

        struct Order: Codable {
            var id: UUID
            var placed: Date
            var lines: [Line]
            var byName: [String: Line?]?
            var byNumber: [Int: Data]?
            var byID: [UUID: Set<Line>]?
            var color: Color?
            var unmarked: Unmarked<Line>?
            var located: Located?
            var box: Box<Int?>?
        }

        enum Command: ReplicatedCommand, Codable {
            enum CodingKeys: String, CodingKey {
                case place, declare, wide, all, `repeat`
                case stop = "halt"
            }
            enum DeclareCodingKeys: String, CodingKey {
                case value = "z"
                case note
            }

            case place(Order)
            case declare(value: Declared, note: String? = nil)
            case wide(Wide, _ other: Nothing, third: Double)
            indirect case all([Command])
            case stop
            case `repeat`(Int?)
        }

        struct State: Codable {
            var orders: [UUID: Order] = [:]
            var commands: [Command] = []
        }
    }

    enum Color: String, Codable, CaseIterable { case red, green }

    struct Unmarked<Content: Codable & Sendable>: Codable {
        var contents: [Content]
        var id: UUID
    }

    /// Depends on its coding path, which generated coding does not have.
    struct Located: Codable {
        private var readAt = ""

        init() {}

        init(from decoder: any Decoder) throws {
            let earlier = try String(from: decoder)
            readAt = "\(earlier.prefix(3)) \(decoder.codingPath.map(\.stringValue))"
        }

        func encode(to encoder: any Encoder) throws {
            try "\(readAt) \(encoder.codingPath.last?.stringValue ?? "")".encode(to: encoder)
        }
    }
#endif
