import Foundation
import NIOCore
import NIOPosix
import RaftActors
import TestSupport
import Testing

/// Goes wrong on one member.
private struct Tickets: ReplicatedApplication, Codable {
    struct Buy: ReplicatedCommand, Codable { var goesWrong = false }
    private enum CodingKeys: CodingKey { case sold }
    var sold: Set<UUID> = []
    @Local var isFaulty = false

    mutating func apply(_ buy: Buy, in context: inout Context) -> UUID? {
        if buy.goesWrong, isFaulty { context.setTimer(1, after: .seconds(86_400)) }
        return sold.insert(UUID(uuid: context.random.uuid())).memberAfterInsert
    }
    mutating func fire(_ timer: Int, in context: inout Context) {}
}

/// Each member gives another answer to one command.
private struct Payments: ReplicatedApplication, Codable {
    enum Command: ReplicatedCommand, Codable { case charge, book, differ }
    typealias Effect = Int
    private enum CodingKeys: CodingKey { case count }
    var count = 0
    @Local var member: UInt64 = 0

    static func limits(of effect: Int) -> EffectLimits { EffectLimits(maximumAttempts: 1) }

    mutating func apply(_ command: Command, in context: inout Context) -> UInt64 {
        count += 1
        if command == .charge { context.request(count) }
        return command == .differ ? member : 0
    }
}

@Suite("Embedded nodes compare a Codable state", .live, .serialized, .timeLimit(.minutes(20)))
struct DivergenceTests {
    private func freeAddresses() async throws -> [NodeID: String] {
        // No other suite uses this address, so its ports stay free.
        let host = LoopbackRange.preferring("127.0.0.63")
        var (members, channels): ([NodeID: String], [any NIOCore.Channel]) = ([:], [])
        for id in [1, 2, 3] as [NodeID] {
            let bootstrap = ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            channels.append(try await bootstrap.bind(host: host, port: 0).get())
            members[id] = "\(host):\(channels.last?.localAddress?.port ?? 0)"
        }
        for channel in channels { try await channel.close() }
        return members
    }

    @Test("A stop of writes does not use up the attempts of an effect")
    func effectInStop() async throws {
        let lab = try RuntimeLab(nodes: 1...3)
        let members = try await freeAddresses()
        let attemptCount = Locked(0)
        let patience = Duration.seconds(300)
        try await withThrowingTaskGroup { group in
            var nodes: [RaftNode<Payments>] = []
            for id in members.keys.sorted() {
                let service = try await RaftNodeService(
                    id: id, directory: lab.data(id), machine: Payments(member: id.rawValue),
                    listen: try #require(members[id]), tls: lab.files(id), members: members, logger: lab.logger)
                let node = service.node
                nodes.append(node)
                group.addTask { try await service.run() }
                group.addTask {
                    try await node.performEffects(timeout: patience) { _, _ in
                        attemptCount.withLock { $0 += 1 }
                        try await eventually("the stop", limit: patience) { node.status.writeStop != nil }
                        try await node.write(.book, timeout: .seconds(1))
                    }
                }
            }
            defer { group.cancelAll() }
            try await nodes[0].write(.charge, timeout: patience)
            try await eventually("the first attempt", limit: patience) { attemptCount.withLock { $0 == 1 } }
            _ = try? await nodes[0].write(.differ, timeout: .seconds(20))
            try await eventually("another attempt", limit: patience) { attemptCount.withLock { $0 > 1 } }
        }
    }

    @Test("A member with another timer is reported, and takes the leader's state")
    func reported() async throws {
        let lab = try RuntimeLab(nodes: 1...3)
        let members = try await freeAddresses()
        var options = NodeOptions<Tickets>()
        options.clients.allowCommands()
        try lab.authority.issue(Principal(cluster: "test", role: .client, name: "ann"))
            .write(certificate: lab.files(9).certificate, key: lab.files(9).key)
        try await withThrowingTaskGroup { group in
            var nodes: [RaftNode<Tickets>] = []
            for id in members.keys.sorted() {
                let service = try await RaftNodeService(
                    id: id, directory: lab.data(id), machine: Tickets(isFaulty: id == 3), listen: members[id]!,
                    tls: lab.files(id), members: members, options: options, logger: lab.logger)
                nodes.append(service.node)
                group.addTask { try await service.run() }
            }
            defer { group.cancelAll() }
            func until(_ condition: (NodeStatus) -> Bool) async throws {
                while !nodes.contains(where: { condition($0.status) }) { try await Task.sleep(for: .milliseconds(20)) }
            }
            let client = try ClusterClient<Tickets>(endpoints: Array(members.values), tls: lab.files(9))
            let ticket = try #require(try await client.write(.init(), timeout: .seconds(300)))
            let index = try await nodes[2].state.until(.local) { $0.sold.contains(ticket) }
            try await until { $0.comparedIndex >= index }
            #expect(nodes.allSatisfy { $0.status.differingMembers.isEmpty })

            try await client.write(.init(goesWrong: true), timeout: .seconds(300))
            try await until { _ in lab.warnings.withLock { $0.contains { $0.contains("TestCluster names") } } }
            try await until { _ in lab.warnings.withLock { $0.contains { $0.contains("the replaced state differed") } }
            }
            #expect(try await nodes[2].query(timeout: .seconds(300)) { $0.sold.count } == 2)
            await client.close()
        }
    }
}
