import Foundation
import TestSupport
import Testing

/// Transfers the leadership of a real cluster.
@Suite("Leadership of a cluster of processes", .long, .processes, .serialized, .timeLimit(.minutes(20)))
struct LeaderTests {
    struct Leadership: Decodable {
        struct Member: Decodable {
            let id: Int
            let leader: Bool
            let preference: String
        }
        let leader: Int?
        let term: Int
        let members: [Member]
    }

    func leadership(_ ending: RaftProgram.Ending) throws -> Leadership {
        guard ending.code == 0 else { throw Unexpected("leader: \(ending.code) \(ending.errors)") }
        return try JSONDecoder().decode(Leadership.self, from: ending.output)
    }

    @Test("A lease ends although leadership keeps moving, also if nothing else is written")
    func movingLeadership() async throws {
        let cluster = try await ServedCluster(3, electionTimeout: .seconds(2))
        try await cluster.bootstrap([1, 2, 3])
        let lease = try await cluster.require("lease", "grant", "10s").filter(\.isNumber)
        try await cluster.require("put", "a", "1", "--lease", lease)
        var number = 0
        try await eventually("the lease ends", limit: .seconds(120)) {
            number += 1
            _ = try await cluster.run("leader", "transfer", "\(number % 3 + 1)")
            try await Task.sleep(for: .seconds(1))
            return try await cluster.run("get", "a").code == 3
        }
    }

    @Test("03: followers notice a killed leader by its closed connections, and do not suspect one that stopped cleanly")
    func killed() async throws {
        let cluster = try await ServedCluster(3, electionTimeout: .seconds(2))
        try await cluster.bootstrap([1, 2, 3])
        try await cluster.putUntilDone("a", "1")
        let first = try #require(
            try leadership(try await cluster.run("leader", "show", "-o", "json", "--timeout", "30s")).leader)
        let others = [1, 2, 3].filter { $0 != first }
        try await cluster.stop(first, SIGKILL)
        try await eventually("a follower finds node \(first) gone") {
            others.contains { cluster.log(of: $0).contains("the leader, node \(first), is gone") }
        }
        try await cluster.putUntilDone("b", "2")
        try await cluster.start(first, data: "data-\(first)")
        try await cluster.putUntilDone("c", "3")
        try await eventually("node \(first) has caught up") {
            try await cluster.run("get", "c", "--local", "--context", "only-\(first).json").code == 0
        }
        let second = try #require(
            try leadership(try await cluster.run("leader", "show", "-o", "json", "--timeout", "30s")).leader)
        try await cluster.stop(second)
        try await cluster.putUntilDone("d", "4")
        for id in [1, 2, 3] where id != second {
            #expect(!cluster.log(of: id).contains("the leader, node \(second), is gone"))
        }
        for key in ["a", "b", "c", "d"] { #expect(try await cluster.run("get", key).code == 0) }
    }

    @Test("With --follow-writes, leadership moves to the zone whose member forwards the writes")
    func followsWrites() async throws {
        let cluster = try await ServedCluster(3, electionTimeout: .seconds(2))
        for id in 1...3 {
            try await cluster.start(
                id, data: "data-\(id)", "--bootstrap", "--members", cluster.members, "--zone", "zone-\(id)",
                "--follow-writes", "10s", "--steady-after", "1s")
        }
        try await cluster.putUntilDone("a", "1")
        let first = try #require(
            try leadership(try await cluster.run("leader", "show", "-o", "json", "--timeout", "30s")).leader)
        let busy = first % 3 + 1
        let load = try RaftProgram.start(
            [
                "bench", "put", "--forward", "--rate", "50", "--clients", "8", "--seconds", "600", "--context",
                cluster.file("only-\(busy).json"),
            ], in: cluster.directory.path)
        defer { load.signal(SIGKILL) }
        try await eventually("node \(busy) leads") {
            let shown = try await cluster.run("leader", "show", "-o", "json")
            return (try? leadership(shown))?.leader == busy
        }
        #expect((1...3).contains { cluster.log(of: $0).contains("because most writes come from its zone") })
    }

    @Test("60: leadership moves to the chosen node, refusals give the reason, and no write is lost")
    func transfers() async throws {
        let cluster = try await DevCluster()
        try await cluster.putUntilDone("a", "1")
        let before = try leadership(try await cluster.run("leader", "show", "-o", "json"))
        let old = try #require(before.leader)
        let target = old == 1 ? 2 : 1
        let third = 6 - old - target
        let transfer = try await cluster.run("leader", "transfer", "\(target)", "-o", "json", "--timeout", "30s")
        let passed = try leadership(transfer)
        #expect(passed.leader == target && passed.term > before.term)
        #expect(transfer.text.matches(of: /"lag": ?null/).count < 2, "the new leader has reported: \(transfer.text)")
        let again = try await cluster.run("leader", "transfer", "\(target)")
        #expect(again.code == 0 && again.text.contains("node \(target) at"), "it leads already")
        try await cluster.putUntilDone("b", "2")

        let stranger = try await cluster.run("leader", "transfer", "9")
        #expect(stranger.code == 1 && stranger.errors.contains("node 9 is not a member"), "\(stranger.errors)")
        let wished = try leadership(
            try await cluster.run("leader", "prefer", "\(third)", "never", "-o", "json", "--timeout", "30s"))
        #expect(wished.members.first { $0.id == third }?.preference == "never")
        let banned = try await cluster.run("leader", "transfer", "\(third)")
        #expect(banned.code == 1 && banned.errors.contains("never to lead"), "\(banned.errors)")
        let hopeless = try await cluster.run("leader", "prefer", "\(third)", "often")
        #expect(hopeless.code == 2)
        let elsewhere = try leadership(try await cluster.run("leader", "transfer", "-o", "json", "--timeout", "30s"))
        #expect(elsewhere.leader == old, "nobody else may")
        try await cluster.putUntilDone("c", "3")
        #expect(try await cluster.run("get", "a").text == "1")
        #expect(try await cluster.run("get", "b").text == "2")
        try await eventually("the new leader has heard both followers") {
            try await cluster.run("status").text.contains("1 more voter may fail")
        }
    }
}
