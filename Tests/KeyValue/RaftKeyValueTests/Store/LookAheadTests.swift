import CLMDB
import Raft
import RaftPlatform
import TestSupport
import Testing

@testable import RaftKeyValue

@Suite("Batches in a state that exceeds the processor's cache")
struct LookAheadTests {
    let directory: TemporaryDirectory
    init() throws { directory = try TemporaryDirectory(isInMemory: true) }

    private static let keyCount = 600

    /// So long that the tree has three levels and more than a hundred pages.
    private static func key(_ number: Int) -> [UInt8] {
        repeatElement(7, count: number % 20) + UInt16(number).bigEndianBytes + repeatElement(200, count: 480)
    }

    private func filled(_ name: String) throws -> KeyValueMachine {
        let machine = try KeyValueMachine(in: directory, name, mapBytes: 4 << 20)
        let large = KeyValueCommand.put(key: [255], value: Array(repeating: 1, count: LookAhead.leastStateBytes))
        try machine.run(from: 1, (0..<Self.keyCount).map { .put(key: Self.key($0), value: [1]) } + [large])
        return machine
    }

    /// Changes the header of a key's leaf, which no checksum of a row covers and LMDB does not use.
    private func damageLeaf(of number: Int, in transaction: Transaction) throws {
        let value = try #require(try transaction.table(transaction.databases.values).get(Self.key(number))?.baseAddress)
        let page = value - Int(bitPattern: value) % PageSeals.pageBytes
        let unused = page + Int(LMDBLibrary.loaded.format.header_bytes) - 8
        // The map may be read-only.
        let file = open(directory.file("state/" + IndexFile.name), O_WRONLY)
        defer { close(file) }
        let offset = unused - UnsafeRawPointer(transaction.source.pages.state.pointee.map)
        try #require(pwrite(file, [~unused.load(as: UInt8.self)], 1, off_t(offset)) == 1)
    }

    @Test("A batch has the same results as its commands one by one")
    func results() throws {
        let (batched, single) = (try filled("batched"), try filled("single"))
        var random = SeededGenerator(seed: 1)
        for count in [4, 16, 17, 150, 250] {
            let commands = (0..<count).map { number -> KeyValueCommand in
                let range = number % 3 == 0 ? 0..<3 : 0..<Self.keyCount + 100
                let (key, value) = (Self.key(.random(in: range, using: &random)), [UInt8(number)])
                return switch Int.random(in: 0..<12, using: &random) {
                case 0, 1: .delete(key: key)
                case 2: .compareAndSwap(key: key, expectation: .value([1]), value: value)
                case 3: KeyValueCommand.put(key: key, value: value).by(.member)
                case 4: .put(key: number % 2 == 0 ? [] : key + key, value: value)
                case 5: .put(key: key, value: [])
                case 6: .transaction(KeyValueTransaction(NestedTransaction(then: [.put(key, value, lease: nil)])))
                default: .put(key: key, value: value)
                }
            }
            let expected = try commands.map {
                try single.apply($0, at: LogID(term: 1, index: LogIndex(single.current + 1)))
            }
            #expect(try batched.run(from: batched.current + 1, commands) == expected)
            #expect(batched.stateDigest == single.stateDigest)
        }
        let start = ChangePosition(revision: UInt64(Self.keyCount + 1))
        #expect(try batched.changes(after: start).changes == single.changes(after: start).changes)
        try batched.verify()
    }

    @Test("A damaged leaf is noticed, also if an aborted write has verified it", arguments: [0, 15, 16, 39])
    func damageBefore(number: Int) throws {
        let machine = try filled("state")
        #expect(throws: CancellationError.self) {
            try machine.opened().write { writer in
                _ = try writer.reader.location(of: Self.key(number))
                throw CancellationError()
            }
        }
        try damageLeaf(of: number, in: machine.opened().reader())
        #expect(throws: DamagedState.self) {
            try machine.run(from: machine.current + 1, (0..<40).map { .put(key: Self.key($0), value: [2]) })
        }
    }

    @Test("A write does not end well if a page that it has read is damaged meanwhile", arguments: [0, 319, 599])
    func damageDuring(number: Int) throws {
        let machine = try filled("state")
        #expect(throws: DamagedState.self) {
            try machine.opened().write { writer in
                for other in 0..<Self.keyCount { _ = try writer.reader.location(of: Self.key(other)) }
                try damageLeaf(of: number, in: writer.transaction)
            }
        }
    }

    @Test("Files whose numbers share a slot are told apart")
    func fileTable() {
        var table = FileTable<ChangeBuffer>()
        let (old, new) = (ChangeBuffer(), ChangeBuffer())
        (table[0], table[256]) = (old, new)
        let copy = table
        table[0] = nil
        #expect(table[0] == nil && table[256] === new && table[512] == nil)
        #expect(copy[0] === old && copy[256] === new)
    }
}
