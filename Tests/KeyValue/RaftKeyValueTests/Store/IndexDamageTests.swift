import CLMDB
import Foundation
import Raft
import TestSupport
import Testing

@testable import RaftKeyValue

@Suite("An index with damaged pages")
struct IndexDamageTests {
    let directory: TemporaryDirectory
    /// The index and its seals after each of the last writes.
    private var versions: [(index: Data, seals: Data)] = []
    private static let page = PageSeals.pageBytes
    /// A page's header ends with its flags, the end of its offsets and the start of its nodes, two bytes each.
    private static let header = Int(LMDBLibrary.loaded.format.header_bytes)
    /// Set `RAFT_DAMAGE_TRIALS` for a longer search.
    private static let trialCount = ProcessInfo.processInfo.environment["RAFT_DAMAGE_TRIALS"].flatMap { Int($0) } ?? 40

    /// So long that few keys make a tree of three levels.
    private static func key(_ number: Int) -> [UInt8] {
        [UInt8(number)] + repeatElement(7, count: number % 40 == 39 ? 1200 : 400)
    }

    private static func put(_ number: Int, lease: UInt64? = nil) -> KeyValueCommand {
        .transaction(KeyValueTransaction(NestedTransaction(then: [.put(key(number), [1], lease: lease)])))
    }

    init() throws {
        directory = try TemporaryDirectory(isInMemory: true)
        let machine = try open("state")
        let rules = (0..<8).map { KeyValueCommand(.changeAccess(.setPrefix(user: "u", Self.key($0), .readWrite))) }
        let batches: [[KeyValueCommand]] = [
            [.grant(milliseconds: 5000), .grant(milliseconds: 6000)]
                + (0..<90).map { Self.put($0, lease: $0 % 3 == 0 ? 1 : nil) },
            rules.map { $0.by(.member) }, [Self.put(4, lease: 2), Self.put(50), Self.put(100)],
            [.delete(key: Self.key(30)), Self.put(5), Self.put(70)], [Self.put(101), Self.put(51)],
        ]
        for (number, commands) in batches.enumerated() {
            while try !machine.prepare(1) {}
            let session = SessionRecord(key: [1], value: Array(repeating: UInt8(number), count: 5000))
            try machine.opened().write { try $0.keep([session]) }
            versions.append((try read("state", IndexFile.name), try read("state", PageSeals.name)))
            try machine.run(from: machine.current + 1, commands)
        }
        // As after a stop on a full disk. Emptying the journal would add commits, and hide it from the damage.
        machine.abandon()
        let marker = CleanShutdownMarker(directory: directory.file("state"), mountID: KeyValueMachine.boot)
        try marker.writeClean(hasJournal: true)
    }

    private func open(_ name: String) throws -> KeyValueMachine {
        try KeyValueMachine(in: directory, name, mapBytes: 1 << 16, indexRunCount: 2)
    }

    private func read(_ state: String, _ name: String) throws -> Data {
        try Data(contentsOf: URL(fileURLWithPath: directory.file(state + "/" + name)))
    }

    private var firstRecords: String {
        RecordFiles.names(in: directory.file("state")).min { ($0.count, $0) < ($1.count, $1) } ?? ""
    }

    private func copy(withSeals: Bool = true) throws {
        try? FileManager.default.removeItem(atPath: directory.file("copy"))
        try FileManager.default.copyItem(atPath: directory.file("state"), toPath: directory.file("copy"))
        if !withSeals { unlink(directory.file("copy/" + PageSeals.name)) }
    }

    private func overwrite(_ name: String, at offset: Int, with bytes: Data) throws {
        let file = try FileHandle(forUpdating: URL(fileURLWithPath: directory.file("copy/" + name)))
        try file.seek(toOffset: UInt64(offset))
        try file.write(contentsOf: bytes)
        try file.close()
    }

    /// The results of reads of every table and of commands; nil where damage was noticed.
    private func answers(_ machine: KeyValueMachine, writesFirst: Bool) throws -> [AnyHashable?] {
        func brief(_ entries: [KeyValue]) -> [UInt64] { entries.flatMap { [UInt64($0.key[0]), $0.revision] } }
        func page(at revision: UInt64?) throws -> [UInt64?] {
            let range = KeyRange(from: [48], upTo: [78])
            let result = try machine.read(KeyQuery(range, revision: revision, limit: 3, includesCount: true))
            return brief(result.entries) + [result.count]
        }
        var reads: [() throws -> AnyHashable] = []
        func add(_ read: @autoclosure @escaping () throws -> some Hashable) { reads.append { try read() } }
        for number in [0, 5, 30, 39, 51, 79, 101, 102] { add(try machine.get(Self.key(number))?.revision ?? 0) }
        add(try brief(machine.dump()))
        add(try page(at: nil))
        add(try page(at: 65))
        add(try machine.reader().keys(ofLease: 1).map { $0[0] })
        add(try machine.leases().map(\.keyCount))
        add(try machine.keptSessions().map { $0.value?.last })
        add(try machine.reader().policy.checksum)
        add(try machine.changes(after: ChangePosition(revision: 88)).changes.map(\.revision))
        let commands: [KeyValueCommand] =
            [17, 30, 101].map { .compareAndSwap(key: Self.key($0), expectation: .absent, value: [9]) }
            + (54..<66).map { .delete(key: Self.key($0)) } + [Self.put(1, lease: 1)]
        func attempt(_ body: () throws -> AnyHashable) throws -> AnyHashable? {
            do { return try body() } catch is DamagedState { return nil }
        }
        guard writesFirst else { return try reads.map(attempt) }
        guard let outputs = try attempt({ try machine.run(from: machine.current + 1, commands) }) else { return [nil] }
        return try [outputs, machine.stateDigest] + reads.map(attempt)
    }

    enum Damage: CaseIterable {
        case bit, bitOfSeals, olderPage, misplacedPage, emptySector
        /// In an index that release 0.3.0 has left.
        case bitWithoutSeals
    }

    private func draw(_ damage: Damage, _ index: Data, _ seals: Data, _ random: inout SeededGenerator) -> (
        offset: Int, bytes: Data
    ) {
        func below(_ count: Int) -> Int { .random(in: 0..<count, using: &random) }
        let (page, header) = (Self.page, Self.header)
        let written = (0..<index.count / page).filter { index[$0 * page + header - 6] != 0 }
        let start = written[below(written.count)] * page
        switch damage {
        case .bit, .bitWithoutSeals:
            // Most bytes are keys. Prefer the header, the offsets of the nodes, and the headers of those.
            let slot = start + header + 2 * below(3)
            let origin = header - Int(LMDBLibrary.loaded.format.counted_bytes)
            let node = origin + Int(index[slot]) + Int(index[slot + 1]) << 8
            let head = header + (start < 2 * page ? 136 : 16)
            let offset = start + [below(header), below(head), (node + below(8)) % page, below(page)][below(4)]
            return (offset, Data([index[offset] ^ 1 << below(8)]))
        case .bitOfSeals:
            let offset = start / page * 16 + below(16)
            return (offset, Data([seals[offset] ^ 1 << below(8)]))
        case .olderPage:
            let older = versions[1 + below(versions.count - 1)].index
            let changed = stride(from: 0, to: older.count, by: page).filter {
                older[$0..<$0 + page] != index[$0..<$0 + page]
            }
            let start = changed[below(changed.count)]
            return (start, older[start..<start + page])
        case .misplacedPage: return (written[below(written.count)] * page, index[start..<start + page])
        case .emptySector:
            // The middle of a large page is mostly unused.
            let sector = below(8)
            return (start + (sector == 0 ? 0 : page - 512 * (8 - sector)), Data(count: 512))
        }
    }

    @Test(
        "Each answer is right or the damage is noticed, whether it came before the start or after",
        arguments: Damage.allCases)
    func anywhere(damage: Damage) throws {
        let expected = try [false, true].map { writes in
            try copy()
            return try answers(open("copy"), writesFirst: writes)
        }
        try #require(!expected.joined().contains(nil))
        let (index, seals) = (try read("state", IndexFile.name), try read("state", PageSeals.name))
        var random = SeededGenerator(seed: 1)
        var noticedCount = 0
        for trial in 0..<Self.trialCount {
            let (offset, bytes) = draw(damage, index, seals, &random)
            try copy(withSeals: damage != .bitWithoutSeals)
            let running = trial % 4 < 2 || damage == .bitWithoutSeals ? nil : try open("copy")
            _ = try running?.dump()
            try overwrite(damage == .bitOfSeals ? PageSeals.name : IndexFile.name, at: offset, with: bytes)
            let machine = try running ?? open("copy")
            // Without seals, the commit before the last is a valid state, which the log brings up to date.
            if damage == .bitWithoutSeals, offset < 2 * Self.page, machine.current == 106 { continue }
            let found = machine.wasDamaged ? [nil] : try answers(machine, writesFirst: trial % 2 == 1)
            #expect(
                zip(found, expected[trial % 2]).allSatisfy { $0 == nil || $0 == $1 }, "trial \(trial), offset \(offset)"
            )
            if found.contains(nil) { noticedCount += 1 }
        }
        #expect(noticedCount >= Self.trialCount / 5)
    }

    @Test("A whole index of an earlier moment is not taken for the current one")
    func olderIndex() throws {
        try copy()
        try overwrite(IndexFile.name, at: 0, with: versions[4].index)
        #expect(try open("copy").wasDamaged)
    }

    @Test("The state is kept without seals, and after a crash at any point between a commit and its seals")
    func incompleteSeals() throws {
        try copy()
        let expected = try answers(open("copy"), writesFirst: false)
        for older in [nil, versions[4].seals, versions[4].seals.prefix(32)] {
            try copy(withSeals: older != nil)
            if let older { try overwrite(PageSeals.name, at: 0, with: older) }
            let machine = try open("copy")
            #expect(machine.discardReason == nil)
            #expect(try answers(machine, writesFirst: false) == expected)
            try machine.verify()
        }
    }

    @Test("An inspection finds hidden rows and changed records, and changes no file", arguments: [true, false])
    func inspection(withSeals: Bool) throws {
        func files() throws -> [Data] {
            try FileManager.default.contentsOfDirectory(atPath: directory.file("copy")).sorted().map {
                try read("copy", $0)
            }
        }
        func inspect() throws -> String {
            let before = try files()
            let result = try #require(StateInspection(directory: directory.file("copy")))
            #expect(try files() == before)
            return "\(result)"
        }
        try copy(withSeals: withSeals)
        #expect(try inspect().hasPrefix("whole"))
        try overwrite(firstRecords, at: 30, with: Data([99]))
        #expect(try inspect().hasPrefix("damaged"))
        try copy(withSeals: withSeals)
        let index = try read("copy", IndexFile.name)
        // Which copies of the key's page are free depends on the page size.
        for start in stride(from: 0, to: index.count, by: Self.page)
        where index[start..<start + Self.page].range(of: Data(Self.key(20))) != nil {
            let lower = start + Self.header - 4
            try overwrite(IndexFile.name, at: lower, with: Data([index[lower] &- 2]))
        }
        #expect(try inspect().hasPrefix("damaged"))
        unlink(directory.file("copy/" + CleanShutdownMarker.name))
        #expect(try inspect().hasPrefix("unused"))
        #expect(StateInspection(directory: directory.file("none")) == nil)
    }

    @Test(
        "A file that cannot be read, or an abort within LMDB, ends the process with a message; the next start rebuilds",
        arguments: [IndexFile.name, PageSeals.name, RecordFiles.suffix, nil])
    func fault(file: String?) async throws {
        let name = file == RecordFiles.suffix ? firstRecords : file
        let path = directory.file("state")
        let result = await #expect(processExitsWith: .exitCode(1), observing: [\.standardErrorContent]) {
            [path = path as String, name = name as String?] in
            let machine = try KeyValueMachine(
                directory: path, initialMapBytes: 1 << 16, maximumMapBytes: 1 << 30, mountID: KeyValueMachine.boot)
            if let name {
                truncate(path + "/" + name, 0)
            } else {
                try machine.opened().index.pages.following { () -> Void in abort() }
            }
            _ = try machine.dump()
        }
        let message = String(decoding: result?.standardErrorContent ?? [], as: UTF8.self)
        #expect(message.contains("\(path)/\(name ?? IndexFile.name) has a bad sector"))
        let machine = try open("state")
        #expect(machine.wasDamaged && machine.lastApplied == nil)
        try machine.close()
        #expect(try open("state").discardReason == nil)
    }

    @Test("A crash elsewhere is not blamed on the state")
    func otherFault() async throws {
        let path = directory.file("state")
        await #expect(processExitsWith: .signal(SIGSEGV)) { [path = path as String] in
            signal(SIGSEGV, SIG_DFL)
            let machine = try KeyValueMachine(
                directory: path, initialMapBytes: 1 << 16, maximumMapBytes: 1 << 30, mountID: KeyValueMachine.boot)
            mmap(nil, 1, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0).storeBytes(of: 1, as: UInt8.self)
            try machine.close()
        }
        #expect(try open("state").discardReason == nil)
    }
}
