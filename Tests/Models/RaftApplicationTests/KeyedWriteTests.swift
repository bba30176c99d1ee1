import Raft
import RaftApplication
import TestSupport
import Testing

@testable import RaftSimulation

private enum Order: ReplicatedCommand, Codable {
    case place(Set<Int>)
    case open
    case close
}

/// Its outputs are the number of orders.
private protocol Counting: StateMachine where Command == Order, Output == Int {
    init()
    var count: Int { get }
}

private struct PlainOrders: Counting, Codable {
    var count = 0

    mutating func apply(_ order: Order, at id: LogID) -> Int {
        count += 1
        return count
    }
}

private struct AppliedOrders: ReplicatedApplication, Counting, Codable {
    var count = 0

    mutating func apply(_ order: Order, in context: inout ApplicationContext<Self>) -> Int {
        count += 1
        return count
    }
}

private struct SessionlessOrders: StateMachine, Codable {
    static let sessions = SessionSupport.none
    var count = 0

    mutating func apply(_ order: Order, at id: LogID) { count += 1 }
}

private func code(of call: () throws -> some Any) -> RaftError.Code? {
    do { _ = try call() } catch { return (error as? RaftError)?.code }
    return nil
}

private struct NoRoom: KeyRoom {
    func hasRoom(besideKeyBytes keyBytes: Int) -> Bool { false }
}

@Suite("Writes with idempotency keys in a cluster")
struct KeyedWriteTests {
    @Test(
        "A repetition gets the first reply and entry after faults, snapshots and new members",
        arguments: firstUnlessExhaustive(1...3))
    func faults(seed: Int) throws {
        try repeatThroughFaults(PlainOrders.self, seed: UInt64(seed))
        try repeatThroughFaults(AppliedOrders.self, seed: UInt64(seed))
    }

    private func repeatThroughFaults<Machine: Counting>(_: Machine.Type, seed: UInt64) throws {
        let cluster = try TestCluster(seed: seed) { Machine() }
        var first: [(output: Int, id: LogID)] = []
        for round in 0..<4 {
            for _ in 0..<4 { first.append(try cluster.writeWithID(.place([first.count]), key: "k\(first.count)")) }
            try cluster.runWithFaults(for: .seconds(6)) { _ in .open }
            if round == 1 {
                try cluster.addNode()
                try cluster.removeNode(1)
            }
            for node in cluster.members where round == 2 { try cluster.restart(node) }
            let count = try cluster.query { $0.count }
            for (number, written) in first.enumerated() {
                #expect(try cluster.writeWithID(.place([number]), key: "k\(number)") == written)
            }
            #expect(try cluster.queryEverywhere { $0.count } == [count, count, count])
        }
    }

    @Test(
        "A caller that repeats each write until it has a reply applies each once, while leaders crash", arguments: 1...3
    )
    func lostReplies(seed: Int) throws {
        let cluster = try TestCluster(seed: UInt64(seed)) { PlainOrders() }
        try cluster.write(.open)
        var unknownCount = 0
        for number in 0..<12 {
            do {
                try cluster.write(.place([number]), key: "k\(number)", timeout: .microseconds(100 << (number / 2)))
            } catch let error as RaftError where error.outcome == .unknown {
                unknownCount += 1
            } catch let error as RaftError {
                #expect(error.code == .deadlineExceeded)
            }
            try cluster.restart(cluster.leader())
            #expect(try cluster.write(.place([number]), key: "k\(number)") == number + 2)
        }
        #expect(unknownCount > 0)
    }

    @Test("A key belongs to its caller, and is refused for another command")
    func callers() throws {
        try separateCallers(PlainOrders.self)
        try separateCallers(AppliedOrders.self)
    }

    private func separateCallers<Machine: Counting>(_: Machine.Type) throws {
        let cluster = try TestCluster { Machine() }
        let callers = [nil, "raft://test/client/ann", "raft://test/client/bob"]
        for _ in 0..<2 { #expect(try callers.map { try cluster.write(.open, key: "k", as: $0) } == [1, 2, 3]) }
        for _ in 0..<6 { #expect(code { try cluster.write(.close, key: "k") } == .keyReused) }
        #expect(try cluster.write(.place(Set(0..<50)), key: "set") == 4)
        #expect(try cluster.write(.place(Set((0..<50).reversed())), key: "set") == 4)
        for key in ["", String(repeating: "é", count: 128)] {
            #expect(code { try cluster.write(.open, key: key) } == .invalidConfiguration)
        }
        #expect(try cluster.query { $0.count } == 4)
    }

    @Test("A key lasts for its lifetime, whichever member leads")
    func lifetime() throws {
        let cluster = try TestCluster { PlainOrders() }
        try cluster.write(.open, key: "k")
        try cluster.skipTime(by: .seconds(24 * 3600 - 120))
        try cluster.restart(cluster.leader())
        #expect(try cluster.write(.open, key: "k") == 1)
        try cluster.skipTime(by: .seconds(120))
        #expect(try cluster.write(.open, key: "k") == 2)
    }

    @Test("A full cluster refuses new keys and forgets none, and takes writes without a key")
    func full() throws {
        let cluster = try TestCluster { PlainOrders() }
        func setRoom(_ hasRoom: Bool) {
            for member in cluster.guest.members.values {
                member.programNode?.keyRoom.withLock { $0 = hasRoom ? nil : NoRoom() }
            }
        }
        let count = 20
        for number in 0..<count { try cluster.write(.open, key: "k\(number)") }
        setRoom(false)
        #expect(code { try cluster.write(.open, key: "new") } == .noMemory)
        for number in 0..<count { #expect(try cluster.write(.open, key: "k\(number)") == number + 1) }
        #expect(try cluster.write(.open) == count + 1)
        setRoom(true)
        #expect(try cluster.write(.open, key: "new") == count + 2)
    }

    @Test("A cluster that 0.8.0 could still join refuses a key, and so does a machine without sessions")
    func unsupported() throws {
        let old = try TestCluster(configure: { $0.environment.supportedVersion = .lowest }, machine: { PlainOrders() })
        #expect(code { try old.write(.open, key: "k") } == .unsupportedByMembers)
        #expect(try old.write(.open) == 1)

        let sessionless = try TestCluster { SessionlessOrders() }
        let error = #expect(throws: RaftError.self) { try sessionless.write(.open, key: "k") }
        #expect(error?.message.contains("return .kept") == true && error?.outcome == .nothingHappened)
    }
}
