import Foundation
import TestSupport
import Testing

@testable import RaftCommand

@Suite("A cluster of processes moves to a listener for members", .long, .processes, .timeLimit(.minutes(20)))
struct ListenerMoveTests {
    @Test(
        "Every node serves or redirects after each step of the manual, and limited roles do only their jobs",
        .exhaustive)
    func move() async throws {
        let cluster = try await ServedCluster(3)
        try await cluster.bootstrap([1, 2, 3])
        let peers = try Ports.forTest(3).map { "127.0.0.1:\($0)" }
        var count = 0
        func write() async throws {
            for id in 1...3 {
                count += 1
                try await eventually("a put through node \(id)") {
                    try await cluster.run("put", "k", "\(count)", "--context", "only-\(id).json", "--timeout", "3s")
                        .code == 0
                }
            }
            for id in 1...3 {
                try await eventually("node \(id) has it") {
                    try await cluster.run("get", "k", "--local", "--context", "only-\(id).json").text == "\(count)"
                }
            }
        }
        func restart(_ id: Int, _ more: String...) async throws {
            try await cluster.stop(id)
            let options = [
                "--peer-listen", peers[id - 1], "--peer-cert", "m\(id).pem", "--peer-key", "m\(id)-key.pem",
                "--peer-ca", "members.pem",
            ]
            try await cluster.start(id, data: "data-\(id)", options: options + more)
            try await write()
        }
        try await write()
        try await cluster.stop(1)
        let early = try await cluster.failure(1, data: "data-1", "--peer-listen", peers[0])
        #expect(early.errors.contains("start with --peers-on-both"))

        try await cluster.require(
            "cert", "ca", "--name", "members", "--cert", "members.pem", "--key", "members-key.pem")
        for id in 1...3 {
            try await cluster.require(
                "cert", "issue", "--cluster", "test", "--role", "peer", "--name", "\(id)", "--ca", "members.pem",
                "--ca-key", "members-key.pem", "--cert", "m\(id).pem", "--key", "m\(id)-key.pem")
            try await restart(id, "--peers-on-both")
        }
        for id in 1...3 {
            try await eventually("the move of node \(id)") {
                try await cluster.run("member", "move", "\(id)", "\(cluster.addresses[id]!)+\(peers[id - 1])").code == 0
            }
        }
        try await write()
        for id in 1...3 { try await restart(id) }

        for role in ["observer", "backup"] {
            try await cluster.require("cert", "issue", "--cluster", "test", "--role", role, "--name", "job")
            var context = try ClusterContext.load(cluster.file("only-1.json"))
            context.admin = .init(certificate: "\(role)-job.pem", key: "\(role)-job-key.pem")
            try context.write(cluster.file(role))
            #expect(try await cluster.require("member", "list", "--context", role).contains("+" + peers[2]))
            #expect(try await cluster.run("member", "remove", "3", "--context", role).code != 0)
        }
        #expect(try await cluster.run("snapshot", "save", "saved", "--context", "observer").code != 0)
        try await cluster.require("snapshot", "save", "saved", "--context", "backup")

        try Data().write(to: URL(fileURLWithPath: cluster.file("m2.pem")))
        try await eventually("the status names the bad file") {
            let status = try await cluster.run("status")
            return (status.text + status.errors).contains("listener for members")
        }
    }
}
