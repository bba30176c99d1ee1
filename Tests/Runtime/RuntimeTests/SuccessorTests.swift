import Foundation
import NIOCore
import NIOPosix
import Raft
import RaftActors
import RaftStorage
import TestSupport
import Testing

@testable import RaftTransport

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

    @Test("A program asks the old members when it starts, and completes no recovery while they have a majority with it")
    func asksAtStart() async throws {
        try await prepare()
        let error = try await lab.run(2, listen: addresses[1], members: members) { _ in
            await #expect(throws: RaftError.self) { try await lab.run(1, members: members) { _ in } }
        }
        #expect(error?.message.contains("recovery refused") == true && error?.message.contains(".recover") == true)
        #expect(!FileManager.default.fileExists(atPath: lab.directory.file("old/recovered")))
        // The refusal has removed the order.
        try RecoveryOrder(from: lab.directory.file("old"), into: lab.data(1), address: nil).write()
        #expect(try await lab.run(1, members: members) { try await RuntimeLab.add(1, $0) } == 1)
    }

    @Test("Pre-votes tell whether a member has a newer log or a leader, as those of 0.8.0 must be asked")
    func preVotes() async throws {
        try await prepare()
        let old = try OfflineDirectory(lab.directory.file("old"))
        let survivor = old.survivor
        old.close()
        try FileManager.default.removeItem(atPath: lab.data(1) + ".recover")
        try FileManager.default.moveItem(atPath: lab.directory.file("old"), toPath: lab.data(1))
        @Sendable func ask(lastTerm: Term) async throws -> OldMember {
            var survivor = survivor
            survivor.last = LogID(term: lastTerm, index: 1)
            let group = MultiThreadedEventLoopGroup.singleton
            let connection = try await RPCConnection.connect(
                to: addresses[1], tls: TLSContext(lab.files(1), keptLists: []), purpose: .peer, on: group,
                timeout: .seconds(60))
            return try await PreVoteInquiry(of: survivor, on: connection, timeout: .seconds(60)).run(2, on: group.any())
        }
        try await lab.run(2, listen: addresses[1], members: members) { second in
            try await eventually("it would vote") { try await !ask(lastTerm: 1000).hasLeader }
            let term = second.status.currentTerm
            #expect(try await ask(lastTerm: 1000).end == .notNewer)
            #expect(try await ask(lastTerm: 0).end == .newer)
            #expect(second.status.currentTerm == term)
            try await lab.run(1, listen: addresses[0], members: members) { _ in
                try await eventually("it has a leader") { try await ask(lastTerm: 1000).hasLeader }
            }
        }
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
