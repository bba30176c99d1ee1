import Raft
import TestSupport
import Testing

@testable import RaftApplication

private struct Note: ReplicatedActor, Equatable {
    static let kind = "note"
    static let messages: [any ActorMessage<Self>.Type] = []
    static let migrations = [StateMigration<Self>(to: 1) { $0.number += 1000 }]
    @TaskLocal static var calls: Locked<(encodings: Int, decodings: Int)>?
    @TaskLocal static var unreadable: Int?

    var number = 0
    var words: [String: [Double]] = [:]
    var blob: [UInt8]?

    private enum CodingKeys: CodingKey { case number, words, blob }

    init() {}

    init(from decoder: any Decoder) throws {
        let fields = try decoder.container(keyedBy: CodingKeys.self)
        number = try fields.decode(Int.self, forKey: .number)
        words = try fields.decode([String: [Double]].self, forKey: .words)
        blob = try fields.decodeIfPresent([UInt8].self, forKey: .blob)
        Self.calls?.withLock { $0.decodings += 1 }
        guard number != Self.unreadable else { throw Unexpected("unlucky") }
    }

    func encode(to encoder: any Encoder) throws {
        var fields = encoder.container(keyedBy: CodingKeys.self)
        try fields.encode(number, forKey: .number)
        try fields.encode(words, forKey: .words)
        try fields.encodeIfPresent(blob, forKey: .blob)
        Self.calls?.withLock { $0.encodings += 1 }
    }
}

/// The actors in a plain dictionary, coded as release 0.4.0 codes them.
private struct Model: Encodable {
    private struct Page: Codable {
        var ids: [String]
        var births: [UInt64]
        var states: [Note]
    }

    var actors: [ActorID: (birth: UInt64, state: Note)] = [:]

    func pages() throws -> [[UInt8]] {
        let all = actors.sorted { $0.key < $1.key }
        return try stride(from: 0, to: all.count, by: 256).map {
            let part = all[$0...].prefix(256)
            return try CodedValue.state(
                Page(ids: part.map(\.key.text), births: part.map(\.value.birth), states: part.map(\.value.state)),
                atDepth: 0)
        }
    }

    func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(actors.mapValues(\.state))
    }
}

/// A table and its model, which get the same changes.
private struct Pair {
    var table = ActorTable(of: Note.self)
    var model = Model()

    init(count: Int = 0) throws { for number in 0..<count { try change(Self.id(number)) { $0.number = number } } }

    static func id(_ number: Int) -> ActorID {
        ActorID(["", "\u{E9}", "e\u{301}", String(repeating: "long", count: 60)][number % 4] + "\(number)")
    }

    mutating func change(_ id: ActorID, birth: UInt64 = 1, _ body: (inout Note) -> Void) throws {
        body(&(try table.cellToChange(of: id, birth: birth) as ActorTable.Cell<Note>).state)
        body(&model.actors[id, default: (birth, Note())].state)
    }

    mutating func changeAtRandom(among count: Int, _ random: inout SeededGenerator) throws {
        let (id, value) = (Self.id(.random(in: 0..<count, using: &random)), random.next())
        guard value % 4 > 0 else {
            model.actors[id] = nil
            return table.remove(id)
        }
        try change(id, birth: value >> (value % 64)) {
            $0.number += 1
            if value % 5 == 0 { $0.words["w\(value % 3)", default: []].append(Double(value)) }
            if value % 7 == 0 { $0.blob = Array(repeating: 0x9F, count: Int(value % 300)) }
        }
    }

    @discardableResult
    func pages(meanwhile: () throws -> Void = {}) throws -> [[UInt8]] {
        var pages: [[UInt8]] = []
        try table.writePages {
            pages.append($0)
            try meanwhile()
        }
        return pages
    }

    mutating func restore(isOfThisProgram: Bool) throws {
        table = ActorTable(of: Note.self)
        for page in try model.pages() { try table.add(page: page, isOfThisProgram: isOfThisProgram) }
    }

    var valueCount: Int { table.store.contents.withLock { $0.cells.count } }

    func expectSameActors(among numbers: some Sequence<Int>) throws {
        #expect(table.count == model.actors.count)
        let ids = numbers.map(Self.id)
        #expect(try ids.map { try table.state(of: $0) as Note? } == ids.map { model.actors[$0]?.state })
        #expect(ids.map(table.birth) == ids.map { model.actors[$0]?.birth })
    }

    func expectSameHashes() throws {
        #expect(try CodedDigest(of: table).value == CodedDigest(of: model).value)
        #expect(takeFingerprint(of: table) == takeFingerprint(of: model))
    }
}

@Suite("Actors that are kept as bytes")
struct ActorTableTests {
    private func calls(in body: () throws -> Void) rethrows -> [Int] {
        let calls = Locked((encodings: 0, decodings: 0))
        try Note.$calls.withValue(calls, operation: body)
        return calls.withLock { [$0.encodings, $0.decodings] }
    }

    @Test("A large actor has the same bytes, and is saved only if it can be read back")
    func largeActor() throws {
        var pair = try Pair(count: 3)
        try pair.change(Pair.id(1)) {
            $0.number = 13
            $0.blob = Array(repeating: 7, count: SavedPage.largeByteCount)
        }
        Note.$unreadable.withValue(13) { _ = #expect(throws: RaftError.self) { try pair.pages() } }
        let isSame = try pair.pages() == pair.model.pages()
        #expect(isSame)
    }

    @Test("A table and its copies have the actors, snapshots and hashes of a dictionary", .exhaustive, arguments: 1...8)
    func model(seed: Int) throws {
        var (pair, random) = (try Pair(), SeededGenerator(seed: UInt64(seed)))
        var copy = pair
        let count = [3, 20, 300, 900][seed % 4]
        for _ in 0..<(count < 100 ? 600 : 50) {
            for _ in 0..<[0, 1, 5, count / 3].randomElement(using: &random)! {
                try pair.changeAtRandom(among: count, &random)
            }
            switch random.next() % 12 {
            case 0, 1: #expect(try pair.pages() == pair.model.pages())
            case 2, 3:
                let earlier = pair
                let pages = try earlier.pages { for _ in 0..<3 { try pair.changeAtRandom(among: count, &random) } }
                #expect(try pages == earlier.model.pages())
            case 4: copy = pair
            case 5: #expect(try copy.pages() == copy.model.pages())
            case 6: swap(&pair, &copy)
            case 7: try pair.restore(isOfThisProgram: random.next() % 3 > 0)
            case 8: try copy.expectSameActors(among: 0..<count)
            case 9:
                let (after, limit) = (Pair.id(.random(in: 0..<count, using: &random)), Int(random.next() % 300))
                let ids = pair.model.actors.keys.sorted()
                #expect(pair.table.ids(after: after, limit: limit) == Array(ids.filter { $0 > after }.prefix(limit)))
                #expect(pair.table.ids(after: nil, limit: .max) == ids)
            default: try pair.expectSameHashes()
            }
            try pair.expectSameActors(among: (0..<3).map { _ in .random(in: 0..<count, using: &random) })
        }
        try pair.expectSameActors(among: 0..<count)
    }

    @Test("The pages of an export have each actor once, as it was at the beginning", arguments: [1, 2000, Int.max])
    func export(byteCount: Int) throws {
        var pair = try Pair(count: 300)
        var random = SeededGenerator(seed: 1)
        try pair.restore(isOfThisProgram: true)
        for _ in 0..<150 { try pair.changeAtRandom(among: 400, &random) }
        let expected = try pair.model.actors.sorted { $0.key < $1.key }.map {
            "{\"id\":\"\($0.key.text)\",\"state\":\(try CodedValue.json($0.value.state, style: .readable))}\n"
        }
        let view = SortedActors(try pair.table.usableContents(), of: Note.self)
        var lines = ""
        var after: ActorID?
        repeat {
            try pair.changeAtRandom(among: 400, &random)
            let page = view.page(after: after, byteCount: byteCount) { _, body in try body() }
            lines += page.lines
            after = page.next.map { ActorID($0) }
        } while after != nil
        #expect(lines == expected.joined())
    }

    @Test("A snapshot of a changed copy takes nothing from a copy that lacks the change")
    func divergentCopies() throws {
        var pair = try Pair(count: 4)
        try pair.pages()
        var other = pair
        try other.change(Pair.id(0)) { $0.number = 7 }
        let earlier = pair
        try pair.change(Pair.id(1)) { $0.number = 8 }
        try other.pages()
        for each in [pair, other, earlier] { try each.expectSameActors(among: 0..<4) }
    }

    @Test("Snapshots and digests on another thread see the actors of their moment", .exhaustive)
    func threads() async throws {
        var (pair, random) = (try Pair(count: 600), SeededGenerator(seed: 1))
        for _ in 0..<10 {
            let isDone = Locked(false)
            try await withThrowingTaskGroup { group in
                group.addTask { [pair] in
                    defer { isDone.withLock { $0 = true } }
                    #expect(try pair.pages() == pair.model.pages())
                    try pair.expectSameHashes()
                }
                for _ in 0..<3000 where !isDone.withLock({ $0 }) { try pair.changeAtRandom(among: 700, &random) }
                try await group.waitForAll()
            }
        }
        try pair.expectSameActors(among: 0..<700)
    }

    @Test("A large table has the fingerprint of a dictionary, and decodes only the sample")
    func sample() throws {
        var pair = try Pair(count: 8200)
        try pair.pages()
        for number in 0..<20 { try pair.change(Pair.id(number)) { $0.number = -1 } }
        var fingerprint: StateFingerprint?
        #expect(calls { fingerprint = takeFingerprint(of: pair.table) }[1] < 5000)
        #expect(fingerprint == takeFingerprint(of: pair.model))
    }

    @Test("A start, a query, a snapshot and a digest code only the actors that they must")
    func costs() throws {
        var pair = try Pair(count: 600)
        try pair.restore(isOfThisProgram: true)
        let pages = try pair.model.pages()
        for (isOfThisProgram, count) in [(true, 0), (false, 600)] {
            var table = ActorTable(of: Note.self)
            let restoring = try calls {
                for page in pages { try table.add(page: page, isOfThisProgram: isOfThisProgram) }
            }
            #expect(restoring == [0, count])
            #expect(try calls { try table.writePages { _ in } } == [count, count])
        }
        #expect(try calls { _ = try CodedDigest(of: pair.table) } == [600, 600])
        #expect(try calls { try pair.expectSameActors(among: [5, 5, 5]) } == [0, 1])
        #expect(try calls { for id in [5, 6, 6] { try pair.change(Pair.id(id)) { $0.number += 1 } } } == [0, 1])
        #expect(try calls { _ = try CodedDigest(of: pair.table) } == [2, 0])
        #expect(try calls { try pair.pages() } == [2, 2])
        #expect(pair.valueCount == 1, "the actor with two changes is busy")
        #expect(try calls { _ = try CodedDigest(of: pair.table) } == [2, 1])
        #expect(try calls { try pair.pages() } == [1, 0])
        #expect(pair.valueCount == 0)
    }

    @Test("A table that has changed during its snapshot frees the other values")
    func freeing() throws {
        var pair = try Pair(count: 300)
        let earlier = pair
        try earlier.pages { try pair.change(Pair.id(3)) { $0.number += 1 } }
        #expect(pair.valueCount == 1)
        try pair.expectSameActors(among: 0..<300)
    }

    @Test("Digests that name a field, or are taken at another depth, see the saved actors")
    func otherDigests() throws {
        var pair = try Pair(count: 5)
        try pair.pages()
        try pair.expectSameHashes()
        #expect(try CodedDigest(of: [pair.table]).value == CodedDigest(of: [pair.model]).value)
        let before = try CodedDigest(of: pair.table, keepsParts: true)
        try pair.change(Pair.id(4)) { $0.number = 9 }
        try pair.pages()
        let difference = try CodedDigest(of: pair.table, keepsParts: true).firstDifference(from: before)
        #expect(difference?.path == "[\"4\"].number")
    }

    @Test("A migration changes the saved actors, too")
    func migration() throws {
        var pair = try Pair(count: 5)
        try pair.pages()
        try pair.change(Pair.id(1)) { $0.number = 7 }
        pair.table.remove(Pair.id(2))
        pair.model.actors[Pair.id(2)] = nil
        pair.table.migrate(to: 1)
        for id in pair.model.actors.keys { pair.model.actors[id]?.state.number += 1000 }
        #expect(try pair.pages() == pair.model.pages())
    }

    @Test("A saved state that cannot be decoded is an error that names its actor, wherever it is needed")
    func unreadable() throws {
        var pair = try Pair(count: 6)
        try pair.pages()
        func expectError(_ body: () throws -> Void) {
            let error = #expect(throws: RaftError.self) { try Note.$unreadable.withValue(4, operation: body) }
            #expect(error?.message.contains("note \"4\" cannot be read") == true, "\(error as Any)")
        }
        expectError { _ = try pair.table.state(of: Pair.id(4)) as Note? }
        expectError { try pair.change(Pair.id(4)) { _ in } }
        expectError { _ = try CodedDigest(of: pair.table) }
        for _ in 1...2 { expectError { try pair.pages() } }
        #expect(try pair.pages() == pair.model.pages())
        var other = pair
        expectError { try other.restore(isOfThisProgram: false) }
        Note.$unreadable.withValue(4) { pair.table.migrate(to: 1) }
        expectError { try pair.change(Pair.id(0)) { _ in } }
        expectError { try pair.pages() }
    }

    @Test("A damaged page is refused, or read without a trap", arguments: [false, true])
    func damage(isOfThisProgram: Bool) throws {
        var (pair, random) = (try Pair(), SeededGenerator(seed: 2))
        for _ in 0..<12 { try pair.changeAtRandom(among: 3, &random) }
        try pair.change(Pair.id(4)) { $0.words = ["a": [1]] }
        let page = try #require(pair.pages().first)
        func read(_ pages: [UInt8]...) throws {
            var table = ActorTable(of: Note.self)
            for page in pages { try table.add(page: page, isOfThisProgram: isOfThisProgram) }
            _ = try CodedDigest(of: table)
            try table.writePages { _ in }
        }
        for end in page.indices { #expect(throws: RaftError.self) { try read(Array(page[..<end])) } }
        #expect(throws: RaftError.self) { try read(page + [0]) }
        if isOfThisProgram { #expect(throws: RaftError.self) { try read(page, page) } }
        for place in page.indices {
            for byte in [0, 0x1B, 0x5B, 0x7B, 0x9B, 0xBB, 0xFF] as [UInt8] {
                var changed = page
                changed[place] = byte
                do { try read(changed) } catch { #expect(error is RaftError) }
            }
        }
    }
}

private func takeFingerprint(of value: some Encodable) -> StateFingerprint {
    let fingerprinter = Fingerprinter()
    fingerprinter.add(value, as: "")
    return fingerprinter.fingerprint
}
