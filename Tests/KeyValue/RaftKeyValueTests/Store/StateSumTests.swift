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

    @Test("The digest is the one that release 0.2.0 computes, so members of both can be compared")
    func released() throws {
        let machine = try KeyValueMachine(in: directory)
        try machine.run(from: 1, [.put("a", "1"), .put("b", "2"), .grant(milliseconds: 5000), .put("a", "3")])
        #expect(machine.stateDigest == 0xDA42_8929_C8F1_D103)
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
