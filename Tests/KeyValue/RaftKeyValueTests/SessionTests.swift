import Foundation
import Raft
import RaftKeyValue
import TestSupport
import Testing

@testable import RaftKeyValue

/// A state machine with its own files must always have the sessions that belong to its state.
@Suite("Sessions in the key-value state")
struct SessionTests {
    let directory: TemporaryDirectory
    init() throws { directory = try TemporaryDirectory() }

    private func run(
        _ machine: KeyValueMachine, from first: UInt64, _ commands: [KeyValueCommand], keeping rows: [SessionRecord]
    ) throws {
        var builder = EntryBatch.Builder(first: LogIndex(first), term: 1)
        for command in commands {
            var bytes: [UInt8] = []
            command.encode(into: &bytes)
            builder.append(.command, bytes)
        }
        guard let batch = builder.finish() else { throw Unexpected("no commands to apply") }
        var outputs: [KeyValueOutput] = []
        try machine.apply(CommandBatch([batch]), into: &outputs) { outputs in
            #expect(outputs.count == commands.count)
            return rows
        }
    }

    private func row(_ key: [UInt8], _ value: [UInt8]?) -> SessionRecord { SessionRecord(key: key, value: value) }

    @Test("Session rows are stored with the values, can be replaced and removed, and survive a restart")
    func kept() throws {
        let machine = try KeyValueMachine(in: directory)
        #expect(try machine.keptSessions().isEmpty)
        try run(machine, from: 1, [.put("a", "1")], keeping: [row([2], [9]), row([1], [8, 8]), row([1, 0], [])])
        try run(machine, from: 2, [.put("b", "1")], keeping: [row([1], [7]), row([2], nil), row([3], nil)])
        let rows = [row([1], [7]), row([1, 0], [])]
        #expect(try machine.keptSessions() == rows)
        try machine.close()
        let again = try KeyValueMachine(in: directory)
        #expect(try again.keptSessions() == rows && again.value("b") == "1")
        // The sessions are discarded together with their state.
        try again.discard(ifAbove: LogID(term: 1, index: 1))
        #expect(try again.keptSessions().isEmpty && again.lastApplied == nil)
    }

    @Test("A write that is restarted on a larger map stores its session rows once")
    func grows() throws {
        let machine = try KeyValueMachine(in: directory, mapBytes: 1 << 16)
        let value = String(repeating: "v", count: 100_000)
        try run(
            machine, from: 1, (0..<20).map { .put("key\($0)", value) },
            keeping: [row([1], [UInt8](repeating: 3, count: 50_000))])
        #expect(try machine.keptSessions().map(\.value?.count) == [50_000])
    }

    @Test("Every output survives encoding and decoding, and other bytes are refused")
    func outputs() throws {
        let outputs: [KeyValueOutput] = [
            .done(revision: 7, previous: nil), .done(revision: .max, previous: 3), .unchanged(current: nil),
            .unchanged(current: 5), .refused(""), .refused("the key is empty ü"),
        ]
        for output in outputs {
            var bytes: [UInt8] = []
            output.encode(into: &bytes)
            #expect(try KeyValueOutput(decoding: bytes[...]) == output)
        }
        for bytes in [[], [4], [1], [1, 0, 0, 0, 0, 0, 0, 0, 0], [2, 1]] as [[UInt8]] {
            #expect(throws: RaftError.self) { try KeyValueOutput(decoding: bytes[...]) }
        }
    }
}
