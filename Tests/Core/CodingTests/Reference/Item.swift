// This folder holds the coder of the releases up to 0.4.0, which builds a tree. It is the reference for the library's coder:
// do not change what it writes, accepts or refuses.

/// One value as it is written: a part of CBOR (RFC 8949) that has one form for each value.
///
/// Numbers have the shortest head, lengths come first, and the keys of a map are text in ascending order. So equal values have
/// equal bytes in every process, and any CBOR tool can read them.
enum Item: Sendable {
    case null
    case bool(Bool)
    /// Zero or above.
    case unsigned(UInt64)
    /// `-1 - value`.
    case negative(UInt64)
    case float(Float)
    case double(Double)
    case bytes([UInt8])
    /// Bytes that are written as a list of numbers, as earlier releases read `Data`. They are read as an ``array(_:)``.
    case numbers([UInt8])
    case text(String)
    case array([Item])
    case map([(key: String, value: Item)])

    /// Thrown by the writer and by the reader alike.
    struct TooDeep: Error, CustomStringConvertible {
        let maximumDepth: Int
        var description: String { "more than \(maximumDepth) levels" }
    }
    /// The limit for commands. On Linux, any thread has the stack for it.
    static let usualDepth = 200

    // The first three bits of a head.
    private enum Major {
        static let unsigned: UInt8 = 0 << 5
        static let negative: UInt8 = 1 << 5
        static let bytes: UInt8 = 2 << 5
        static let text: UInt8 = 3 << 5
        static let array: UInt8 = 4 << 5
        static let map: UInt8 = 5 << 5
    }
    // Heads that say the whole value, or what kind of number follows.
    private static let (no, yes, nothing): (UInt8, UInt8, UInt8) = (0xF4, 0xF5, 0xF6)
    private static let (singlePrecision, doublePrecision): (UInt8, UInt8) = (0xFA, 0xFB)

    // MARK: Writing

    func write(into bytes: inout [UInt8]) {
        switch self {
        case .null: bytes.append(Self.nothing)
        case .bool(let value): bytes.append(value ? Self.yes : Self.no)
        case .unsigned(let value): Self.head(Major.unsigned, value, into: &bytes)
        case .negative(let value): Self.head(Major.negative, value, into: &bytes)
        case .float(let value):
            bytes.append(Self.singlePrecision)
            Self.put((value.isNaN ? .nan : value).bitPattern, into: &bytes)
        case .double(let value):
            bytes.append(Self.doublePrecision)
            Self.put((value.isNaN ? .nan : value).bitPattern, into: &bytes)
        case .bytes(let value):
            Self.head(Major.bytes, UInt64(value.count), into: &bytes)
            bytes += value
        case .numbers(let value):
            Self.head(Major.array, UInt64(value.count), into: &bytes)
            for byte in value { Self.head(Major.unsigned, UInt64(byte), into: &bytes) }
        case .text(let value):
            Self.head(Major.text, UInt64(value.utf8.count), into: &bytes)
            bytes += value.utf8
        case .array(let items):
            Self.head(Major.array, UInt64(items.count), into: &bytes)
            for item in items { item.write(into: &bytes) }
        case .map(let entries):
            Self.head(Major.map, UInt64(entries.count), into: &bytes)
            for (key, value) in entries.sorted(by: { $0.key.utf8.lexicographicallyPrecedes($1.key.utf8) }) {
                Item.text(key).write(into: &bytes)
                value.write(into: &bytes)
            }
        }
    }

    /// The number of levels, as the reader counts them.
    var depth: Int {
        switch self {
        case .numbers(let bytes): bytes.isEmpty ? 1 : 2
        case .array(let items): 1 + items.reduce(0) { max($0, $1.depth) }
        case .map(let entries): 1 + entries.reduce(0) { max($0, $1.value.depth) }
        default: 1
        }
    }

    var written: [UInt8] {
        var bytes: [UInt8] = []
        write(into: &bytes)
        return bytes
    }

    private static func head(_ major: UInt8, _ value: UInt64, into bytes: inout [UInt8]) {
        switch value {
        case 0..<24: bytes.append(major | UInt8(value))
        case 0...UInt64(UInt8.max):
            bytes.append(major | 24)
            put(UInt8(value), into: &bytes)
        case 0...UInt64(UInt16.max):
            bytes.append(major | 25)
            put(UInt16(value), into: &bytes)
        case 0...UInt64(UInt32.max):
            bytes.append(major | 26)
            put(UInt32(value), into: &bytes)
        default:
            bytes.append(major | 27)
            put(value, into: &bytes)
        }
    }

    private static func put(_ value: some FixedWidthInteger, into bytes: inout [UInt8]) {
        withUnsafeBytes(of: value.bigEndian) { bytes.append(contentsOf: $0) }
    }

    // MARK: Reading

    /// Why bytes are no item.
    struct Malformed: Error, CustomStringConvertible {
        let description: String
    }

    /// - Throws: ``Malformed`` unless the bytes are exactly one item, and ``TooDeep``.
    static func reading(_ bytes: ArraySlice<UInt8>, maximumDepth: Int = usualDepth) throws -> Item {
        var rest = bytes
        let item = try read(&rest, depth: 0, maximumDepth, followedBy: 0)
        guard rest.isEmpty else { throw Malformed(description: "\(rest.count) bytes follow the value") }
        return item
    }

    /// - Parameter laterCount: how many more values the enclosing lists have announced.
    private static func read(
        _ rest: inout ArraySlice<UInt8>, depth: Int, _ maximumDepth: Int, followedBy laterCount: Int
    ) throws -> Item {
        guard depth < maximumDepth else { throw TooDeep(maximumDepth: maximumDepth) }
        let first = try take(UInt8.self, &rest)
        switch first {
        case no: return .bool(false)
        case yes: return .bool(true)
        case nothing: return .null
        case singlePrecision: return .float(Float(bitPattern: try take(UInt32.self, &rest)))
        case doublePrecision: return .double(Double(bitPattern: try take(UInt64.self, &rest)))
        default: break
        }
        let value: UInt64 =
            switch first & 31 {
            case 0..<24: UInt64(first & 31)
            case 24: UInt64(try take(UInt8.self, &rest))
            case 25: UInt64(try take(UInt16.self, &rest))
            case 26: UInt64(try take(UInt32.self, &rest))
            case 27: try take(UInt64.self, &rest)
            default: throw Malformed(description: "byte \(first) begins no value")
            }
        switch first & 0xE0 {
        case Major.unsigned: return .unsigned(value)
        case Major.negative: return .negative(value)
        case Major.bytes: return .bytes(Array(try take(value, &rest)))
        case Major.text: return .text(try text(value, &rest))
        case Major.array:
            // Each value has at least one byte, so all levels together reserve no more items than there are bytes.
            guard let count = Int(exactly: value), count <= rest.count - laterCount else {
                throw Malformed(description: "lists announce more values than fit into \(rest.count) bytes")
            }
            var items: [Item] = []
            items.reserveCapacity(count)
            while items.count < count {
                let later = laterCount + count - items.count - 1
                items.append(try read(&rest, depth: depth + 1, maximumDepth, followedBy: later))
            }
            return .array(items)
        case Major.map:
            var entries: [(key: String, value: Item)] = []
            for _ in 0..<value {
                guard case .text(let key) = try read(&rest, depth: depth + 1, maximumDepth, followedBy: laterCount)
                else { throw Malformed(description: "a key that is no text") }
                entries.append((key, try read(&rest, depth: depth + 1, maximumDepth, followedBy: laterCount)))
            }
            return .map(entries)
        default: throw Malformed(description: "byte \(first) begins no value")
        }
    }

    private static func text(_ count: UInt64, _ rest: inout ArraySlice<UInt8>) throws -> String {
        guard let text = String(validating: try take(count, &rest), as: UTF8.self) else {
            throw Malformed(description: "text that is not UTF-8")
        }
        return text
    }

    private static func take(_ count: UInt64, _ rest: inout ArraySlice<UInt8>) throws -> ArraySlice<UInt8> {
        guard count <= UInt64(rest.count) else {
            throw Malformed(description: "\(count) bytes announced, \(rest.count) left")
        }
        defer { rest = rest.dropFirst(Int(count)) }
        return rest.prefix(Int(count))
    }

    private static func take<Number: FixedWidthInteger>(
        _: Number.Type, _ rest: inout ArraySlice<UInt8>
    ) throws -> Number {
        let bytes = try take(UInt64(MemoryLayout<Number>.size), &rest)
        return Number(bigEndian: bytes.withUnsafeBytes { $0.loadUnaligned(as: Number.self) })
    }
}
