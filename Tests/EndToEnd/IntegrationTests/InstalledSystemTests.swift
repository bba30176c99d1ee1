import Foundation
import TestSupport
import Testing

@Suite("Procedures on an installed system", .processes)
struct InstalledSystemTests {
    @Test("Root's restore, recovery and renewal leave their files to the node's user", .enabled(if: geteuid() == 0))
    func asRoot() async throws {
        let cluster = try await ServedCluster(3)
        try await cluster.bootstrap([1])
        try await cluster.putUntilDone("a", "1")
        try await cluster.require("snapshot", "save", "backup")
        try await cluster.stop(1)
        let ending = try await RaftProgram.shell(
            """
            set -e
            restore() { $RAFT snapshot restore --supersede backup --id 1 --cluster test --members \(cluster.members) --data $1 >&2; }
            install -d -o 65534 service && chown 65534 peer-1-key.pem
            mkdir service/other && touch service/other/file
            if restore service/other; then exit 1; fi
            restore service/deep/data
            ln -s ../../../backup service/deep/data/link
            $RAFT recover apply --data service/deep/data --into service/recovered --yes >&2
            $RAFT cert rotate --cert peer-1.pem --key peer-1-key.pem >&2
            find backup service peer-1-key.pem -user 0 ! -type l
            """, in: cluster.directory.path)
        #expect(ending.text == "backup\nservice/other\nservice/other/file\n", "\(ending.errors)")

        // The first list is still among the settings.
        try await cluster.start(1, data: "service/recovered", "--members", cluster.members)
        #expect(try await cluster.require("get", "a").hasPrefix("1"))
        #expect(cluster.log(of: 1).contains("--members has no effect") && cluster.log(of: 1).contains("runs as root"))
    }

    @Test("Commands wait for a cluster that has not started yet")
    func waiting() async throws {
        let cluster = try await ServedCluster(1)
        let commands = try ["snapshot save backup", "health socket", "status", "session list", "cert reload"].map {
            try RaftProgram.start(
                $0.split(separator: " ").map(String.init) + ["--timeout", "3m"],
                environment: ["RAFT_CONTEXT": "context.json"], in: cluster.directory.path)
        }
        try await eventually("they wait") { commands.dropFirst(2).allSatisfy { !$0.errors.isEmpty } }
        try await cluster.start(1, data: "data", "--bootstrap", "--members", cluster.members, "--health", "socket")
        for command in commands {
            let ending = try await command.ending()
            #expect(ending.code == 0, "\(ending.errors)")
        }
        try await cluster.stop(1)
    }
}
