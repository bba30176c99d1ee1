import Raft
import TestSupport
import Testing

@testable import RaftKeyValue

@Suite("Permissions in the state")
struct PermissionTests {
    let directory: TemporaryDirectory
    init() throws { directory = try TemporaryDirectory(isInMemory: true) }

    private func change(_ change: AccessChange) -> KeyValueCommand {
        KeyValueCommand(.changeAccess(change)).by(.member)
    }

    private func put(_ key: [UInt8], lease: UInt64) -> KeyValueCommand {
        .transaction(KeyValueTransaction(NestedTransaction(then: [.put(key, [1], lease: lease)])))
    }

    /// Users a and b have the keys that begin with 1 and 2. The next revision is 4.
    private func tenants() throws -> KeyValueMachine {
        let machine = try KeyValueMachine(in: directory)
        try machine.run(
            from: 1,
            [
                change(.setPrefix(user: "a", [1], .readWrite)), change(.setPrefix(user: "b", [2], .readWrite)),
                change(.enforce(true)),
            ])
        return machine
    }

    private func isAllowed(_ command: KeyValueCommand, by user: String, in machine: KeyValueMachine) throws -> Bool {
        let output = try machine.run(from: machine.current + 1, [command.by(.user(user))])[0]
        guard case .refused(let reason)? = output.reply?.output else { return true }
        #expect(AccessDenied(decoding: reason) != nil, "\(reason)")
        return false
    }

    @Test("A command without a caller is refused, because its node may not have known the rules")
    func withoutCaller() throws {
        let machine = try tenants()
        let put = KeyValueCommand.put(key: [1], value: [1])
        let refused = KeyValueOutput.refused(RefusalReason.noCaller.encoded)
        let outputs = try machine.run(from: 4, [put, put.by(.unnamed), change(.enforce(false)), put])
        #expect(outputs[0] == refused && outputs[1].reply?.output == refused)
        #expect(outputs[3] == .done(revision: 7, previous: nil))
    }

    @Test(
        "A lease belongs to its owner while it is empty, and then to those who may write its keys",
        arguments: [1, 600, 5000])
    func leases(keyBytes: Int) throws {
        let machine = try tenants()
        let (ownKey, otherKey) = ([UInt8](repeating: 1, count: keyBytes), [UInt8](repeating: 2, count: keyBytes))
        #expect(try isAllowed(.grant(milliseconds: 5000), by: "a", in: machine))
        for _ in 0..<2 {
            #expect(try !isAllowed(put(otherKey, lease: 4), by: "b", in: machine))
            #expect(try !isAllowed(.revoke(lease: 4), by: "b", in: machine))
            #expect(try isAllowed(put(ownKey, lease: 4), by: "a", in: machine))
        }
        #expect(try !isAllowed(.grant(milliseconds: 5000), by: "nobody", in: machine))
        try machine.run(
            from: machine.current + 1,
            [change(.setPrefix(user: "a", ownKey, .read)), change(.setPrefix(user: "b", [1], .readWrite))])
        #expect(try !isAllowed(.revoke(lease: 4), by: "a", in: machine))
        #expect(try isAllowed(.revoke(lease: 4), by: "b", in: machine))
        #expect(try machine.dump().isEmpty)
    }

    @Test("Rules and owners survive a restart, a snapshot and a restore, and count in the digest")
    func kept() throws {
        var machine = try tenants()
        #expect(try isAllowed(.grant(milliseconds: 5000), by: "a", in: machine))
        try machine.close()
        machine = try KeyValueMachine(in: directory)
        for takeover in [nil, StateTakeover(start: 100, last: 4, committedThrough: 4)] {
            machine.takeover = takeover
            let other = try KeyValueMachine(in: directory, takeover == nil ? "copy" : "restored")
            try other.restore(from: machine, through: takeover == nil ? 4 : 100)
            #expect(takeover != nil || other.stateDigest == machine.stateDigest)
            #expect(try !isAllowed(.revoke(lease: 4), by: "b", in: other))
            #expect(try !isAllowed(.put(key: [1], value: []), by: "b", in: other))
            #expect(try isAllowed(put([1], lease: 4), by: "a", in: other))
        }
        let digest = machine.stateDigest
        try machine.run(from: 5, [change(.deleteUser("b"))])
        #expect(machine.stateDigest != digest)
    }

    @Test("A confined user stays so in a snapshot, and without its rules; other users keep their keys and leases")
    func confined() throws {
        let machine = try KeyValueMachine(in: directory)
        let outside = KeyValueCommand.put(key: [2], value: [])
        let outputs = try machine.run(from: 1, [change(.confine(user: "a", [1], .readWrite)), outside])
        #expect(outputs[1] == .refused(RefusalReason.noCaller.encoded))
        #expect(try isAllowed(.grant(milliseconds: 5000), by: "b", in: machine))
        let copy = try KeyValueMachine(in: directory, "copy")
        try copy.restore(from: machine, through: 3)
        #expect(copy.stateDigest == machine.stateDigest)
        #expect(try isAllowed(outside, by: "b", in: copy))
        #expect(try !isAllowed(.revoke(lease: 3), by: "a", in: copy))
        for removal in [AccessChange.removePrefix(user: "a", [1]), .deleteUser("a")] {
            try copy.run(from: copy.current + 1, [change(removal)])
            #expect(try !isAllowed(outside, by: "a", in: copy))
        }
    }

    @Test("The changes in older logs confine nobody, and leave rules that 0.8.0 can read")
    func olderLogs() throws {
        let machine = try KeyValueMachine(in: directory)
        let changes: [AccessChange] = [.setPrefix(user: "a", [1], .readWrite), .enforce(true), .enforce(false)]
        for older in changes {
            try machine.run(from: machine.current + 1, [change(older)])
            #expect(machine.published.policy.rules.encoded().first == 1)
        }
        #expect(try isAllowed(.put(key: [2], value: []), by: "a", in: machine))
    }

    @Test("Commands of the server and their replies keep their encoding, and need version 3")
    func coding() throws {
        let changes: [AccessChange] = [
            .enforce(true), .setPrefix(user: "u", [], .denied), .removePrefix(user: "u", [1]), .addUser("u"),
            .deleteUser("u"),
            .grantRole(user: "u", "r"), .revokeRole(user: "u", "r"), .addRole("r"), .deleteRole("r"),
            .grantPermission(role: "r", .init(KeyRange(from: [1]), .writeOnly)),
            .revokePermission(role: "r", KeyRange(key: [1])),
        ]
        let machine = try KeyValueMachine(in: directory)
        for command in changes.map(change) + [put([1], lease: 1).by(.unnamed), KeyValueCommand(.raiseRevision(9))] {
            var (bytes, outputBytes) = ([UInt8](), [UInt8]())
            command.encode(into: &bytes)
            #expect(try KeyValueCommand(decoding: bytes[...]) == command && command.requiredVersion == 3)
            let output = try machine.run(from: (machine.lastApplied?.index.rawValue ?? 0) + 1, [command])[0]
            output.encode(into: &outputBytes)
            #expect(try KeyValueOutput(decoding: outputBytes[...]) == output)
        }
        var bytes: [UInt8] = []
        KeyValueCommand.delete(key: [7]).by(.user("a")).encode(into: &bytes)
        #expect(bytes == [8, 9, 18, 1, 97, 26, 5, 8, 2, 18, 1, 7])
        bytes = []
        KeyValueCommand.delete(key: [7]).by(.member).by(.user("a")).encode(into: &bytes)
        #expect(throws: RaftError.self) { try KeyValueCommand(decoding: bytes[...]) }
    }
}
