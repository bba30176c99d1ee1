internal import Raft

/// A part of a snapshot, the CBOR `{births, ids, states}`, and where each actor is in it.
///
/// An actor's birth is the index of the entry that created it.
final class SavedPage: Sendable {
    static let capacity = 256
    /// From this size on, a copy of a state or a column costs more than the time to avoid it.
    static let largeByteCount = 4 << 20

    /// In the order of their bytes.
    private enum Column: Int, CaseIterable { case births, ids, states }
    private static let keys = ["births", "ids", "states"].map { Array($0.utf8) }

    let bytes: [UInt8]
    let count: Int
    /// For each column in turn: where each of its values begins, and where the last one ends.
    private let starts: [Int]
    /// Each actor's term of the digest; 0 until it is computed.
    let terms: Locked<[UInt64]>

    private init(bytes: [UInt8], starts: [Int], terms: [UInt64]) {
        (self.bytes, count, self.starts, self.terms) = (bytes, terms.count, starts, Locked(terms))
    }

    /// - Throws: Unless the bytes have the form of a page. The states are not decoded.
    convenience init(_ bytes: [UInt8]) throws {
        func malformed(_ reason: String) -> RaftError { RaftError(.corrupt, reason) }
        var (cursor, starts, count) = (CBORCursor(bytes), [Int](), 0)
        guard try cursor.take(.map) == Self.keys.count else { throw malformed("it has not three fields") }
        for column in Column.allCases {
            guard bytes[try cursor.takeText()] == Self.keys[column.rawValue][...] else {
                throw malformed("it has no \(column)")
            }
            let announced = try cursor.take(.list)
            guard announced <= cursor.restCount, column == .births || announced == count else {
                throw malformed("it has different numbers of ids, births and states")
            }
            count = Int(announced)
            starts.reserveCapacity(Self.keys.count * (count + 1))
            for _ in 0..<count {
                starts.append(cursor.offset)
                switch column {
                case .births: _ = try cursor.take(.unsigned)
                case .ids: _ = try cursor.takeText()
                case .states: try cursor.skipValue()
                }
            }
            starts.append(cursor.offset)
        }
        guard cursor.restCount == 0 else { throw malformed("\(cursor.restCount) bytes follow it") }
        self.init(bytes: bytes, starts: starts, terms: Array(repeating: 0, count: count))
    }

    // MARK: Reading

    private func start(_ column: Column, _ row: Int) -> Int { starts[column.rawValue * (count + 1) + row] }

    /// The bytes of a number or text after the first one or the head.
    private func body(_ column: Column, _ row: Int) -> Range<Int> {
        let first = start(column, row)
        let mark = Int(bytes[first] & 31)
        return first + 1 + (column == .ids && mark >= 24 ? 1 << (mark - 24) : 0)..<start(column, row + 1)
    }

    @inline(__always)
    func withID<Value>(at row: Int, _ use: (UnsafeBufferPointer<UInt8>) -> Value) -> Value {
        bytes.withUnsafeBufferPointer { use(UnsafeBufferPointer(rebasing: $0[body(.ids, row)])) }
    }

    func id(at row: Int) -> ActorID { withID(at: row) { ActorID(String(decoding: $0, as: UTF8.self)) } }

    func birth(at row: Int) -> UInt64 {
        let rest = body(.births, row)
        return rest.isEmpty ? UInt64(bytes[start(.births, row)]) : bytes[rest].reduce(0) { $0 << 8 | UInt64($1) }
    }

    func stateBytes(at row: Int) -> ArraySlice<UInt8> { bytes[start(.states, row)..<start(.states, row + 1)] }

    func state<Target: ReplicatedActor>(at row: Int) throws -> Target {
        do { return try CodedValue.state(Target.self, in: stateBytes(at: row)) } catch {
            throw RaftError(
                .corrupt, "the saved \(Target.name(of: id(at: row))) cannot be read: \(CodedValue.reason(error))")
        }
    }

    var hasValidIDs: Bool { (0..<count).allSatisfy { CodedValue.text(bytes[body(.ids, $0)]) != nil } }

    var hasAscendingIDs: Bool {
        (0..<count).dropFirst().allSatisfy { row in
            withID(at: row - 1) { before in withID(at: row) { before.lexicographicallyPrecedes($0) } }
        }
    }

    // MARK: Writing

    /// Makes full pages of the actors that it gets, and a last one of the rest.
    struct Builder {
        /// The levels of a page above a state.
        static let depth = 2

        private var values: [[UInt8]] = [[], [], []]
        private var ends: [[Int]] = [[], [], []]
        private var terms: [UInt64] = []
        /// The finished pages. The caller may take them out.
        var pages: [SavedPage] = []

        mutating func add(_ id: ActorID, birth: UInt64, state: [UInt8]) {
            CBORCursor.Head.unsigned.put(birth, into: &values[Column.births.rawValue])
            CBORCursor.Head.text.put(UInt64(id.text.utf8.count), into: &values[Column.ids.rawValue])
            values[Column.ids.rawValue] += id.text.utf8
            values[Column.states.rawValue] += state
            for column in values.indices { ends[column].append(values[column].count) }
            terms.append(0)
            if terms.count == capacity { finishPage() }
        }

        mutating func add(_ rows: Range<Int>, of page: SavedPage) {
            if terms.isEmpty, rows.count == capacity, page.count == capacity { return pages.append(page) }
            var rest = rows
            while !rest.isEmpty {
                let part = rest.prefix(capacity - terms.count)
                for column in Column.allCases {
                    let first = page.start(column, part.lowerBound)
                    let shift = values[column.rawValue].count - first
                    values[column.rawValue] += page.bytes[first..<page.start(column, part.upperBound)]
                    ends[column.rawValue] += part.lazy.map { page.start(column, $0 + 1) + shift }
                }
                terms += page.terms.withLock { $0 }[part]
                rest = part.upperBound..<rest.upperBound
                if terms.count == capacity { finishPage() }
            }
        }

        mutating func finishPage() {
            guard !terms.isEmpty else { return }
            var (bytes, starts) = ([UInt8](), [Int]())
            bytes.reserveCapacity(values.reduce(32) { $0 + $1.count })
            starts.reserveCapacity(keys.count * (terms.count + 1))
            CBORCursor.Head.map.put(UInt64(keys.count), into: &bytes)
            for (column, key) in keys.enumerated() {
                CBORCursor.Head.text.put(UInt64(key.count), into: &bytes)
                bytes += key
                CBORCursor.Head.list.put(UInt64(terms.count), into: &bytes)
                let first = bytes.count
                starts.append(first)
                starts += ends[column].lazy.map { first + $0 }
                bytes += values[column]
                values[column].removeAll(keepingCapacity: values[column].count <= largeByteCount)
                ends[column].removeAll(keepingCapacity: true)
            }
            pages.append(SavedPage(bytes: bytes, starts: starts, terms: terms))
            terms = []
            terms.reserveCapacity(capacity)
        }
    }
}
