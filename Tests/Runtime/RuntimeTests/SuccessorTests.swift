import Foundation
import NIOCore
import NIOPosix
import Raft
import RaftActors
import RaftStorage
import TestSupport
import Testing

@Suite("Members that meet a recovery of their cluster", .live, .serialized, .timeLimit(.minutes(20)))
struct SuccessorTests {
    let lab: RuntimeLab
    let addresses: [String]
    private var members: InitialMembers { [1: addresses[0], 2: addresses[1]] }

    init() throws {
        lab = try RuntimeLab(nodes: 1...2)
        // Outgoing connections take no ports of this address.
        let host = LoopbackRange.preferring("127.78.25.\(Int.random(in: 1...250))")
        let bootstrap = ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
        addresses = try (1...3).map { _ in try bootstrap.bind(host: host, port: 0).wait() }.map { channel in
            let port = channel.localAddress?.port ?? 0
            try channel.close().wait()
            return "\(host):\(port)"
        }
    }

    /// Runs two members, and orders a recovery of the first one.
    private func prepare(isDrill: Bool = false, address: String? = nil) async throws {
        try await lab.run(1, listen: addresses[0], members: members) { first in
            try await lab.run(2, listen: addresses[1], members: members) { _ in
                _ = try await first.state.until { _ in true }
            }
        }
        try FileManager.default.moveItem(atPath: lab.data(1), toPath: lab.directory.file("old"))
        var order = RecoveryOrder(from: lab.directory.file("old"), into: lab.data(1), address: address)
        order.succession.supersedesSource = !isDrill
        order.succession.indexFloor = 1 << 50
        try order.write()
    }

    enum Meeting: CaseIterable { case oldMemberDials, successorDials, wipedMemberDials }

    @Test("An old member stops, and starts again only when its mark is removed", arguments: Meeting.allCases)
    func stops(_ meeting: Meeting) async throws {
        let address = addresses[meeting == .successorDials ? 2 : 0]
        try await prepare(address: address)
        if meeting == .wipedMemberDials {
            for path in [lab.data(2), lab.data(2) + ".started"] { try FileManager.default.removeItem(atPath: path) }
            // Nobody answers, so it begins a second cluster.
            try await lab.run(2, listen: addresses[1], members: members) { _ in }
        }
        try await lab.run(1, listen: address, members: members) { successor in
            _ = try await RuntimeLab.add(1, successor)
            if meeting == .successorDials { try await successor.membership.add(2, at: addresses[1]) }
            let error = await #expect(throws: RaftError.self) {
                try await lab.run(2, listen: addresses[1], members: members) { _ in
                    try await Task.sleep(for: .seconds(1000))
                }
            }
            #expect(error?.message.contains("which node 1 runs") == true)
            #expect(successor.status.stopReason == nil && successor.status.last.index.rawValue > 1 << 50)
        }
        let error = await #expect(throws: RaftError.self) { try await lab.run(2, members: members) { _ in } }
        #expect(error?.message.contains("was superseded") == true)
        try FileManager.default.removeItem(atPath: lab.data(2) + "/superseded")
        #expect(try await lab.run(2, members: members) { $0.status.configuration?.voters } == [1, 2])
    }

    @Test("A drill stops nobody, even at the address of a member")
    func drill() async throws {
        try await prepare(isDrill: true)
        try await lab.run(1, listen: addresses[0], members: members) { drill in
            _ = try await RuntimeLab.add(1, drill)
            try await lab.run(2, listen: addresses[1], members: members) { old in
                try await drill.membership.add(2, at: addresses[1])
                try await eventually("they have met") {
                    drill.status.peers.contains { $0.lastFailure?.contains("belongs to another cluster") == true }
                }
                #expect(old.status.stopReason == nil)
            }
        }
        #expect(!FileManager.default.fileExists(atPath: lab.data(2) + "/superseded"))
    }
}
