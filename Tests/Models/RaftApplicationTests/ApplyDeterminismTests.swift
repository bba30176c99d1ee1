import Foundation
import RaftApplication
import RaftSimulation
import Testing

private struct Shop: ReplicatedApplication, Codable {
    enum Command: ReplicatedCommand, Codable {
        case nothing, date, uuid, order, answer, timers, effects, random
        case fill(Int)
    }
    typealias Effect = String
    var stock: [String: Int] = [:]
    var queue: [String] = []
    var ids: [UUID] = []
    var opened: Date?

    mutating func apply(_ command: Command, in context: inout Context) -> [String] {
        switch command {
        case .nothing: break
        case .fill(let count): for number in 0..<count { stock["item \(number)"] = number }
        case .date: opened = Date()
        case .uuid: ids.append(UUID())
        case .order: queue = Array(stock.keys)
        case .answer: return Array(stock.keys)
        case .timers: for name in stock.keys { context.setTimer(name, after: .seconds(60)) }
        case .effects: for name in stock.keys { context.request(name) }
        case .random:
            ids += [UUID(uuid: context.random.uuid()), UUID(uuid: context.random.uuid())]
            context.setTimer("again", after: .zero)
        }
        return ["done"]
    }

    mutating func fire(_ name: String, in context: inout Context) { ids.append(UUID(uuid: context.random.uuid())) }
}

@Suite("TestCluster finds an apply that is not deterministic")
struct ApplyDeterminismTests {
    private func failure(_ body: () throws -> Void) -> String {
        #expect(throws: RaftError.self, performing: body)?.message ?? ""
    }

    @Test(
        "It names the first command and field that differ",
        arguments: [
            (Shop.Command.date, "state.opened is "), (.uuid, "state.ids[0] is "), (.order, "state.queue["),
            (.answer, "output["), (.timers, "timers["),
        ])
    fileprivate func names(command: Shop.Command, field: String) throws {
        let cluster = try TestCluster { Shop() }
        try cluster.write(.fill(30))
        let message = failure {
            try cluster.write(command)
            _ = try cluster.query { $0.queue }
        }
        #expect(message.contains("(\(command)): \(field)"), "\(message)")
    }

    @Test("Effects may be requested in the order of a dictionary")
    func effects() throws {
        let cluster = try TestCluster { Shop() }
        try cluster.write(.fill(30))
        #expect(try cluster.write(.effects) == ["done"])
        #expect(try cluster.query { $0.stock.count } == 30)
    }

    @Test("Different initial states fail, unless the comparison is off")
    func initial() throws {
        let message = failure { try TestCluster { Shop(ids: [UUID()]) }.write(.nothing) }
        #expect(message.contains("before the first command: state.ids[0]"))
        let cluster = try TestCluster(configure: { $0.comparesCodableStates = false }, machine: { Shop(ids: [UUID()]) })
        #expect(try cluster.write(.uuid) == ["done"])
    }

    @Test("An object with two references, which a snapshot makes two objects, is named")
    func sharedObject() throws {
        final class Account: Codable, @unchecked Sendable {
            // @unchecked: a TestCluster has one thread.
            var total = 0
        }
        struct Bank: StateMachine, Codable {
            var accounts = Array(repeating: Account(), count: 2)
            func apply(_ command: Shop.Command, at id: LogID) { accounts[0].total += 1 }
        }
        let message = failure { try TestCluster { Bank() }.write(.nothing) }
        #expect(message.contains("one Account is referred to twice, in `accounts`"), "\(message)")
    }

    @Test("A large state is compared less often, unless the test asks for every entry", arguments: [false, true])
    func large(comparesEveryEntry: Bool) throws {
        let cluster = try TestCluster(nodeCount: 2) {
            $0.snapshotPolicy.entryCount = nil
        } machine: {
            Shop(queue: Array(repeating: "", count: 5000))
        }
        cluster.comparesEveryEntry = comparesEveryEntry
        for _ in 0..<22 { try cluster.write(.nothing) }
        let message = failure {
            try cluster.write(.uuid)
            for _ in 0..<60 { try cluster.write(.nothing) }
        }
        #expect(message.contains("state.ids[0]"))
        #expect(message.contains(comparesEveryEntry ? "(uuid)" : "set comparesEveryEntry"), "\(message)")
    }

    @Test("context.random is the same on all members and after faults, and new for each call")
    func random() throws {
        let cluster = try TestCluster { Shop() }
        try cluster.write(.fill(10))
        let done = try cluster.runWithFaults(for: .seconds(6)) { _ in .random }
        try cluster.restart(1)
        try cluster.advance(by: .seconds(3))
        let ids = try cluster.queryEverywhere { $0.ids }
        #expect(done.first?.output == ["done"] && ids[0].count > 2 * done.count)
        #expect(Set(ids).count == 1 && Set(ids[0]).count == ids[0].count)
        #expect(ids[0].allSatisfy { $0.uuid.6 >> 4 == 4 && $0.uuid.8 >> 6 == 2 })
    }
}
