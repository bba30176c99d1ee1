import Foundation
import RaftProtocol
import TestSupport
import Testing

@testable import RaftTransport

@Suite("A revocation reaches every member", .long, .processes, .serialized)
struct RevocationTests {
    /// Whether the first key of the administrator, which has leaked, works at one member.
    private func isAdmitted(at id: Int, _ cluster: ServedCluster, _ command: [String]) async throws -> Bool {
        let context = """
            {"cluster": "test", "endpoints": ["\(cluster.addresses[id] ?? "")"], "ca": "ca.pem",
             "admin": {"certificate": "thief.crt", "key": "thief.key"}}
            """
        try context.write(toFile: cluster.file("thief.json"), atomically: true, encoding: .utf8)
        let ending = try await RaftProgram.run(
            command + ["--context", "thief.json", "--timeout", "20s"], in: cluster.directory.path)
        return ending.code == 0
    }

    @Test(
        "It spares a needed member, and holds on a member that was down, on a new one, and after restarts",
        arguments: ["raft", "CounterExample"])
    func everywhere(program: String) async throws {
        let (cluster, files) = (try await ServedCluster(4), FileManager.default)
        cluster.program = program
        let (probe, isServer) = (["cert", "reload"], program == "raft")
        try await cluster.bootstrap([1, 2, 3])
        try files.copyItem(atPath: cluster.file("admin-ops.pem"), toPath: cluster.file("thief.crt"))
        try files.copyItem(atPath: cluster.file("admin-ops-key.pem"), toPath: cluster.file("thief.key"))
        if isServer { try await cluster.putUntilDone("a", "1") }
        try await eventually("all are ready") {
            isServer || (1...3).allSatisfy { cluster.log(of: $0).contains("ready: ") }
        }
        #expect(try await isAdmitted(at: 3, cluster, probe))
        try await cluster.stop(3)

        let own = try await cluster.run("cert", "revoke", "admin-ops.pem", "--context", "only-2.json")
        #expect(own.code == 1 && own.errors.contains("--earlier") && !files.fileExists(atPath: cluster.file("crl.pem")))
        try await cluster.require("cert", "rotate", "--cert", "admin-ops.pem", "--key", "admin-ops-key.pem")
        let patient = ["--context", "only-2.json", "--timeout", "60s"]
        func revoke(_ arguments: String...) async throws -> Int32 {
            try await RaftProgram.run(["cert", "revoke"] + arguments + patient, in: cluster.directory.path).code
        }
        #expect(try await revoke("--name", "peer/2") == 1, "node 2 is needed while node 3 is down")
        #expect(!files.fileExists(atPath: cluster.file("crl.pem")))
        #expect(try await revoke("--name", "admin/ops", "--earlier") == 4, "node 3 has not answered")
        #expect(try await !isAdmitted(at: 2, cluster, probe))
        try await eventually("node 1 has stored the list") {
            files.fileExists(atPath: cluster.file("data-1/revocations"))
        }
        let hosts = isServer ? [] : ["--members", cluster.members]
        try await cluster.start(3, data: "data-3", options: hosts)
        for id in [3, 1] { #expect(try await !isAdmitted(at: id, cluster, probe)) }

        try await cluster.start(
            4, data: "data-4", options: ["--join"] + hosts)
        if isServer { try await cluster.require("member", "add", "4", cluster.addresses[4] ?? "", "--wait") }
        try await eventually("node 4 has stored the list") {
            files.fileExists(atPath: cluster.file("data-4/revocations"))
        }
        for id in 1...4 { try await cluster.stop(id) }
        // A revocation does not depend on its list.
        for name in ["data-4/revocations", "data-4.revocations"] { try files.removeItem(atPath: cluster.file(name)) }
        try await cluster.start(4, data: "data-4", options: hosts)
        #expect(try await !isAdmitted(at: 4, cluster, probe))
        try await cluster.require("cert", "reload", "--context", "only-4.json")
    }

    @Test("A list that was written without the cluster is checked when it is sent, and reaches the revoked member")
    func forced() async throws {
        let cluster = try await ServedCluster(1)
        try await cluster.bootstrap([1])
        try await cluster.putUntilDone("a", "1")
        try await cluster.writeList("peer-1.pem")
        let refused = try await cluster.run("cert", "revoke", "--context", ".", "--timeout", "60s")
        #expect(refused.code == 1 && refused.errors.contains("--force"), "\(refused.errors)")
        let sent = try await cluster.require("cert", "revoke", "--context", ".", "--timeout", "60s", "--force")
        #expect(sent.contains("its own certificate"), "\(sent)")
        try await cluster.stop(1)
        let alone = try await cluster.run("cert", "revoke", "client-app.pem", "--context", ".", "--timeout", "300ms")
        #expect(alone.code == 4 && alone.text.contains("2 revoked"), "\(alone.errors)")
    }

    @Test("Revoking a client says which member an earlier revocation in the list shuts out")
    func leftOver() async throws {
        let cluster = try await ServedCluster(1)
        try await cluster.bootstrap([1])
        try await cluster.putUntilDone("a", "1")
        try await cluster.writeList("peer-1.pem")
        let sent = try await cluster.run(
            "cert", "revoke", "client-app.pem", "--context", ".", "--timeout", "60s", "--force")
        #expect(sent.errors.contains("an earlier revocation that also shuts out node 1"), "\(sent.errors)")
    }

    @Test(
        "Revoked members that are a majority stop serving until they are renewed",
        arguments: ["raft", "CounterExample"])
    func shutOut(program: String) async throws {
        let cluster = try await ServedCluster(3)
        cluster.program = program
        try await cluster.writeList("peer-2.pem", "peer-3.pem", "--crl", "data-1.revocations")
        try await cluster.bootstrap([1, 2, 3])
        let client = try TLSContext(
            certificate: cluster.file("client-app.pem"), key: cluster.file("client-app-key.pem"),
            ca: cluster.file("ca.pem"))
        func refusal(at id: Int) async -> RPCStatus? {
            await Probe.call(ClientMethods.callGroup, as: client, at: cluster.addresses[id] ?? "").unsent
        }
        for id in [2, 3] {
            try await eventually("member \(id) stops") { cluster.log(of: id).contains("stops serving") }
            let status = try #require(await refusal(at: id))
            #expect(status.code == .unavailable && status.message.contains("revoked"), "\(status)")
            #expect(status.isAfterAdmission)
        }
        try await cluster.require("cert", "rotate", "--cert", "peer-2.pem", "--key", "peer-2-key.pem")
        try await eventually("member 2 serves again") { await refusal(at: 2) == nil }
        #expect(await refusal(at: 3) != nil)
    }

    @Test("A serial of another authority is not reported as revoked")
    func otherAuthority() async throws {
        let cluster = try await ServedCluster(1)
        try await cluster.shell(
            """
            $RAFT cert ca --name staff --cert staff.crt --key staff.key
            cat staff.crt >>ca.pem
            $RAFT cert issue --cluster test --role admin --name ann --cert thief.crt --key thief.key --ca staff.crt --ca-key staff.key
            rm -r .issued # Only the member knows the issuer then.
            """)
        try await cluster.bootstrap([1])
        #expect(try await isAdmitted(at: 1, cluster, ["cert", "reload"]))
        let serial = try CertificateInfo.inspect(cluster.file("thief.crt")).serial
        let wrong = try await cluster.run("cert", "revoke", "--serial", serial, "--context", ".", "--timeout", "60s")
        #expect(wrong.code == 1 && wrong.errors.contains("staff stays valid"), "\(wrong.errors)")
        let named = try await cluster.run(
            "cert", "revoke", "--serial", serial, "--context", ".", "--ca", "ca.pem", "--timeout", "60s")
        #expect(named.code == 1 && named.errors.contains("staff stays valid"), "\(named.errors)")
        try await cluster.require(
            "cert", "revoke", "--serial", serial, "--context", ".", "--ca", "staff.crt", "--ca-key", "staff.key")
        #expect(try await !isAdmitted(at: 1, cluster, ["cert", "reload"]))
        let unknown = try await cluster.run("cert", "revoke", "--serial", "1234", "--context", ".", "--timeout", "60s")
        #expect(unknown.code == 5 && unknown.errors.contains("has no certificate with the serial 1234"))
    }

    @Test("A certificate of an intermediate in the folder is not reported as revoked by the root")
    func ofIntermediate() async throws {
        let (cluster, way) = (try await ServedCluster(1), RevocationWay.byIntermediate)
        try await cluster.shell(RevocationWay.allowIntermediates + "\n" + way.issue)
        let serial = try CertificateInfo.inspect(cluster.file(way.stem(of: "admin", isTwin: false) + ".pem")).serial
        func revoke(_ arguments: String...) async throws -> Int32 {
            try await RaftProgram.run(
                ["cert", "revoke"] + arguments, environment: ["RAFT_CONTEXT": "none"], in: cluster.directory.path
            ).code
        }
        #expect(try await revoke("--name", "admin/8") == 1)
        #expect(try await revoke("--serial", serial, "--ca", "ca.pem") == 1)
        try await cluster.shell(way.revoke)
        #expect(try await revoke("--serial", serial) == 4, "only the members lack the list")
    }

    @Test("Exit code 0 means that the key is refused, whatever names the context")
    func exitCode() async throws {
        let cluster = try await ServedCluster(1)
        try await cluster.shell(
            """
            $RAFT cert issue --cluster test --role admin --name ann --cert thief.crt --key thief.key
            $RAFT cert issue --cluster staging --role client --name bob
            """)
        try await cluster.bootstrap([1])
        let verify = "$RAFT cert verify thief.crt --cluster test"
        #expect(try await RaftProgram.shell(verify, in: cluster.directory.path).code == 0)
        for variable in ["RAFT_CONTEXT", "RAFT_CONTXET"] {
            let ending = try await RaftProgram.shell(
                "unset RAFT_CONTEXT; mkdir -p raft-dev; \(variable)=none $RAFT cert revoke thief.crt",
                in: cluster.directory.path)
            #expect(ending.code == (variable == "RAFT_CONTEXT" ? 4 : 2), "\(ending.errors)")
        }
        #expect(try await isAdmitted(at: 1, cluster, ["cert", "reload"]))
        try await cluster.require("cert", "revoke", "thief.crt")
        #expect(try await RaftProgram.shell(verify, in: cluster.directory.path).code == 1, "crl.pem is beside ca.pem")
        #expect(try await !isAdmitted(at: 1, cluster, ["cert", "reload"]))
        let serial = try CertificateInfo.inspect(cluster.file("client-bob.pem")).serial
        for bob in ["client-bob.pem", "--serial=\(serial)"] {
            let foreign = try await cluster.run("cert", "revoke", bob, "--timeout", "60s")
            #expect(foreign.code == 4 && foreign.errors.contains("send it to cluster staging"), "\(foreign.errors)")
        }
        try await cluster.shell("cat thief.crt client-bob.pem >two.crt")
        let two = try await cluster.run("cert", "revoke", "two.crt")
        #expect(two.code == 1 && two.errors.contains("has a second certificate"), "\(two.errors)")
        try await cluster.shell("$RAFT cert issue --cluster test --role client --name eve && rm -r .issued")
        let named = try await cluster.run("cert", "revoke", "--name", "client/eve", "--timeout", "60s")
        #expect(named.code == 5 && named.errors.contains("no complete record"), "\(named.errors)")
    }

    @Test("A revocation that reaches only a drill, or only a node that waits to join, does not end with 0")
    func otherAudience() async throws {
        let cluster = try await ServedCluster(2)
        try await cluster.shell("$RAFT cert issue --cluster test --role client --name eve")
        try await cluster.bootstrap([1])
        try await cluster.putUntilDone("a", "1")
        try await cluster.require("snapshot", "save", "backup", "--context", "only-1.json")
        try await cluster.shell(
            "$RAFT snapshot restore backup --drill --id 2 --cluster test --data drill --members \(cluster.list([2]))")
        for (data, options, audience) in [("drill", [], "of a drill"), ("empty", ["--join"], "no cluster yet")] {
            try await cluster.start(2, data: data, options: options)
            try await eventually("node 2 alone has the list") {
                let ending = try await cluster.run("cert", "revoke", "client-eve.pem", "--context", "only-2.json")
                return ending.code == 4 && ending.errors.contains(audience)
            }
            try await cluster.stop(2)
        }
    }

    @Test("The leader refuses a revoked client whose node has not heard of the revocation")
    func forwarded() async throws {
        let cluster = try await ServedCluster(2, electionTimeout: .seconds(2))
        let authority = try CertificateAuthority(certificate: cluster.file("ca.pem"), key: cluster.file("ca-key.pem"))
        let serial = try CertificateInfo.inspect(cluster.file("client-app.pem")).serial
        // Members pass on lists, but not this file.
        var serials = RevokedSerials()
        serials.insert([serial], of: authority.keyHash)
        try Data(serials.encoded).write(to: URL(fileURLWithPath: cluster.file("data-1.revoked")))
        try await cluster.bootstrap([1, 2])
        try await cluster.require("leader", "transfer", "1")
        try await eventually("node 2 follows node 1") {
            try await cluster.run("get", "a", "--context", "only-2.json").code == 3
        }

        let refused = try await cluster.run(
            "put", "a", "1", "--forward", "--context", "only-2.json", "--timeout", "60s")
        #expect(refused.code != 0 && refused.errors.contains("\(serial) in the chain"), "\(refused.errors)")
        try await cluster.require("cert", "rotate", "--cert", "client-app.pem", "--key", "client-app-key.pem")
        try await cluster.require("put", "b", "1", "--forward", "--context", "only-2.json")
        #expect(try await cluster.run("get", "a", "--timeout", "60s").code == 3)
    }

    @Test("The status names members whose safeguards differ, and the generation")
    func differences() async throws {
        let cluster = try await ServedCluster(2)
        try await cluster.start(1, data: "data-1", "--bootstrap", "--members", cluster.members, "--audit", "audit")
        try await cluster.start(2, data: "data-2", "--bootstrap", "--members", cluster.members)
        try await cluster.putUntilDone("a", "1")
        let status = try await cluster.require("status")
        #expect(status.contains("the audit files differ: on on node 1; off on node 2\n"), "\(status)")
        #expect(status.contains("\ngeneration "), "\(status)")

        try FileManager.default.removeItem(atPath: cluster.file("audit"))
        try await cluster.require("cert", "reload")
        #expect(try String(contentsOfFile: cluster.file("audit"), encoding: .utf8).contains("reload"))
    }

    @Test("A restored cluster removes no backup of the original, and a drill makes none", arguments: [false, true])
    func drill(isMarked: Bool) async throws {
        let (cluster, files) = (try await ServedCluster(2), FileManager.default)
        try files.createDirectory(atPath: cluster.file("backups"), withIntermediateDirectories: true)
        func backups() throws -> Set<String> {
            Set(try files.contentsOfDirectory(atPath: cluster.file("backups")).filter { $0.hasSuffix(".snapshot") })
        }
        let settings = ["--backup", "backups", "--every", "1s", "--keep", "1"]
        try await cluster.start(1, data: "data-1", options: ["--bootstrap", "--members", cluster.list([1])] + settings)
        try await eventually("a backup") { try !backups().isEmpty }
        try await cluster.stop(1)
        let original = try backups()
        let restore = try await RaftProgram.run(
            ["snapshot", "restore", "backups/\(try #require(original.first))", "--id", "2", "--cluster", "test"]
                + ["--data", "data-2", "--members", cluster.list([2])] + [isMarked ? "--drill" : "--supersede"],
            in: cluster.directory.path)
        #expect(restore.code == 0, "\(restore.errors)")
        let generation = try #require(restore.text.firstMatch(of: /generation id (\w+)/)).1
        try await cluster.start(2, data: "data-2", options: settings)
        try await eventually("the status shows the generation, and two backups or the reason for none") {
            let status = try await cluster.require("status", "--context", "only-2.json")
            let madeCount = cluster.log(of: 2).components(separatedBy: "is complete and verified").count - 1
            return status.hasSuffix("generation \(generation)\(isMarked ? ", a drill" : "")\n")
                && (isMarked ? status.contains("makes no backups: it belongs to a drill") : madeCount >= 2)
        }
        #expect(try isMarked ? backups() == original : backups().isStrictSuperset(of: original))

        guard isMarked else { return }
        // The context lists both addresses, and the drill has the higher term until production holds further elections.
        try await cluster.start(1, data: "data-1")
        try await eventually("production answers") {
            try await cluster.run("status", "--context", "only-1.json").code == 0
        }
        let save = try await cluster.run("snapshot", "save", "saved")
        let inspected = try await cluster.run("snapshot", "inspect", "saved")
        #expect(save.errors.contains("is of a drill") || save.code == 0 && !inspected.text.contains(generation))
    }
}
