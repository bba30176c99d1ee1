import Raft
import TestSupport
import Testing

@testable import RaftKeyValue

@Suite("Use and limits of users in the state")
struct UserLimitTests {
    let directory: TemporaryDirectory
    init() throws { directory = try TemporaryDirectory(isInMemory: true) }

    private func change(_ change: AccessChange) -> KeyValueCommand {
        KeyValueCommand(.changeAccess(change)).by(.member)
    }
    private func all(_ steps: NestedTransaction.Step...) -> KeyValueCommand {
        .transaction(KeyValueTransaction(NestedTransaction(then: steps)))
    }
    private func value(_ count: Int) -> [UInt8] { Array(repeating: 7, count: count) }
    private func report(_ machine: KeyValueMachine) -> AccessReport {
        machine.published.report(watches: [:], sessions: [:])
    }

    /// Users a and b have the keys that begin with 1 and 2. Only a has limits.
    private func tenants(mapBytes: Int = 1 << 20) throws -> KeyValueMachine {
        let machine = try KeyValueMachine(in: directory, mapBytes: mapBytes)
        let changes: [AccessChange] = [
            .setPrefix(user: "a", [1], .readWrite), .setPrefix(user: "b", [2], .readWrite), .enforce(true),
            .setLimits(user: "a", [.bytes: 1000, .leases: 2]),
        ]
        try machine.run(from: 1, changes.map(change))
        return machine
    }

    /// Applies a command, and returns why it was refused, and why it would have been kept out of the log.
    private func run(_ command: KeyValueCommand, by user: String, _ machine: KeyValueMachine) throws -> (
        applied: String?, foretold: String?
    ) {
        let foretold =
            try machine.published.mayRefuse(StoreCommand(command), by: user)
            ? machine.refusal(of: StoreCommand(command), by: user)?.encoded : nil
        let output = try machine.run(from: machine.current + 1, [command.by(.user(user))])[0]
        guard case .refused(let reason)? = output.reply?.output else { return (nil, foretold) }
        return (reason, foretold)
    }

    /// Compares each user's figures with those of all keys and leases.
    private func checkUse(_ machine: KeyValueMachine) throws {
        let entries = try machine.range(KeyRange(), limit: .max).entries
        var owners: [String?] = []
        try LeaseReader(transaction: machine.reader().transaction).scan { lease in
            owners.append(lease.owner)
            return true
        }
        for user in report(machine).users {
            let writable = machine.published.policy.rules.rights(of: user.name).writable
            let leaseCount = owners.count { $0 == user.name }
            var byteCount = 100 * leaseCount
            for entry in entries where writable.contains(key: entry.key) {
                byteCount += entry.key.count + entry.value.count + 100
                byteCount += 2 * max(0, entry.key.count - 32)
            }
            #expect(user.use[.bytes] == UInt64(byteCount) && user.use[.leases] == UInt64(leaseCount), "\(user.name)")
        }
    }

    @Test("A user at a limit can only shrink, and another user is not affected")
    func limits() throws {
        let machine = try tenants()
        let (bytes, leases) = (RefusalReason.userBytes(limit: 1000), RefusalReason.userLeases(limit: 2))
        let steps: [(KeyValueCommand, String, RefusalReason?)] = [
            (all(.grant(lease: 77, milliseconds: 5000)), "a", nil),
            (all(.grant(lease: 78, milliseconds: 5000), .grant(lease: 79, milliseconds: 5000)), "a", leases),
            (.grant(milliseconds: 5000), "a", nil), (.grant(milliseconds: 5000), "a", leases),
            (.grant(milliseconds: 5000), "b", nil), (.revoke(lease: 77), "a", nil),
            (.put(key: [1], value: value(2000)), "a", nil), (.put(key: [1, 1], value: []), "a", bytes),
            (.grant(milliseconds: 5000), "a", bytes), (all(.put([1], value(2000))), "a", bytes),
            (.compareAndSwap(key: [1, 1], expectation: .absent, value: []), "a", bytes),
            (.compareAndSwap(key: [1], expectation: .absent, value: value(3000)), "a", nil),
            (all(.delete(KeyRange(key: [1])), .put([1, 1], value(2000))), "a", bytes),
            (all(.delete(KeyRange(key: [1])), .put([1, 1], value(1900))), "a", nil),
            (.put(key: [2], value: value(5000)), "b", nil), (.put(key: [1, 1], value: []), "a", nil),
            (.put(key: [1, 2], value: []), "a", nil),
        ]
        for (number, (command, user, reason)) in steps.enumerated() {
            let (applied, foretold) = try run(command, by: user, machine)
            #expect(applied == reason?.encoded && foretold == applied, "step \(number)")
            #expect(applied.map(RefusalReason.init(decoding:)) == reason)
            try checkUse(machine)
        }
    }

    @Test(
        "The figures follow any writes and rules, also after a restart and a restore",
        arguments: 1...4 as ClosedRange<UInt64>)
    func model(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        func number(_ count: Int) -> Int { Int.random(in: 0..<count, using: &random) }
        func key(_ count: Int) -> [UInt8] { (0..<count).map { _ in [1, 2, 255][number(3)] } }
        let machine = try tenants()
        for _ in 0..<200 {
            let (user, lease) = (["a", "b", "c"][number(3)], UInt64(1000 + number(4)))
            if number(4) == 0 {
                let changes: [AccessChange] = [
                    .setPrefix(user: user, key(number(2)), .readWrite),
                    .setPrefix(user: user, key(number(3)), .readWrite),
                    .setPrefix(user: user, key(2), .read), number(3) == 0 ? .deleteUser(user) : .addUser(user),
                    .setLimits(user: user, [.bytes: UInt64(number(4) * 900), .leases: UInt64(number(3))]),
                ]
                try machine.run(from: machine.current + 1, [change(changes[number(changes.count)])])
            }
            let commands: [KeyValueCommand] = [
                .put(key: key(1 + number(2)), value: value(number(300))), .delete(key: key(2)),
                all(.put(key(2) + value(600), [])), all(.put(key(2), value(number(300)), lease: lease)),
                all(.delete(KeyRange(prefix: key(2))), .put(key(1), value(number(600)))),
                all(.grant(lease: lease, milliseconds: 5000)), .revoke(lease: lease),
            ]
            let (command, keys) = (commands[number(commands.count)], try machine.range(KeyRange()))
            let (applied, foretold) = try run(command, by: user, machine)
            if case .revoke = command {
                #expect(try foretold == nil || machine.range(KeyRange()) == keys)
            } else {
                #expect((applied == nil) == (foretold == nil), "\(command)")
            }
            try checkUse(machine)
        }
        let copy = try KeyValueMachine(in: directory, "copy")
        try copy.restore(from: machine, through: .init(machine.current))
        #expect(report(copy) == report(machine) && copy.stateDigest == machine.stateDigest)
        try machine.close()
        #expect(report(try KeyValueMachine(in: directory)) == report(copy))
    }

    @Test("A batch that is repeated with a larger index counts once")
    func repeatedBatch() throws {
        let machine = try tenants(mapBytes: 256 << 10)
        let mapBytes = try machine.opened().index.mapBytes
        let keys = (0..<800).map { [2] + Array("\($0)".utf8) + value(400) }
        try machine.run(from: 5, keys.map { KeyValueCommand.put(key: $0, value: []).by(.user("b")) })
        #expect(try machine.opened().index.mapBytes > mapBytes)
        try checkUse(machine)
    }

    @Test("What release 0.3.0 cannot read needs version 4, and its own entries keep their effect")
    func versions() throws {
        let role = "system:team@a/b"
        for command in [
            change(.adding(role: role)), change(.setLimits(user: "a", [.watches: 1])),
            KeyValueCommand(.refuse("no")).by(.user("a")),
        ] {
            var bytes: [UInt8] = []
            command.encode(into: &bytes)
            #expect(try KeyValueCommand(decoding: bytes[...]) == command && command.requiredVersion == 4)
        }
        #expect(change(.adding(role: "team")).requiredVersion == 3)
        #expect(throws: AccessChange.Refusal.invalidName) { try AccessRules().applying(.addRole(role)) }
        for name in ["", "a\nb", "é", String(repeating: "a", count: 256)] {
            #expect(throws: AccessChange.Refusal.invalidRoleName) { try AccessRules().applying(.adding(role: name)) }
        }
        let rules = try AccessRules().applying(.adding(role: role)).applying(.addUser("a")).applying(
            .setLimits(user: "a", [.bytes: 5]))
        #expect(try AccessRules(decoding: rules.encoded()[...]) == rules)
        #expect(try rules.applying(.setLimits(user: "a", [.bytes: 0])).encoded().first == 1)
    }
}
