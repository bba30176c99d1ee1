import Raft
import TestSupport
import Testing

@testable import RaftKeyValue

@Suite("The digest of the key-value state")
struct StateSumTests {
    let directory: TemporaryDirectory
    init() throws { directory = try TemporaryDirectory(isInMemory: true) }

    private let commands: [KeyValueCommand] = [
        .put("a", "1"), .put("b", "2"), .grant(milliseconds: 5000), .put("a", "3"), .delete("b"),
    ]

    @Test("The digest does not depend on how commands are batched, and differs if any part of the state differs")
    func same() throws {
        let (one, many) = (try KeyValueMachine(in: directory, "one"), try KeyValueMachine(in: directory, "many"))
        #expect(one.stateDigest != nil && one.stateDigest == many.stateDigest)
        try one.run(from: 1, commands)
        for (offset, command) in commands.enumerated() { try many.run(from: UInt64(offset) + 1, [command]) }
        #expect(one.stateDigest == many.stateDigest)
        var seen: Set<UInt64?> = [one.stateDigest]
        let others: [[KeyValueCommand]] = [
            [.put("a", "4")], [.put("a", "3")], [.delete("a")], [.put("c", "")], [.revoke(lease: 3)],
            [.compact(through: 4)],
        ]
        for (number, other) in others.enumerated() {
            let machine = try KeyValueMachine(in: directory, "other-\(number)")
            try machine.run(from: 1, commands + other)
            #expect(seen.insert(machine.stateDigest).inserted, "\(other)")
        }
    }

    @Test("A state of an earlier version gets a digest with its next snapshot, and keeps it up to date")
    func earlierVersion() throws {
        let (old, new) = (try KeyValueMachine(in: directory, "old"), try KeyValueMachine(in: directory, "new"))
        for machine in [old, new] { try machine.run(from: 1, commands) }
        try old.forgetDigest()
        #expect(old.stateDigest == nil)
        // Changes before, during and after the writing of the snapshot are counted once.
        for machine in [old, new] { try machine.run(from: 6, [.put("a", "5"), .put("d", "6")]) }
        let snapshot = try old.snapshot()
        for machine in [old, new] { try machine.run(from: 8, [.delete("d"), .put("e", "7")]) }
        #expect(old.stateDigest == nil)
        try snapshot.write { _ in }
        #expect(old.stateDigest != nil && old.stateDigest == new.stateDigest)
        for machine in [old, new] { try machine.run(from: 10, [.put("e", "8")]) }
        #expect(old.stateDigest == new.stateDigest)
        try old.checkSum()
        try old.close()
        #expect(try KeyValueMachine(in: directory, "old").stateDigest == new.stateDigest)
    }

    @Test("The digest of a small state is computed when it is opened")
    func smallState() throws {
        let machine = try KeyValueMachine(in: directory)
        try machine.run(from: 1, commands)
        let digest = machine.stateDigest
        try machine.forgetDigest()
        try machine.close()
        #expect(try KeyValueMachine(in: directory).stateDigest == digest)
    }

    @Test("The applied index of a state can be read while no process uses it")
    func applied() throws {
        #expect(try KeyValueMachine.applied(in: directory.file("none")) == nil)
        let machine = try KeyValueMachine(directory: directory.file("state"))
        try machine.run(from: 1, commands)
        try machine.close()
        #expect(try KeyValueMachine.applied(in: directory.file("state")) == 5)
    }
}
