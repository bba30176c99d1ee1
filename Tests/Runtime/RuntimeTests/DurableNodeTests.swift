import Foundation
import RaftActors
import RaftPlatform
import RaftStorage
import ServiceLifecycle
import TestSupport
import Testing

@Suite("One call runs a durable node", .live, .timeLimit(.minutes(20)))
struct DurableNodeTests {
    private struct Enough: Error {}

    @Test("A later start of the same program finds what the first one wrote")
    func restart() async throws {
        let lab = try RuntimeLab()
        #expect(try await lab.run { try await RuntimeLab.add(5, $0) } == 5)
        #expect(try await lab.run { try await RuntimeLab.add(5, $0) } == 10)
        // After a snapshot, too, when the log alone would not be enough.
        try await lab.run { node in
            _ = try await RuntimeLab.add(0, node)
            try await node.triggerSnapshot(timeout: .seconds(60))
        }
        #expect(try await lab.run { try await RuntimeLab.add(5, $0) } == 15)
    }

    @Test("When the body throws, or its task is cancelled, the directory can be opened again at once")
    func closing() async throws {
        let lab = try RuntimeLab()
        await #expect(throws: Enough.self) {
            try await lab.run { node in
                _ = try await RuntimeLab.add(1, node)
                throw Enough()
            }
        }
        let (begun, continuation) = AsyncStream.makeStream(of: Void.self)
        let running = Task {
            try await lab.run { node in
                _ = try await RuntimeLab.add(1, node)
                continuation.finish()
                try await Task.sleep(for: .seconds(3600))
            }
        }
        for await _ in begun {}
        running.cancel()
        await #expect(throws: CancellationError.self) { try await running.value }
        #expect(try await lab.run { try await RuntimeLab.add(1, $0) } == 3)
    }

    @Test("A start that fails half-way leaves nothing open")
    func halfWay() async throws {
        let lab = try RuntimeLab()
        let holder = try await RaftNodeService(
            id: 1, directory: lab.data(1), machine: Counter(), listen: "127.0.0.1:0", tls: lab.files(1),
            members: [1: "127.0.0.1:9"], configure: RuntimeLab.quick, logger: lab.logger)
        // The directory is in use: the second one has a listener by then, and gives it back.
        let error = await #expect(throws: RaftError.self) { try await lab.run { _ in } }
        #expect(error?.code == .wrongDirectory)
        let running = Task { try await holder.run() }
        #expect(try await RuntimeLab.add(1, holder.node) == 1)
        running.cancel()
        try await running.value
        #expect(try await lab.run { try await RuntimeLab.add(1, $0) } == 2)
    }

    @Test("A service that never runs gives its directory back when it is dropped")
    func dropped() async throws {
        let lab = try RuntimeLab()
        func drop() async throws {
            _ = try await RaftNodeService(
                id: 1, directory: lab.data(1), machine: Counter(), listen: "127.0.0.1:0", tls: lab.files(1),
                members: [1: "127.0.0.1:9"], logger: lab.logger)
        }
        try await drop()
        while true {
            do {
                #expect(try await lab.run { try await RuntimeLab.add(1, $0) } == 1)
                return
            } catch let error as RaftError where error.code == .wrongDirectory {
                try await Task.sleep(for: .milliseconds(10))
            }
        }
    }

    @Test("As a service it serves until the group shuts down, and closes everything")
    func service() async throws {
        let lab = try RuntimeLab()
        let raft = try await RaftNodeService(
            id: 1, directory: lab.data(1), machine: Counter(), listen: "127.0.0.1:0", tls: lab.files(1),
            members: [1: "127.0.0.1:9"], configure: RuntimeLab.quick, logger: lab.logger)
        let group = ServiceGroup(services: [raft], logger: lab.logger)
        let running = Task { try await group.run() }
        #expect(try await RuntimeLab.add(7, raft.node) == 7)
        await group.triggerGracefulShutdown()
        try await running.value
        #expect(raft.node.status.role == .stopped && raft.node.status.stopReason == nil)
        #expect(try await lab.run { try await RuntimeLab.add(1, $0) } == 8)
    }

    // MARK: What somebody may forget

    private func refusal(
        _ lab: RuntimeLab, id: NodeID = 1, members: InitialMembers = [1: "127.0.0.1:9"]
    ) async throws -> RaftError? {
        await #expect(throws: RaftError.self) { try await lab.run(id, members: members) { _ in } }
    }

    @Test("A member whose data is gone begins no second cluster, although the program still names the members")
    func lostData() async throws {
        let lab = try RuntimeLab()
        #expect(try await lab.run { try await RuntimeLab.add(5, $0) } == 5)
        try FileManager.default.moveItem(atPath: lab.data(1), toPath: lab.directory.file("elsewhere"))
        let error = try await refusal(lab)
        #expect(error?.code == .wrongDirectory && error?.message.contains("has had data there") == true)
        #expect(!FileManager.default.fileExists(atPath: lab.data(1)))
        // The disk is mounted again.
        try FileManager.default.moveItem(atPath: lab.directory.file("elsewhere"), toPath: lab.data(1))
        #expect(try await lab.run { try await RuntimeLab.add(5, $0) } == 10)
        // On purpose.
        try FileManager.default.removeItem(atPath: lab.data(1))
        try FileManager.default.removeItem(atPath: lab.data(1) + ".started")
        #expect(try await lab.run { try await RuntimeLab.add(5, $0) } == 5)
    }

    @Test("A member that may rejoin does not take an empty directory for a lost disk")
    func unmounted() async throws {
        let lab = try RuntimeLab()
        try await lab.run { _ in }
        try FileManager.default.removeItem(atPath: lab.data(1))
        let error = await #expect(throws: RaftError.self) {
            var options = NodeOptions<Counter>()
            options.rejoins = true
            _ = try await RaftNodeService(
                id: 1, directory: lab.data(1), machine: Counter(), listen: "127.0.0.1:0", tls: lab.files(1),
                members: .join, options: options, logger: lab.logger)
        }
        #expect(error?.code == .wrongDirectory && error?.message.contains("new-disk") == true)
        #expect(!FileManager.default.fileExists(atPath: lab.data(1)))
    }

    @Test("An empty directory is refused when the program says that there must be data")
    func mustHaveData() async throws {
        let lab = try RuntimeLab()
        let error = try await refusal(lab, members: .mustHaveData)
        #expect(error?.code == .wrongDirectory && error?.message.contains("there is no data in") == true)
        _ = try await lab.run { try await RuntimeLab.add(1, $0) }
        #expect(try await lab.run(members: .mustHaveData) { try await RuntimeLab.add(1, $0) } == 2)
        #expect(try await lab.run(members: .join) { try await RuntimeLab.add(1, $0) } == 3)
    }

    @Test("Members that contradict the cluster's, a list without this node, and another node's certificate are refused")
    func contradictions() async throws {
        let lab = try RuntimeLab()
        #expect(try await refusal(lab, members: [2: "127.0.0.1:9"])?.code == .invalidConfiguration)
        #expect(try await refusal(lab, members: [1: "127.0.0.1:9", 1: "127.0.0.1:8"])?.code == .invalidConfiguration)
        _ = try await lab.run { try await RuntimeLab.add(1, $0) }
        let error = try await refusal(lab, members: [1: "127.0.0.1:9", 2: "127.0.0.1:8"])
        #expect(error?.message.contains("holds a cluster of 1=127.0.0.1:9") == true, "\(error?.message ?? "")")
        let other = await #expect(throws: RaftError.self) {
            try await withRaftNode(
                id: 2, directory: lab.data(2), machine: Counter(), listen: "127.0.0.1:0", tls: lab.files(1),
                members: .join, logger: lab.logger
            ) { _ in }
        }
        #expect(other?.code == .transport && !FileManager.default.fileExists(atPath: lab.data(2)))
    }

    @Test("A machine without snapshots is warned of, and a Codable one is not")
    func snapshots() async throws {
        let lab = try RuntimeLab()
        func warnings() -> [String] { lab.warnings.withLock { $0 }.filter { $0.contains("makes no snapshots") } }
        _ = try await lab.run { try await RuntimeLab.add(1, $0) }
        #expect(warnings().isEmpty)
        try await withRaftNode(
            id: 1, directory: lab.data(1), machine: Forgetful(), listen: "127.0.0.1:0", tls: lab.files(1),
            members: .mustHaveData, configure: RuntimeLab.quick, logger: lab.logger
        ) { _ in }
        #expect(warnings().count == 1)
    }

    @Test("A voter with data does not start as a witness")
    func voterAsWitness() async throws {
        let lab = try RuntimeLab()
        _ = try await lab.run { try await RuntimeLab.add(1, $0) }
        let error = await #expect(throws: RaftError.self) { try await lab.run(with: WitnessMachine()) { _ in } }
        #expect(error?.message.contains("node 1 is a voter with data") == true)
    }

    @Test("An address that no member can have is refused, among the initial members and later")
    func addresses() async throws {
        let lab = try RuntimeLab()
        #expect(try await refusal(lab, members: [1: "https://a:1"])?.message.contains("is a URL") == true)
        try await lab.run { node in
            _ = try await RuntimeLab.add(1, node)
            for address in ["b", "b:0", "b:1\n", "b\u{1B}[2J:1", "::1:7001", "b\u{200B}:1"] {
                let added = await #expect(throws: RaftError.self) { try await node.membership.add(2, at: address) }
                let moved = await #expect(throws: RaftError.self) {
                    try await node.membership.changeAddress(of: 1, to: address)
                }
                #expect(added?.code == .invalidConfiguration && moved?.code == .invalidConfiguration)
                #expect(added?.message.unicodeScalars.contains { $0.value < 32 } == false)
            }
        }
    }

    @Test("A task that is cancelled already proposes nothing")
    func cancelled() async throws {
        try await RuntimeLab().run { node in
            _ = try await RuntimeLab.add(1, node)
            await Task {
                withUnsafeCurrentTask { $0?.cancel() }
                for options in [ProposalOptions(), .init(forwarding: .toLeader())] {
                    let error = await #expect(throws: RaftError.self) {
                        try await node.propose(.init(amount: 10), options: options)
                    }
                    #expect(error?.code == .cancelled && error?.outcome == .nothingHappened)
                }
            }.value
            #expect(try await RuntimeLab.add(1, node) == 2)
        }
    }

    // MARK: Several nodes

    @Test("Three nodes take commands at any of them; a fourth one joins; all have everything after a restart")
    func cluster() async throws {
        let lab = try RuntimeLab(nodes: 1...4)
        let addresses = try freeAddresses(4)
        let members = InitialMembers((1...3).map { (NodeID(UInt64($0)), addresses[$0 - 1]) })
        @Sendable func service(_ id: Int) async throws -> RaftNodeService<Counter> {
            try await RaftNodeService(
                id: NodeID(UInt64(id)), directory: lab.data(NodeID(UInt64(id))), machine: Counter(),
                listen: addresses[id - 1], tls: lab.files(NodeID(UInt64(id))), members: id == 4 ? .join : members,
                configure: { $0.electionTimeout = .seconds(4)...(.seconds(8)) }, logger: lab.logger)
        }
        for run in 0..<2 {
            var nodes: [RaftNodeService<Counter>] = []
            for id in 1...4 { nodes.append(try await service(id)) }
            try await withThrowingTaskGroup(of: Void.self) { group in
                for node in nodes { group.addTask { try await node.run() } }
                for (position, node) in nodes.prefix(3).enumerated() {
                    #expect(try await RuntimeLab.add(1, node.node) == run * 4 + position + 1)
                }
                if run == 0 {
                    let leader = try await nodes[0].node.untilLeader()
                    let node = nodes.first { $0.node.status.id == leader.id }
                    try await node?.node.membership.add(4, at: addresses[3])
                }
                #expect(try await RuntimeLab.add(1, nodes[3].node) == run * 4 + 4)
                group.cancelAll()
                try await group.waitForAll()
            }
        }
    }

    @Test("A node that has lost its vote file rejoins as a voter, although it names the initial members")
    func rejoins() async throws {
        let (lab, addresses) = (try RuntimeLab(nodes: 1...3), try freeAddresses(3))
        let members = InitialMembers((1...3).map { (NodeID(UInt64($0)), addresses[$0 - 1]) })
        var options = NodeOptions<Counter>()
        options.rejoins = true
        for run in 1...2 {
            if run == 2 { try FileManager.default.removeItem(atPath: lab.data(3) + "/vote") }
            try await withThrowingTaskGroup(of: Void.self) { group in
                var nodes: [RaftNodeService<Counter>] = []
                // The third one opens only once the others have a leader.
                for (id, address) in zip([1, 2, 3] as [NodeID], addresses) {
                    let node = try await RaftNodeService(
                        id: id, directory: lab.data(id), machine: Counter(), listen: address, tls: lab.files(id),
                        members: members, options: options, configure: { $0.steadyInterval = .milliseconds(100) },
                        logger: lab.logger)
                    nodes.append(node)
                    group.addTask { try await node.run() }
                }
                while !nodes.allSatisfy(\.node.status.hasRejoined) { try await Task.sleep(for: .milliseconds(20)) }
                #expect(nodes[2].node.status.configuration?.voters == [1, 2, 3])
                #expect(nodes[2].node.status.configuration?.removed.count == run - 1)
                group.cancelAll()
                try await group.waitForAll()
            }
        }
    }

    /// Addresses of this machine that nobody listens on now.
    func freeAddresses(_ count: Int) throws -> [String] {
        var sockets: [Int32] = []
        defer { for socket in sockets { close(socket) } }
        return try (0..<count).map { _ in
            let socket = socket(AF_INET, RAFT_SOCK_STREAM, 0)
            sockets.append(socket)
            var address = sockaddr_in()
            address.sin_family = sa_family_t(AF_INET)
            address.sin_addr.s_addr = UInt32(0x7F00_0001).bigEndian
            var size = socklen_t(MemoryLayout<sockaddr_in>.size)
            let isBound = withUnsafeMutablePointer(to: &address) {
                $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                    bind(socket, $0, size) == 0 && getsockname(socket, $0, &size) == 0
                }
            }
            guard isBound else { throw POSIXError(.init(rawValue: errno) ?? .EADDRINUSE) }
            return "127.0.0.1:\(UInt16(bigEndian: address.sin_port))"
        }
    }
}
