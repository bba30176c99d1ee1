import Foundation
import Raft
import TestSupport
import Testing

@testable import RaftKeyValue

@Suite("A key-value state with changed bytes")
struct DamageTests {
    let directory: TemporaryDirectory
    init() throws { directory = try TemporaryDirectory(isInMemory: true) }

    private static let keys = (0..<20).map { Array("account-\($0)".utf8) }

    private func makeState() throws {
        let machine = try KeyValueMachine(in: directory, mapBytes: 1 << 16)
        try machine.run(from: 1, [.grant(milliseconds: 5000)] + Self.keys.map { .put(key: $0, value: [1, 2, 3]) })
        let leased = KeyValueTransaction(then: [.put(key: Self.keys[3], value: [4], returnsPrevious: false, lease: 1)])
        try machine.run(from: 22, [.transaction(leased), .delete(key: Self.keys[5])])
        try machine.close()
    }

    /// The result of each kind of read; nil where it has found damage.
    private func answers(_ machine: KeyValueMachine) throws -> [String?] {
        let reads: [() throws -> Any] =
            Self.keys.map { key in { try machine.get(key) as Any } } + [
                { try machine.dump() }, { try machine.reader().keys(ofLease: 1) }, { try machine.leases() },
                { try machine.read(KeyQuery(KeyRange(), revision: 21)) },
                { try machine.read(KeyQuery(KeyRange(from: Self.keys[7]), limit: 1, includesCount: true)) },
                {
                    try machine.changes(
                        after: ChangePosition(revision: 0), in: KeyRange(), maximumBytes: .max, includesPrevious: true)
                },
            ]
        return try reads.map { read in
            do { return "\(try read())" } catch is DamagedState { return nil }
        }
    }

    /// Changes one byte in a copy of the state. No read may be wrong.
    ///
    /// - Returns: whether the damage is found: by the start, which reads the journal, by a read, or by the check of the whole state.
    private func isFound(_ file: String, at offset: Int, _ expected: [String?]) throws -> Bool {
        try? FileManager.default.removeItem(atPath: directory.file("copy"))
        try FileManager.default.copyItem(atPath: directory.file("state"), toPath: directory.file("copy"))
        let url = URL(fileURLWithPath: directory.file("copy/" + file))
        var bytes = try Data(contentsOf: url)
        bytes[offset] ^= 0x11
        try bytes.write(to: url)
        let machine = try KeyValueMachine(in: directory, "copy", mapBytes: 1 << 16)
        if machine.wasDamaged { return true }
        let found = try answers(machine)
        #expect(zip(found, expected).allSatisfy { $0 == nil || $0 == $1 }, "offset \(offset) of \(file)")
        do { try machine.verify() } catch is DamagedState { return true }
        return found.contains(nil)
    }

    private func expected() throws -> [String?] {
        try makeState()
        let machine = try KeyValueMachine(in: directory, mapBytes: 1 << 16)
        defer { try? machine.close() }
        return try answers(machine)
    }

    @Test("No changed byte of a record is served, and each is found")
    func records() throws {
        let expected = try expected()
        for name in RecordFiles.names(in: directory.file("state")) {
            let count = try Data(contentsOf: URL(fileURLWithPath: directory.file("state/" + name))).count
            for offset in stride(from: 0, to: count, by: 13) {
                #expect(try isFound(name, at: offset, expected), "offset \(offset) of \(name)")
            }
        }
    }

    @Test("A changed key or location in the index neither hides a key nor shows another one")
    func index() throws {
        let expected = try expected()
        let bytes = try Data(contentsOf: URL(fileURLWithPath: directory.file("state/index.mdb")))
        var foundCount = 0
        for range in Data(bytes).ranges(of: Data("account-".utf8)) {
            // Some are in free pages.
            for offset in [range.lowerBound, range.upperBound] where try isFound("index.mdb", at: offset, expected) {
                foundCount += 1
            }
        }
        #expect(foundCount >= 2 * 20)
    }

    @Test("The slow check finds damage that nobody reads; then commands fail, and the next start rebuilds the state")
    func check() throws {
        try makeState()
        let url = URL(fileURLWithPath: directory.file("state/1.records"))
        var bytes = try Data(contentsOf: url)
        bytes[30] ^= 1
        try bytes.write(to: url)
        let machine = try KeyValueMachine(in: directory)
        let reports = Locked(0)
        machine.onDamage = { _ in reports.withLock { $0 += 1 } }
        for _ in 0..<2 { try machine.maintain() }
        #expect(reports.withLock { $0 } == 1)
        #expect(throws: DamagedState.self) { try machine.run(from: 24, [.put("a", "1")]) }
        try machine.close()
        let again = try KeyValueMachine(in: directory)
        #expect(again.wasDamaged && again.lastApplied == nil)
    }

    @Test("A state without one of its files is rebuilt")
    func missingFile() throws {
        try makeState()
        try FileManager.default.removeItem(atPath: directory.file("state/1.records"))
        let machine = try KeyValueMachine(in: directory)
        #expect(machine.wasDamaged && machine.discardReason?.contains("1.records is missing") == true)
    }
}
