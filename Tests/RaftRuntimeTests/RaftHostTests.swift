import Foundation
import RaftRuntime
import TestSupport
import Testing

/// A counter that fails for a negative amount, and blocks for 0 until it is released.
private struct Moody: StateMachine, Codable {
    private enum CodingKeys: CodingKey { case total }
    private(set) var total = 0
    var gate = DispatchSemaphore(value: 0)

    mutating func apply(_ command: Counter.Add, at id: LogID) throws -> Int {
        guard command.amount >= 0 else { throw Unexpected("a negative amount") }
        if command.amount == 0 { gate.wait() }
        total += command.amount
        return total
    }
}

extension RuntimeLab {
    fileprivate func host<Value: Sendable>(
        _ id: NodeID = 1, of hosts: [NodeID: String] = [1: "127.0.0.1:0"], gate: DispatchSemaphore = .init(value: 0),
        _ body: @escaping @Sendable (RaftHost<Moody>) async throws -> Value
    ) async throws -> Value {
        try await withRaftHost(
            id: id, directory: data(id), listen: hosts[id] ?? "127.0.0.1:0", tls: files(id), hosts: hosts,
            configure: { $0.maximumKeptEntries = 0 }, logger: logger,
            machine: { name in
                guard name != "unmade" else { throw Unexpected("no such machine") }
                return Moody(gate: gate)
            }, body)
    }
}

@Suite("Hosts of many groups", .serialized, .timeLimit(.minutes(10)))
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

    @Test("A group that blocks or fails holds up no other one")
    func neighbours() async throws {
        let gate = DispatchSemaphore(value: 0)
        try await RuntimeLab().host(gate: gate) { host in
            defer { gate.signal() }
            for name in ["slow", "failing", "well"] { try await host.create(name, on: [1], timeout: Self.patience) }
            try host.group("slow").propose(.init(amount: 0)) { _ in }
            await #expect(throws: RaftError.self) { try await host.group("failing").propose(.init(amount: -1)) }
            for total in 1...20 { #expect(try await host.group("well").propose(.init(amount: 1)) == total) }
            try await eventually("the count of stopped groups") { host.status.stoppedCount == 1 }
            try await host.delete("failing", force: true, timeout: Self.patience)
        }
    }

    @Test("A replica moves by a snapshot, large commands follow, and the group rests and wakes")
    func moving() async throws {
        let lab = try RuntimeLab(nodes: 1...2)
        let port = 20_000 + 2 * Int.random(in: 0..<3000)
        let hosts: [NodeID: String] = [1: "127.0.0.1:\(port)", 2: "127.0.0.1:\(port + 1)"]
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
                #expect(first.groupNames + second.groupNames == [])
            }
        }
    }
}
