import RaftStorage
import TestSupport
import Testing

@testable import Raft
@testable import RaftProcess

@Suite("A program does what its operator can")
struct OperatingTests {
    private func code(of call: () async throws -> Void) async -> RaftError.Code? {
        do { try await EmbeddedPair.settled(call) } catch { return (error as? RaftError)?.code }
        return nil
    }

    @Test("It sets zones, copies and the preferred zone at the leader, and reads them back at any member")
    func places() async throws {
        try await EmbeddedPair.run { pair in
            let (leader, follower) = (pair.leader.node.membership, pair.follower.node.membership)
            #expect(await code { try await leader.setZone(of: 2, to: "berlin") } == nil)
            #expect(await code { try await leader.setDurableZones(2) } == nil)
            #expect(await code { try await leader.setPreferredZone("paris") } == nil)
            try await pair.leader.node.untilDurable(inZones: 2)
            try await eventually("the follower has the changes") { follower.current?.policy.preferredZone == "paris" }
            #expect(follower.current?.zone(of: 2) == "berlin")
            #expect(follower.current?.policy.durableZones == 2)

            #expect(await code { try await follower.setZone(of: 2, to: "rome") } == .notLeader)
            #expect(await code { try await follower.setDurableZones(1) } == .notLeader)
            #expect(await code { try await follower.setPreferredZone(nil) } == .notLeader)

            for count in [.min, -1, 0, 3, .max] {
                #expect(await code { try await leader.setDurableZones(count) } == .invalidConfiguration)
            }
            for zone in ["", "a\nb"] {
                #expect(await code { try await leader.setZone(of: 2, to: zone) } == .invalidConfiguration)
                #expect(await code { try await leader.setPreferredZone(zone) } == .invalidConfiguration)
            }
            #expect(await code { try await leader.setZone(of: 9, to: "rome") } == .unknownNode)
            #expect(
                await code { try await leader.setPreferredZone(nil, ifUnchangedSince: .zero) } == .membershipChanged)
        }
    }

    @Test("A follower saves a backup with every acknowledged write, which a restore accepts")
    func backup() async throws {
        try await EmbeddedPair.run { pair in
            let (node, path) = (pair.follower.node, pair.directory.file("backup"))
            let written = try await pair.leader.node.writeWithID(.init()).id
            let manifest = try await node.saveBackup(to: path)
            #expect(manifest.last.index >= written.index)
            #expect(try SavedSnapshot(path).manifest == manifest)
            #expect(try SavedSnapshot(path).label?.cluster == "test")
            var generator = SystemRandomNumberGenerator()
            let members = try ClusterConfiguration(voters: [.init(id: 1, address: "127.0.0.1:9")])
            _ = try OfflineRestore(path, cluster: "test", node: 1, members: members, using: &generator)

            let later = try await pair.leader.node.writeWithID(.init()).id
            #expect(await code { try await node.saveBackup(to: path) } == .storage)
            #expect(try SavedSnapshot(path).manifest == manifest)
            try await node.saveBackup(to: path, replacing: true)
            #expect(try SavedSnapshot(path).manifest.last.index >= later.index)

            #expect(await code { try await node.saveBackup(to: pair.directory.file("missing/backup")) } == .storage)
            let cancelled = await withTaskGroup(of: RaftError.Code?.self) { group in
                group.cancelAll()
                group.addTask { await code { try await node.saveBackup(to: path + "-cancelled") } }
                return await group.next() ?? nil
            }
            #expect(cancelled == .cancelled)
            await node.stop()
            #expect(await code { try await node.saveBackup(to: path, replacing: true) } == .stopped)
        }
    }
}
