import Foundation
import TestSupport
import Testing

@testable import RaftCommand

/// Members that move, with and without telling the others.
@Suite("Address changes in a cluster of processes", .long, .processes, .serialized, .timeLimit(.minutes(20)))
struct AddressTests {
    @Test("If all addresses change, --members lets the members find each other, and later starts work without it")
    func allMoved() async throws {
        let cluster = try await ServedCluster(3)
        try await cluster.bootstrap([1, 2, 3])
        try await cluster.putUntilDone("a", "1")
        // A member without the first entries could not be elected, and this test is about addresses.
        try await eventually("every node has the members' incarnations") {
            try await cluster.members().members.allSatisfy { $0.incarnation != nil }
        }
        for id in 1...3 { try await cluster.stop(id) }

        let places = Dictionary(
            uniqueKeysWithValues: try Ports.forTest(3).enumerated().map { ($0.offset + 1, "127.0.0.1:\($0.element)") })
        let list = (1...3).map { "\($0)=\(places[$0]!)" }.joined(separator: ",")
        var context = try ClusterContext.load(cluster.file("context.json"))
        context.endpoints = (1...3).map { places[$0]! }
        try context.write(cluster.file("moved.json"))

        for id in 1...3 { try await cluster.start(id, data: "data-\(id)", "--listen", places[id]!, "--members", list) }
        try await eventually("a write at the new addresses") {
            try await cluster.run("put", "b", "2", "--context", "moved.json", "--timeout", "3s").code == 0
        }
        #expect(try await cluster.run("get", "a", "--context", "moved.json").text == "1")
        try await eventually("the new addresses are in the log") {
            let status = try await cluster.run("member", "list", "--context", "moved.json")
            return places.values.allSatisfy { status.text.contains($0) }
        }
        for id in 1...3 { try await cluster.stop(id) }
        for id in 1...3 { try await cluster.start(id, data: "data-\(id)", "--listen", places[id]!) }
        try await eventually("a write without --members") {
            try await cluster.run("put", "c", "3", "--context", "moved.json", "--timeout", "3s").code == 0
        }
        for id in 1...3 { try await cluster.stop(id) }
    }

    @Test("A member that reaches no other names each address with its reason, in its log and to callers")
    func alone() async throws {
        let cluster = try await ServedCluster(3)
        try await cluster.start(1, data: "data-1", "--bootstrap", "--members", cluster.members)
        try await eventually("its log names the members that it cannot reach") {
            cluster.log(of: 1).contains("no leader can be elected: too few voters can be reached from here: node 2 at")
        }
        let put = try await cluster.run("put", "a", "1", "--timeout", "3s")
        #expect(put.code == 4, "\(put.errors)")
        try await cluster.stop(1)
    }

    @Test("With one member down a live one cannot be removed, and a wrong address does not isolate it")
    func oneDown() async throws {
        let cluster = try await ServedCluster(3)
        try await cluster.bootstrap([1, 2, 3])
        try await cluster.putUntilDone("a", "1")
        let leader = try #require(try await cluster.members().members.first { $0.leader }?.id)
        let others = (1...3).filter { $0 != leader }
        try await cluster.stop(others[0], SIGKILL)
        // Until then the leader would begin the removal, which no later leader could undo.
        try await eventually("the leader has noticed the missing member") {
            let missing = try await cluster.members().members.first { $0.id == others[0] }
            return Duration.milliseconds(missing?.heardMillisecondsAgo ?? 0) > cluster.electionTimeout
        }
        try await eventually("the removal of the live member is refused") {
            let ending = try await cluster.run("member", "remove", "\(others[1])", "--timeout", "3s")
            return ending.code == 1 && ending.errors.contains("node \(others[0]) has not answered")
        }
        let moved = try await cluster.run("member", "move", "\(others[1])", "127.0.0.1:1", "--timeout", "30s")
        #expect(moved.code == 0, "\(moved.errors)")
        #expect(moved.errors.contains("does not answer at its new address yet: 127.0.0.1:1: "), "\(moved.errors)")
        try await cluster.putUntilDone("b", "2")
        let removed = try await cluster.run("member", "remove", "\(others[0])", "--timeout", "30s")
        #expect(removed.code == 0, "\(removed.errors)")
        try await cluster.putUntilDone("c", "3")
        for id in 1...3 where id != others[0] { try await cluster.stop(id) }
    }
}
