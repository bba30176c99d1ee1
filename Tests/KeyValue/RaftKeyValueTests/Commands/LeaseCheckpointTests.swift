import Raft
import TestSupport
import Testing

@testable import RaftKeyValue

@Suite("The idle times of leases")
struct LeaseCheckpointTests {
    let directory: TemporaryDirectory
    init() throws { directory = try TemporaryDirectory() }

    private func checkpoint(at index: LogIndex, _ milliseconds: UInt64) -> KeyValueCommand {
        let times: [UInt64: UInt64] = [1: milliseconds, 2: milliseconds, 99: milliseconds]
        return KeyValueCommand(.checkpointLeases(LeaseCheckpoint(at: index, idleMilliseconds: times)))
    }

    private func idle(_ machine: KeyValueMachine) throws -> [UInt64] {
        try machine.reader().leasePage(from: 0, limit: 9).idle
    }

    @Test("They survive a crash, leave the digest alone, and end with a renewal")
    func stored() throws {
        var machine = try KeyValueMachine(in: directory)
        try machine.run(from: 1, [.grant(milliseconds: 5000), .grant(milliseconds: 6000)])
        let digest = machine.stateDigest
        try machine.run(from: 3, term: 2, [checkpoint(at: 2, 1000)])
        machine.abandon()
        machine = try KeyValueMachine(in: directory)
        #expect(try idle(machine) == [1000, 1000] && machine.stateDigest == digest)
        try machine.run(from: 4, term: 2, [checkpoint(at: 3, 2000).by(.member)])
        try machine.run(from: 5, term: 2, [.renewal(of: 1)])
        #expect(try idle(machine) == [0, 2000])
        #expect(try machine.leases().map(\.milliseconds) == [5000, 6000])
    }

    @Test("A state that is rebuilt from the log has them, however its entries are batched", arguments: 0...4)
    func rebuilt(firstCount: Int) throws {
        let machine = try KeyValueMachine(in: directory)
        let commands: [KeyValueCommand] = [
            .grant(milliseconds: 5000), .grant(milliseconds: 6000), .renewal(of: 1), checkpoint(at: 2, 1000),
        ]
        try machine.run(from: 1, Array(commands.prefix(firstCount)))
        try machine.run(from: UInt64(firstCount) + 1, Array(commands.dropFirst(firstCount)))
        #expect(try idle(machine) == [0, 1000])
    }

    @Test("A renewal wins against a checkpoint that was measured before it", arguments: [false, true], [false, true])
    func overtaken(isRenewalFirst: Bool, isOneBatch: Bool) throws {
        let machine = try KeyValueMachine(in: directory)
        try machine.run(from: 1, [.grant(milliseconds: 5000), .grant(milliseconds: 6000)])
        var commands = [checkpoint(at: 2, 1000), .renewal(of: 1)]
        if isRenewalFirst { commands.reverse() }
        try machine.run(from: 3, term: 2, isOneBatch ? commands : [commands[0]])
        if !isOneBatch { try machine.run(from: 4, term: 2, [commands[1]]) }
        #expect(try idle(machine) == [0, 1000])
    }
}
