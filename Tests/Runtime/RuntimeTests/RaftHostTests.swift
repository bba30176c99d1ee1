import Foundation
import RaftActors
import RaftStorage
import TestSupport
import Testing

/// A counter that fails for a negative amount, and blocks for 0 until it is released.
private struct Moody: StateMachine, Codable {
    /// Fails its whole batch. No entry is to blame for that, so the host does not start the replica again.
    static let ruin = Counter.Add(amount: -2)

    private enum CodingKeys: CodingKey { case total }
    private(set) var total = 0
    var gate = DispatchSemaphore(value: 0)
    var onOpen: @Sendable () -> Void = {}

    func open(logEnd: LogID) { onOpen() }

    mutating func apply(_ command: Counter.Add, at id: LogID) throws -> Int {
        guard command.amount >= 0 else { throw Unexpected("a negative amount") }
        if command.amount == 0 { gate.wait() }
        total += command.amount
        return total
    }

    mutating func apply(_ batch: CommandBatch<Counter.Add>, into outputs: inout [Int]) throws {
        var isRuined = false
        try batch.forEachCommand { command, id in
            if command.amount == Self.ruin.amount {
                isRuined = true
            } else {
                outputs.append(try apply(command, at: id))
            }
        }
        if isRuined { throw Unexpected("a ruinous amount") }
    }
}

extension RuntimeLab {
    fileprivate func host<Value: Sendable>(
        _ id: NodeID = 1, of hosts: [NodeID: String] = [1: "127.0.0.1:0"], gate: DispatchSemaphore = .init(value: 0),
        options: HostOptions = HostOptions(), configure: (inout Configuration) -> Void = { $0.maximumKeptEntries = 0 },
        _ body: @escaping @Sendable (RaftHost<Moody>) async throws -> Value
    ) async throws -> Value {
        try await withRaftHost(
            id: id, directory: data(id), listen: hosts[id] ?? "127.0.0.1:0", tls: files(id), hosts: hosts,
            options: options, configure: configure, logger: logger,
            machine: { name in
                guard name != "unmade" else { throw Unexpected("no such machine") }
                return Moody(gate: gate)
            }, body)
    }
}

@Suite("Hosts of many groups", .serialized, .timeLimit(.minutes(20)))
struct RaftHostTests {
    private static let patience = Duration.seconds(200)

    @Test("Groups and their deletion outlive a restart, and bad calls say what is wrong")
    func life() async throws {
        let lab = try RuntimeLab()
        try await lab.host { host in
            for name in ["a", "b", "a"] {
                try await host.create(name, on: [1], timeout: Self.patience)
                _ = try await host.group(name).propose(.init(amount: 2))
            }
            try await host.delete("b", timeout: Self.patience)
        }
        let stopped = try await lab.host { host in
            #expect(host.groupNames == ["a"])
            let total = try await RuntimeLab.propose(.init(amount: 1), host.group("a"))
            #expect(total == 5)
            for (name, hosts, text) in [
                ("b", [1], "was deleted"), ("", [1], "cannot name"), ("a b", [1], "cannot name"),
                ("c", [], "needs different"),
                ("c", [1, 1], "needs different"), ("c", [1, 9], "but not 9"), ("unmade", [1], "no such machine"),
            ] as [(String, [NodeID], String)] {
                let error = await #expect(throws: RaftError.self) {
                    try await host.create(name, on: hosts, timeout: Self.patience)
                }
                #expect(error?.message.contains(text) == true, "\(name) on \(hosts)")
            }
            #expect(throws: RaftError.self) { try host.group("b") }
            await #expect(throws: RaftError.self) { try await host.move("none", from: 1, to: 1) }
            return host
        }
        #expect(await #expect(throws: RaftError.self) { try await stopped.create("c", on: [1]) }?.code == .stopped)
    }

    @Test("A host and a single node refuse each other's directories")
    func directories() async throws {
        let (first, second) = (try RuntimeLab(), try RuntimeLab())
        try await first.host { _ in }
        try await second.run { _ in }
        #expect(await #expect(throws: RaftError.self) { try await first.run { _ in } }?.code == .wrongDirectory)
        #expect(await #expect(throws: RaftError.self) { try await second.host { _ in } }?.code == .wrongDirectory)
    }

    @Test("An entry is skipped in the named group only")
    func skipping() async throws {
        let lab = try RuntimeLab()
        let entry = try await lab.host { host in
            for name in ["bad", "well"] { try await host.create(name, on: [1], timeout: Self.patience) }
            try await eventually("the leaders have logged their notes") { host.status.restingCount == 2 }
            _ = try await host.group("well").propose(.init(amount: 5))
            await #expect(throws: RaftError.self) { try await host.group("bad").propose(Moody.ruin) }
            let last = try host.group("well").status.last
            #expect(try host.group("bad").status.last == last)
            return last
        }
        let error = await #expect(throws: RaftError.self) {
            try await lab.host(configure: { $0.skippedEntries = [entry] }, { _ in })
        }
        #expect(error?.message.contains("options.configuration.skippedEntries") == true)
        var options = HostOptions()
        options.configuration.skippedEntries = ["bad": [entry]]
        let totals = try await lab.host(options: options) { host in
            [
                try await RuntimeLab.propose(.init(amount: 1), host.group("bad")),
                try await RuntimeLab.propose(.init(amount: 1), host.group("well")),
            ]
        }
        #expect(totals == [1, 6])
    }

    @Test("The tools for a stopped host read, skip and replay the entries of one group")
    func skippingOffline() async throws {
        let lab = try RuntimeLab()
        let entry = try await lab.host(
            configure: { _ in },
            { host in
                for name in ["bad", "well", "saved"] { try await host.create(name, on: [1], timeout: Self.patience) }
                try await eventually("the leaders have logged their notes") { host.status.restingCount == 3 }
                for name in ["well", "saved"] { _ = try await host.group(name).propose(.init(amount: 5)) }
                try await host.group("saved").triggerSnapshot()
                await #expect(throws: RaftError.self) { try await host.group("bad").propose(Moody.ruin) }
                return try host.group("bad").status.last
            })
        #expect(throws: RaftError.self) { try replayRaftDirectory(lab.data(1), group: "bad") { Moody() } }
        let log = try OfflineLog(lab.data(1))
        #expect(#expect(throws: RaftError.self) { try log.replica(of: "none") }?.code == .wrongDirectory)
        let refusal = #expect(throws: RaftError.self) { try log.replica(of: "saved").skip(entry) }
        #expect(refusal?.message.contains("has applied") == true)
        #expect(throws: RaftError.self) { try log.replica(of: "bad").skip(LogID(term: 99, index: entry.index)) }
        for _ in 1...2 { #expect(try log.replica(of: "bad").skip(entry).id == entry) }
        log.close()
        for (name, total) in [("bad", 0), ("well", 5), ("saved", 5)] {
            let replay = try replayRaftDirectory(lab.data(1), group: name) { Moody() }
            #expect(replay.state.total == total)
        }
        let totals = try await lab.host { host in
            [
                try await RuntimeLab.propose(.init(amount: 1), host.group("bad")),
                try await RuntimeLab.propose(.init(amount: 1), host.group("well")),
            ]
        }
        #expect(totals == [1, 6])
    }

    @Test("A check of a host's directory finds a missing snapshot, and the other tools need the name of a group")
    func offline() async throws {
        let lab = try RuntimeLab()
        var options = HostOptions()
        options.configuration.maximumLogBytes = 32 << 10
        try await lab.host(options: options) { host in
            try await host.create("a", on: [1], timeout: Self.patience)
            let command = Counter.Add(amount: 1, padding: .init(repeating: 1, count: 4000))
            for _ in 1...200 { _ = try await host.group("a").propose(command) }
            try await host.group("a").triggerSnapshot()
        }
        let check = try DirectoryCheck(lab.data(1))
        #expect(check.isWhole && check.findings.contains { $0.part == "snapshot" }, "\(check.findings)")
        #expect(#expect(throws: RaftError.self) { try OfflineDirectory(lab.data(1)) }?.code == .wrongDirectory)
        let replay = try replayRaftDirectory(lab.data(1), group: "a") { Moody() }
        #expect(replay.state.total == 200)
        try FileManager.default.removeItem(atPath: lab.data(1) + "/groups")
        #expect(try DirectoryCheck(lab.data(1)).findings.filter { $0.state == .damaged }.map(\.part) == ["group"])
        let log = try OfflineLog(lab.data(1))
        defer { log.close() }
        #expect(log.purged.index > 0)
        #expect(#expect(throws: RaftError.self) { try log.skip(log.last) }?.code == .wrongDirectory)
    }

    private static func twoHosts() -> [NodeID: String] {
        let port = 20_000 + 2 * Int.random(in: 0..<3000)
        return [1: "127.0.0.1:\(port)", 2: "127.0.0.1:\(port + 1)"]
    }

    @Test("Creating a group again succeeds after one of its founders was retired")
    func retiredFounder() async throws {
        let (lab, hosts) = (try RuntimeLab(nodes: 1...2), Self.twoHosts())
        try await lab.host(1, of: hosts) { first in
            try await lab.host(2, of: hosts) { second in
                try await first.create("a", on: [1, 2], timeout: Self.patience)
                _ = try await RuntimeLab.propose(.init(amount: 1), first.group("a"))
                try await eventually("the removal", limit: Self.patience) {
                    for host in [first, second] { _ = try? await host.group("a").membership.remove(2) }
                    return try first.group("a").withStatus {
                        $0.role == .leader && $0.configuration?.contains(2) == false
                            && $0.configurationID.index <= $0.commitIndex
                    }
                }
            }
        }
        try await lab.host(1, of: hosts.filter { $0.key == 1 }) {
            try await $0.create("a", on: [1, 2], timeout: Self.patience)
        }
    }

    @Test("A recovery holds after a crash before the old replica has ended")
    func interruptedRecovery() async throws {
        let (lab, hosts) = (try RuntimeLab(nodes: 1...2), Self.twoHosts())
        let cluster = try await lab.host(1, of: hosts) { first in
            try await lab.host(2, of: hosts) { _ in
                try await first.create("a", on: [1, 2], timeout: Self.patience)
                _ = try await RuntimeLab.propose(.init(amount: 3), first.group("a"))
                return try first.group("a").status.cluster
            }
        }
        var generator = RandomSource(seed: .random(in: 0...UInt64.max))
        let directory = try DataDirectory.open(
            lab.data(1), cluster: SharedLog.identity(of: String(cluster.dropLast(2))), node: 1, mode: .existing,
            using: &generator)
        let loop = ThreadLoop(name: "test")
        let log = try SharedLog(directory: directory, maximumBytes: 1 << 20, loop: loop, disk: loop, preparation: nil)
        try log.open(.init(failed: { _ in }, crowded: { _ in }))
        let plan = try log.prepareRecovery(
            of: log.contents.replicas[0].0, settings: Configuration(id: 1, cluster: cluster), machine: { Moody() },
            makePlan: { held, _ in try RecoveryPlan(of: held, incarnation: Incarnation(rawValue: 7), mark: 7) })
        await withCheckedContinuation { done in log.begin(plan, of: "a") { _ in done.resume() } }
        #expect(log.contents.replicas.count == 2)
        loop.stop()
        log.close()
        directory.close()
        for total in 4...5 {
            let found = try await lab.host(1, of: hosts) {
                try await RuntimeLab.propose(.init(amount: 1), $0.group("a"))
            }
            #expect(found == total)
        }
        #expect(try FileManager.default.contentsOfDirectory(atPath: lab.data(1) + "/groups").count == 1)
    }

    @Test("A host is reached at a new address that only it was given")
    func newAddress() async throws {
        let (lab, hosts) = (try RuntimeLab(nodes: 1...2), Self.twoHosts())
        try await lab.host(1, of: [1: hosts[1] ?? "", 2: "127.0.0.1:1"]) { first in
            try await lab.host(2, of: hosts) { _ in try await first.create("a", on: [1, 2], timeout: Self.patience) }
        }
    }

    @Test("A replica that has lost its snapshot is built again by a move to its own host")
    func rebuilding() async throws {
        let lab = try RuntimeLab(nodes: 1...3)
        let port = 26_000 + 3 * Int.random(in: 0..<300)
        let hosts: [NodeID: String] = [1: "127.0.0.1:\(port)", 2: "127.0.0.1:\(port + 1)", 3: "127.0.0.1:\(port + 2)"]
        try await lab.host(1, of: hosts) { first in
            try await lab.host(2, of: hosts) { _ in
                try await lab.host(3, of: hosts) { third in
                    try await first.create("a", on: [1, 2, 3], timeout: Self.patience)
                    _ = try await RuntimeLab.propose(.init(amount: 3), third.group("a"))
                    try await eventually("a purge", limit: Self.patience) {
                        _ = try await RuntimeLab.propose(.init(amount: 1), third.group("a"))
                        try await third.group("a").triggerSnapshot()
                        return try third.group("a").status.purged > 0
                    }
                }
                try FileManager.default.removeItem(atPath: lab.data(3) + "/groups")
                try await lab.host(3, of: hosts) { third in
                    #expect(try third.group("a").status.stopReason?.code == .corrupt)
                    try await first.move("a", from: 3, to: 3, timeout: Self.patience)
                    #expect(try await RuntimeLab.propose(.init(amount: 1), third.group("a")) > 4)
                }
            }
        }
    }

    @Test("A replica that is slow to start holds up the start of no other one")
    func slowStart() async throws {
        let (lab, names) = (try RuntimeLab(), (100..<300).map { "g\($0)" })
        try await lab.host { host in
            try await withThrowingDiscardingTaskGroup { group in
                for name in names { group.addTask { try await host.create(name, on: [1], timeout: Self.patience) } }
            }
        }
        let (lastHasOpened, wasOvertaken) = (DispatchSemaphore(value: 0), Locked(false))
        @Sendable func open(_ name: String) {
            if name == names.last { lastHasOpened.signal() }
            guard name == names.first, lastHasOpened.wait(timeout: .now() + 100) == .success else { return }
            wasOvertaken.withLock { $0 = true }
        }
        try await withRaftHost(
            id: 1, directory: lab.data(1), listen: "127.0.0.1:0", tls: lab.files(1), hosts: [1: "127.0.0.1:0"],
            logger: lab.logger, machine: { name in Moody(onOpen: { open(name) }) }, { _ in })
        #expect(wasOvertaken.withLock { $0 })
    }

    @Test("A group that blocks or fails holds up no other one")
    func neighbours() async throws {
        let gate = DispatchSemaphore(value: 0)
        try await RuntimeLab().host(gate: gate) { host in
            defer { gate.signal() }
            for name in ["slow", "failing", "well"] { try await host.create(name, on: [1], timeout: Self.patience) }
            try host.group("slow").propose(.init(amount: 0)) { _ in }
            await #expect(throws: RaftError.self) { try await host.group("failing").propose(.init(amount: -1)) }
            for total in 1...20 { #expect(try await host.group("well").propose(.init(amount: 1)) == total) }
            try await eventually("the failing group serves again") {
                (try? await host.group("failing").write(.init(amount: 1))) != nil
            }
        }
    }

    @Test("A replica moves by a snapshot, large commands follow, and the group rests and wakes")
    func moving() async throws {
        let (lab, hosts) = (try RuntimeLab(nodes: 1...2), Self.twoHosts())
        try await lab.host(1, of: hosts) { first in
            try await lab.host(2, of: hosts) { second in
                try await first.create("a", on: [1], timeout: Self.patience)
                _ = try await first.group("a").propose(.init(amount: 3))
                try await first.group("a").triggerSnapshot()
                try await second.move("a", from: 2, to: 2, timeout: Self.patience)
                try await eventually("rest", limit: Self.patience) {
                    first.status.restingCount + second.status.restingCount == 2
                }
                let large = Counter.Add(amount: 1, padding: .init(repeating: 1, count: 200_000))
                #expect(try await RuntimeLab.propose(large, second.group("a")) == 4)
                try await first.delete("a", timeout: Self.patience)
                // On a busy machine, the second host may seem silent, and learn it a moment later.
                try await eventually("both replicas end", limit: Self.patience) {
                    first.groupNames + second.groupNames == []
                }
            }
        }
    }
}
