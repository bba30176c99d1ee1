import Foundation
import Raft
import TestSupport
import Testing

@testable import RaftKeyValue

@Suite("The disk space of the key-value state")
struct SpaceTests {
    let directory: TemporaryDirectory
    init() throws { directory = try TemporaryDirectory(isInMemory: true) }

    /// The size of the files, as the file system reports it.
    private func size(_ suffix: String = "") throws -> Int {
        try FileManager.default.contentsOfDirectory(atPath: directory.file("state")).filter { $0.hasSuffix(suffix) }
            // The seals belong to the index, although they are named like records.
            .filter { suffix.isEmpty || $0 != PageSeals.name }
            .reduce(0) {
                $0 + (try FileManager.default.attributesOfItem(atPath: directory.file("state/\($1)"))[.size] as! Int)
            }
    }

    private func rest(_ machine: KeyValueMachine) throws {
        for _ in 0..<2 {
            try machine.maintain()
            while try machine.clean() {}
        }
    }

    @Test("Under endless puts the files stay within a multiple of the state, and every key keeps its last value")
    func steady() throws {
        var random = SeededGenerator(seed: 1)
        var machine = try KeyValueMachine(in: directory, mapBytes: 32 << 10)
        var values: [[UInt8]: [UInt8]] = [:]
        var index: UInt64 = 1
        for round in 0..<150 {
            let puts = (0..<100).map { _ in
                // Some keys are long, and most are seldom written.
                let number = Int.random(in: 0..<(Bool.random(using: &random) ? 20 : 1000), using: &random)
                let key = Array((String(repeating: "k", count: number % 50 == 0 ? 600 : 1) + "\(number)").utf8)
                return (key, [UInt8](repeating: UInt8.random(in: 0...255, using: &random), count: 250))
            }
            let commands = puts.map {
                KeyValueCommand.transaction(KeyValueTransaction(NestedTransaction(then: [.put($0, $1)])))
            }
            try machine.run(from: index, commands + [.compact(through: max(index, 200) - 200)])
            for (key, value) in puts { values[key] = value }
            index += 101
            // 310 KB of keys and 200 KB of history; without cleaning it would be 9 MB.
            #expect(try size(".records") < 900_000, "round \(round)")
            guard round % 40 == 39 else { continue }
            machine.abandon()
            try KeyValueMachine(in: directory, mapBytes: 32 << 10).close()
            machine = try KeyValueMachine(in: directory, mapBytes: 32 << 10)
        }
        #expect(Dictionary(uniqueKeysWithValues: try machine.dump().map { ($0.key, $0.value) }) == values)
        try machine.verify()
    }

    @Test("After most keys are deleted and compacted, records and index shrink without another command")
    func returns() throws {
        let machine = try KeyValueMachine(in: directory, mapBytes: 256 << 10)
        let keys = (0..<5000).map { String(repeating: "k", count: 400) + "\($0)" }
        try machine.run(from: 1, keys.map { .put($0, String(repeating: "v", count: 1000)) })
        try rest(machine)
        let before = try size()
        let deleted = keys.enumerated().filter { $0.offset % 100 != 0 }.map { KeyValueCommand.delete($0.element) }
        try machine.run(from: 5001, deleted + [.compact(through: .max)])
        let (kept, digest) = (try machine.dump(), machine.stateDigest)
        try rest(machine)
        #expect(try before > 10_000_000 && size() < 1_000_000)
        #expect(try kept.count == 50 && machine.dump() == kept && machine.stateDigest == digest)
        try machine.run(from: 10_000, [.put("a", "1")])
        try machine.close()
        try KeyValueMachine(in: directory).verify()
    }

    @Test("Refused transactions leave nothing in the files, and the keys that they had changed survive cleaning")
    func refused() throws {
        let machine = try KeyValueMachine(in: directory, mapBytes: 64 << 10)
        let keys = [[1], [2], [UInt8](repeating: 3, count: 900)]
        let value = [UInt8](repeating: 7, count: 1_400_000)
        let puts = keys.map {
            KeyValueCommand.transaction(KeyValueTransaction(NestedTransaction(then: [.put($0, value)])))
        }
        try machine.run(from: 1, puts + [.put(key: [9], value: value + value), .delete(key: [9])])
        let (before, entries) = (try size(".records"), try machine.dump())
        let take = NestedTransaction(then: keys.reversed().map { .delete(KeyRange(key: $0), returnsPrevious: true) })
        let outputs = try machine.run(from: 6, Array(repeating: .transaction(KeyValueTransaction(take)), count: 5))
        #expect(outputs.allSatisfy { $0 == .refused(KeyValueLimits.resultRefusal) })
        #expect(try size(".records") == before)
        try machine.run(from: 11, [.compact(through: .max)])
        try rest(machine)
        #expect(try size(".records") < 4_300_000 && machine.dump() == entries)
        try machine.verify()
    }

    @Test("A batch that writes too much is handed back whole, but a single command never is")
    func longBatch() throws {
        let machine = try KeyValueMachine(in: directory)
        try machine.limitWork(toBytes: 2500)
        let puts = (1...5).map { KeyValueCommand.put("\($0)", String(repeating: "v", count: 1000)) }
        let error = #expect(throws: RunPostponed.self) { try machine.run(from: 1, puts) }
        guard case .tooLong(upTo: 4)? = error else { throw Unexpected("\(String(describing: error))") }
        #expect(try machine.lastApplied == nil && machine.dump().isEmpty && size(".records") == 0)
        #expect(try machine.run(from: 1, [.put("a", String(repeating: "v", count: 9000))]).count == 1)
    }

    @Test("Long reads enlarge the index only within the budget, and the space returns at rest")
    func longReads() throws {
        let machine = try KeyValueMachine(in: directory, mapBytes: 128 << 10)
        try machine.limitWork(toBytes: 512 << 10)
        var views: [ReadView] = []
        for index in 1...300 as ClosedRange<UInt64> {
            if index % 5 == 1 { views.append(try machine.makeReadView()) }
            try machine.run(from: index, [.put("a", "\(index)")])
        }
        let page = Int(getpagesize())
        #expect(try (512 << 10...256 * page).contains(size("index.mdb")))
        views = []
        for _ in 0..<4 { try rest(machine) }
        #expect(try size("index.mdb") <= 32 * page && machine.value("a") == "300")
    }
}
