import Foundation
import Raft
import TestSupport
import Testing

@testable import RaftKeyValue

@Suite("Keys whose new locations are only in the journal")
struct LocationJournalTests {
    let directory: TemporaryDirectory
    init() throws { directory = try TemporaryDirectory(isInMemory: true) }

    private func recentCount(_ machine: KeyValueMachine) throws -> Int {
        try machine.opened().reader().source.recent.count
    }

    private func markerWords() throws -> [Substring] {
        try String(contentsOfFile: directory.file("state/" + CleanShutdownMarker.name), encoding: .utf8)
            .split(whereSeparator: \.isWhitespace)
    }

    private func crash(_ machine: KeyValueMachine, mapBytes: Int = 1 << 20) throws -> KeyValueMachine {
        machine.abandon()
        KeyValueMachine.excuseStart(in: directory.file("state"))
        return try KeyValueMachine(in: directory, mapBytes: mapBytes)
    }

    /// Replaces a key without a change in the history.
    private func overwrite(_ key: [UInt8], _ writer: StateWriter) throws {
        try writer.put(KeyValue(key: key, value: [99], revision: 1, created: 1, version: 1, lease: nil))
    }

    @Test(
        "Random commands match the model through crashes, aborted writes, views, and an index that outgrows the journal",
        arguments: 0..<6 as Range<UInt64>)
    func random(seed: UInt64) throws {
        let mapBytes = [256, 2 * PageSeals.pageBytes, 1 << 17][Int(seed % 3)]
        var machine = try KeyValueMachine(in: directory, mapBytes: mapBytes)
        var source = CommandSource(seed: seed)
        var random = SeededGenerator(seed: ~seed)
        var model = ReferenceModel()
        var mostRecentCount = 0
        for round in 0..<80 {
            let before = model.sorted
            let view = try machine.makeReadView()
            let first = machine.current + 10
            let commands = (0..<UInt64.random(in: 1...20, using: &random)).map { offset -> KeyValueCommand in
                guard round % 20 >= 12 else { return source.next(first + offset) }
                let number = UInt8.random(in: 0..<40, using: &random)
                return .put(key: [97, number] + repeatElement(7, count: 13 * Int(number)), value: [UInt8(round)])
            }
            for (offset, output) in try machine.run(from: first, commands).enumerated() {
                let expected = model.apply(commands[offset], at: first + UInt64(offset))
                if expected != .refused("") { try #require(output == expected, "round \(round)") }
            }
            if !view.live.isEnded { #expect(try view.read { try $0.range(KeyRange(), limit: .max).entries } == before) }
            view.live.end()
            mostRecentCount = max(mostRecentCount, try recentCount(machine))
            let digest = machine.stateDigest
            switch Int.random(in: 0..<10, using: &random) {
            case 0, 1: machine = try crash(machine, mapBytes: mapBytes)
            case 2:
                #expect(throws: CancellationError.self) {
                    try machine.opened().write { writer in
                        for entry in before { try overwrite(entry.key, writer) }
                        try writer.expireJournal(bytes: 2000)
                        throw CancellationError()
                    }
                }
            case 3: try machine.opened().shortenJournal(byBytes: 1)
            case 4: while try machine.clean() {}
            default: break
            }
            try #require(try machine.dump() == model.sorted, "round \(round)")
            #expect(try model.sorted.map { try machine.get($0.key) } == model.sorted)
            #expect(machine.stateDigest == digest)
            try machine.verify()
        }
        #expect(mostRecentCount > 1)
    }

    @Test("A location that a refused command has restored does not return after its key is deleted")
    func restoredLocation() throws {
        let machine = try KeyValueMachine(in: directory)
        try machine.run(from: 1, [.put("a", "1"), .put("b", "1")])
        try machine.run(from: 3, [.put("a", "2")])
        try machine.opened().write { writer in
            let location = try #require(try writer.reader.location(of: [97]))
            try overwrite([97], writer)
            try writer.revert([97], to: location)
        }
        try machine.opened().shortenJournal(byBytes: 1)
        #expect(try recentCount(machine) == 0 && machine.value("a") == "2")
        try machine.run(from: 4, [.delete("a")])
        let again = try crash(machine)
        #expect(try again.value("a") == nil && again.value("b") == "1")
    }

    @Test("Earlier releases accept the marker only if the journal was empty at the stop")
    func marker() throws {
        let machine = try KeyValueMachine(in: directory)
        try machine.run(from: 1, [.put("a", "1")])
        try machine.run(from: 2, [.put("a", "2")])
        #expect(try markerWords().last == "journal")
        let inspection = StateInspection(directory: directory.file("state"), mountID: KeyValueMachine.boot)
        #expect(inspection.map { "\($0)".hasPrefix("whole") } == true)
        let again = try crash(machine)
        #expect(try recentCount(again) == 1)
        try again.close()
        #expect(try markerWords() == ["raft-key-value", "6", "clean", KeyValueMachine.boot[...], "journal"])
        let stopped = try KeyValueMachine(in: directory)
        #expect(try stopped.discardReason == nil && recentCount(stopped) == 1 && stopped.value("a") == "2")
        for _ in 0..<2 { try stopped.maintain() }
        try stopped.close()
        #expect(try markerWords() == ["raft-key-value", "6", "clean", KeyValueMachine.boot[...]])
        let clean = try KeyValueMachine(in: directory)
        #expect(try recentCount(clean) == 0 && clean.value("a") == "2")
    }

    @Test("An idle state empties its journal")
    func idle() throws {
        let machine = try KeyValueMachine(in: directory)
        for index in 1...3 { try machine.run(from: UInt64(index), [.put("a", "\(index)")]) }
        for _ in 0..<2 { try machine.maintain() }
        #expect(try !machine.opened().hasJournal && machine.value("a") == "3")
    }
}
