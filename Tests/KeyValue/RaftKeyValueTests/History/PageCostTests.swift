import Foundation
import Raft
import TestSupport
import Testing

@testable import RaftKeyValue

@Suite("What a page with a count costs")
struct PageCostTests {
    let directory: TemporaryDirectory
    init() throws { directory = try TemporaryDirectory(isInMemory: true) }

    @Test("Keys are counted without visiting them, now and in the past")
    func counts() throws {
        let machine = try KeyValueMachine(in: directory)
        func key(_ number: Int) -> [UInt8] { number.bigEndianBytes + [UInt8](repeating: 0, count: 200) }
        try machine.run(from: 1, (0..<1000).map { .put(key: key($0 * 7 % 1000), value: []) })
        try machine.run(from: 1001, (500..<530).map { .delete(key: key($0)) })
        for (from, upTo) in [(0, 2000), (1, 999), (17, 19), (490, 510), (510, 520), (520, 777), (999, 1000)] {
            for revision in [1000, 1010, 1030] {
                let query = KeyQuery(
                    KeyRange(from: key(from), upTo: key(upTo)), revision: UInt64(revision), limit: 1,
                    includesCount: true)
                let expected = (from..<min(upTo, 1000)).count { !(500..<revision - 500).contains($0) }
                #expect(
                    try machine.reader(maximumBytes: 8000).read(query, maximumBytes: .max).count == UInt64(expected))
            }
        }
    }

    @Test(
        "A page in the past reads no other values, whether they were kept, replaced, deleted or created",
        arguments: [4, 4096])
    func values(runCount: Int) throws {
        let machine = try KeyValueMachine(in: directory, indexRunCount: runCount)
        func put(_ key: [UInt8], isRead: Bool = false) -> KeyValueCommand {
            .put(key: key, value: Array((isRead ? "" : "unread").utf8) + [UInt8](repeating: 0, count: 70_000))
        }
        try machine.run(from: 1, (1...12).map { put([$0], isRead: $0 <= 2) })
        let created = (0..<4).map { put([1, $0], isRead: $0 == 0) }
        try machine.run(
            from: 13,
            created + [put([1]), put([5]), put([5]), .delete(key: [6]), .delete(key: [2]), put([2]), put([20])])
        let query = KeyQuery(KeyRange(), revision: 12, limit: 1, includesCount: true)
        let first = try machine.read(query)
        #expect(first.count == 12 && first.entries.map(\.revision) == [1] && first.hasMore)
        // From here on, reading any other value fails.
        for name in RecordFiles.names(in: directory.file("state")) {
            let url = URL(fileURLWithPath: directory.file("state/" + name))
            let (file, bytes) = (try FileHandle(forUpdating: url), try Data(contentsOf: url))
            var start = 0
            while let found = bytes.range(of: Data("unread".utf8), in: start..<bytes.count) {
                try file.seek(toOffset: UInt64(found.lowerBound))
                try file.write(contentsOf: [0])
                start = found.upperBound
            }
            try file.close()
        }
        #expect(try machine.read(query) == first)
        #expect(throws: DamagedState.self) { try machine.get([7]) }
    }

    @Test("Counts are right for old views, and when the changes do not fit into memory", arguments: [0, 1500, 1 << 20])
    func memory(maximumBytes: Int) throws {
        let machine = try KeyValueMachine(in: directory, mapBytes: 8 << 20, indexRunCount: 8)
        try machine.opened().reader().source.outlines = (
            HistoryOutline(.puts, maximumBytes: maximumBytes), HistoryOutline(.replacements, maximumBytes: maximumBytes)
        )
        var random = SeededGenerator(seed: 1)
        var (keys, counts, views) = (Set<UInt8>(), [0], [ReadView]())
        for revision in 1...UInt64(150) {
            let (key, deletes) = (UInt8.random(in: 0..<20, using: &random), Bool.random(using: &random))
            try machine.run(from: revision, [deletes ? .delete(key: [key]) : .put(key: [key], value: [])])
            if deletes { keys.remove(key) } else { keys.insert(key) }
            counts.append(keys.count)
            views = views.suffix(5) + [try machine.makeReadView()]
            try views.randomElement(using: &random)?.read { state in
                let past = UInt64.random(in: 1...state.current, using: &random)
                let result = try state.read(
                    KeyQuery(KeyRange(), revision: past, limit: 1, includesCount: true), maximumBytes: .max)
                #expect(result.count == UInt64(counts[Int(past)]), "\(past) from \(state.current)")
            }
        }
    }
}
