import Foundation
import TestSupport
import Testing

@Suite("A lost disk", .long, .processes, .serialized)
struct LostDiskTests {
    @Test("A member that returns with an empty disk under its old id is refused and does not count for a majority")
    func wiped() async throws {
        let cluster = try await DevCluster()
        try await cluster.putUntilDone("a", "1")
        try await eventually("every member is bound to its incarnation") {
            try await MemberTests().members(cluster).members.allSatisfy { $0.incarnation != nil }
        }
        try await cluster.waitUntilAllCaughtUp()
        let leader = try await cluster.leader()
        let lost = leader == 1 ? 2 : 1
        let pid = try #require(cluster.processID(of: lost))
        // The process is restarted one second later. Removing the files one by one could take longer.
        kill(pid, SIGKILL)
        try FileManager.default.moveItem(atPath: "\(cluster.data)/node-\(lost)", toPath: cluster.directory.file("lost"))
        try FileManager.default.removeItem(atPath: "\(cluster.data)/node-\(lost).started")
        try await eventually("node \(lost) is started again") {
            cluster.processID(of: lost).map { $0 != pid } ?? false
        }
        try await eventually("the leader says why it refuses node \(lost)") {
            let lines = try (1...3).map {
                try String(contentsOfFile: "\(cluster.data)/node-\($0).log", encoding: .utf8)
            }
            return lines.contains { $0.contains("node \(lost) came back without its data") }
        }
        // The other two continue.
        try await cluster.putUntilDone("b", "2")
        #expect(try await cluster.run("get", "a").text == "1")
    }

    @Test("A majority that was bootstrapped again forms no second cluster, and the status says whom it waits for")
    func bootstrappedAgain() async throws {
        let cluster = try await ServedCluster(3)
        try await cluster.bootstrap([1, 2, 3])
        for key in 1...20 { try await cluster.putUntilDone("old\(key)", "1") }
        try await eventually("node 1 has all keys") {
            try await cluster.run("get", "old20", "--local", "--context", "only-1.json").code == 0
        }
        for id in 1...3 { try await cluster.stop(id, SIGKILL) }
        for id in 2...3 {
            for name in ["data-\(id)", "data-\(id).started"] {
                try FileManager.default.removeItem(atPath: cluster.file(name))
            }
            try await cluster.start(id, data: "data-\(id)", "--bootstrap", "--members", cluster.members)
        }
        try await eventually("the status names the missing member") {
            try await cluster.run("status").text.contains("needs all initial members, and waits for node 1")
        }
        #expect(try await cluster.run("put", "new", "2", "--timeout", "2s").code != 0)
        try await cluster.start(1, data: "data-1")
        try await eventually("node 1 refuses the others") {
            (1...3).contains { cluster.log(of: $0).contains("came back without its data") }
        }
        #expect(try await cluster.run("put", "new", "2", "--timeout", "2s").code != 0)
        #expect(try await cluster.run("get", "old5", "--timeout", "1s").code != 3)
    }

    @Test("A sole initial member that is bootstrapped again stops when the later members call, also after a restart")
    func outgrown() async throws {
        let cluster = try await ServedCluster(3)
        try await cluster.bootstrap([1])
        for id in 2...3 {
            try await cluster.start(id, data: "data-\(id)", "--join")
            let address = String(cluster.list([id]).dropFirst(2))
            try await cluster.require("member", "add", "\(id)", address, "--wait", "--timeout", "60s")
            try await cluster.require("member", "promote", "\(id)", "--timeout", "60s")
        }
        try await cluster.stop(1, SIGKILL)
        for name in ["data-1", "data-1.started"] { try FileManager.default.removeItem(atPath: cluster.file(name)) }
        try await cluster.putUntilDone("a", "1")
        for _ in 1...2 {
            try await cluster.start(1, data: "data-1", "--bootstrap", "--members", cluster.list([1]))
            try await eventually("the status says why node 1 has stopped") {
                try await cluster.run("status").text.contains("it was bootstrapped again")
            }
            #expect(try await cluster.run("put", "b", "2", "--context", "only-1.json", "--timeout", "2s").code != 0)
            try await cluster.stop(1)
        }
    }
}
