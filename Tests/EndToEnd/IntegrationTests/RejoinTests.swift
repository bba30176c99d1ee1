import Foundation
import TestSupport
import Testing

@Suite("Members that rejoin, and standbys", .long, .processes, .serialized)
struct RejoinTests {
    private func start(_ id: Int, _ cluster: ServedCluster) async throws {
        try await cluster.start(
            id, data: "data-\(id)", "--bootstrap", "--members", cluster.list([1, 2, 3]), "--rejoin", "--steady-after",
            "200ms")
    }

    private func write(_ value: String, _ cluster: ServedCluster) async throws {
        try await cluster.putUntilDone("key", value)
        try await eventually("node 3 has \(value)") {
            try await cluster.run("get", "key", "--local", "--context", "only-3.json").text == value
        }
    }

    @Test(
        "A member rejoins after a lost vote, a lost identity and an old copy, and then reaches its limit", .exhaustive)
    func rejoins() async throws {
        let (cluster, files) = (try await ServedCluster(3), FileManager.default)
        let data = cluster.file("data-3")
        func untilRejoined(_ count: Int) async throws {
            try await eventually("node 3 has rejoined \(count) times") {
                let names = (try? files.subpathsOfDirectory(atPath: data + "/damaged")) ?? []
                return names.count == count && names.allSatisfy { $0.hasSuffix(".replaced") }
            }
            try await write("\(count)", cluster)
            #expect(try await !cluster.require("member", "list").contains("learner"))
        }
        for id in 1...3 { try await start(id, cluster) }
        try await write("0", cluster)
        try await eventually("every member is bound to its incarnation") {
            try await cluster.members().members.allSatisfy { $0.incarnation != nil }
        }
        try await cluster.stop(3, SIGKILL)
        try files.removeItem(atPath: data + "/vote")
        try await start(3, cluster)
        try await untilRejoined(1)

        try await cluster.stop(3, SIGKILL)
        try files.removeItem(atPath: data + "/identity")
        try await start(3, cluster)
        try await untilRejoined(2)

        try await cluster.stop(3)
        try files.copyItem(atPath: data, toPath: data + "-copy")
        try await start(3, cluster)
        for value in 1...5 { try await write("later \(value)", cluster) }
        try await cluster.stop(3)
        try files.removeItem(atPath: data)
        try files.moveItem(atPath: data + "-copy", toPath: data)
        #expect(try await cluster.failure(3, data: "data-3").errors.contains("is an old copy"))
        try await start(3, cluster)
        try await untilRejoined(3)

        try await cluster.stop(3)
        try files.removeItem(atPath: data + "/log")
        #expect(try await cluster.failure(3, data: "data-3", "--rejoin").errors.contains("has done so 3 times"))
    }

    @Test("Members whose logs are all away keep their data, and go on when the logs are back")
    func lateVolumes() async throws {
        let (cluster, files) = (try await ServedCluster(3), FileManager.default)
        for id in 1...3 { try await start(id, cluster) }
        try await write("1", cluster)
        for id in 1...3 { try await cluster.stop(id) }
        for id in 1...3 {
            try files.moveItem(atPath: cluster.file("data-\(id)/log"), toPath: cluster.file("volume-\(id)"))
            try await start(id, cluster)
        }
        try await eventually("a client hears why") {
            try await cluster.run("put", "key", "2", "--timeout", "1s").errors.contains("keeps its data")
        }
        for id in 1...3 {
            #expect(!files.fileExists(atPath: cluster.file("data-\(id)/damaged")))
            try files.moveItem(atPath: cluster.file("volume-\(id)"), toPath: cluster.file("data-\(id)/log"))
        }
        try await eventually("the key is back") { try await cluster.run("get", "key").text == "1" }
    }

    @Test("A member may stop only while the others are a majority that keeps up")
    func mayStop() async throws {
        let cluster = try await ServedCluster(3)
        for id in 1...3 { try await start(id, cluster) }
        try await eventually("node 3 may stop") { try await cluster.run("member", "may-stop", "3").code == 0 }
        try await cluster.stop(3)
        try await eventually("node 3 may stay down") { try await cluster.run("member", "may-stop", "3").code == 0 }
        let refusal = try await cluster.run("member", "may-stop", "2")
        #expect(refusal.code == 1 && refusal.errors.contains("node 3 does not answer"))
        #expect(try await cluster.run("member", "may-stop", "9").code == 3)
    }

    @Test("A sole member whose state is whole starts without its snapshot, and builds another")
    func lostSnapshot() async throws {
        let (cluster, files) = (try await ServedCluster(1), FileManager.default)
        try await cluster.start(1, data: "data-1", "--bootstrap", "--members", cluster.members)
        let value = String(repeating: "x", count: 1_000_000)
        try await cluster.putUntilDone("key", "1")
        for number in 1...24 { #expect(try await cluster.run("put", "large-\(number)", "-", input: value).code == 0) }
        try await cluster.require("snapshot", "trigger", "--timeout", "60s")
        let first = cluster.file("data-1/log/0000000000000001.segment")
        try await eventually("the log is purged") { !files.fileExists(atPath: first) }
        try await cluster.stop(1)
        try files.removeItem(atPath: cluster.file("data-1/snapshots"))
        try await cluster.start(1, data: "data-1")
        #expect(try await cluster.require("get", "key") == "1")
        try await eventually("there is a snapshot again") {
            try files.contentsOfDirectory(atPath: cluster.file("data-1/snapshots")).contains {
                $0.hasSuffix(".snapshot")
            }
        }
    }

    @Test("A standby replaces a dead voter once it is resumed, and the status says why it waits")
    func standby() async throws {
        let cluster = try await ServedCluster(4)
        func run(_ verb: String, _ argument: String = "--timeout=10s") async throws {
            try await eventually("standby \(verb)") { try await cluster.run("standby", verb, argument).code == 0 }
        }
        for id in 1...3 { try await start(id, cluster) }
        try await cluster.start(4, data: "data-4", "--join")
        try await eventually("node 4 is added") {
            try await cluster.run("member", "add", "4", cluster.addresses[4]!).code == 0
        }
        try await run("mark", "4")
        try await run("pause")
        try await run("after", "1s")
        try await cluster.stop(3, SIGKILL)
        try await eventually("the status names the pause") {
            try await cluster.run("status").text.contains("it is not replaced while standbys are paused")
        }
        try await run("resume")
        try await eventually("node 3 is the standby") {
            try await cluster.run("status").text.contains("standby 3 is not ready")
        }
        try await eventually("the change is complete") {
            let members = try await cluster.members()
            return members.voters == [1, 2, 4] && !members.changing
        }
        try await cluster.putUntilDone("key", "1")
        try await cluster.stop(2, SIGKILL)
        try await cluster.putUntilDone("key", "2")
    }
}
