import Foundation
import Raft
import TestSupport
import Testing

/// Every ``RevocationWay``, at every ``Entrance`` of a member with every history.
@Suite("A revoked key is refused everywhere, and its twin is admitted", .serialized)
struct RevocationTableTests {
    @Test(
        "Whatever has happened to the member", .long, .processes,
        arguments: firstUnlessExhaustive(["raft", "CounterExample"]))
    func table(program: String) async throws {
        let table = try await RevocationTable(program)
        let cluster = table.cluster
        try await table.begin()
        try await cluster.stop(3)
        cluster.programs[4]?.signal(SIGSTOP)
        try await table.revoke()
        for id in [1, 2] { try await table.check(id, "running", mayLag: true) }

        cluster.programs[4]?.signal(SIGCONT)
        try await table.check(4, "cut off", mayLag: true)

        try await table.start(3)
        try await table.check(3, "down", mayLag: true)

        try await cluster.stop(3)
        try await cluster.shell("rm -r data-3*")
        try await table.start(3, "--join")
        try await table.check(3, "emptied", mayLag: true)

        try await table.start(5, "--join")
        try await table.add(5, at: cluster.addresses[5] ?? "")
        try await table.check(5, "replaced", mayLag: true)

        try await table.backUp()
        for id in 1...5 { try await cluster.stop(id) }
        let generation = try await table.restore(as: 6)
        try await table.check(6, "restored", generation: generation)
        try await cluster.stop(6)

        try await table.recover(2)
        try await table.check(2, "recovered")
    }

    @Test("The table has every protocol of a listener, and every message that names another caller")
    func isComplete() async throws {
        func search(_ command: String) async throws -> Set<String> {
            let scratch = try TemporaryDirectory()
            let found = try await RaftProgram.shell("cd '\(Repository.root.path)' && \(command)", in: scratch.path)
            return withExtendedLifetime(scratch) { Set(found.text.split(separator: "\n").map(String.init)) }
        }
        let protocols = try await search(
            #"grep -rhoE 'serve\(protocol: "[^"]+|case [a-zA-Z]+ = "raft[a-z-]*/[0-9]+' Sources | cut -d'"' -f2"#)
        #expect(protocols == Set(Entrance.allCases.map(\.protocolName)))
        let carriers = try await search(
            #"awk '/^message/ { name = $2 } /caller[a-z_]* = [0-9]/ { print name }' Protos/*.proto"#)
        #expect(carriers == Set(Entrance.allCases.compactMap(\.carrier)))
    }
}

/// The steps of the table, for nodes and for hosts.
private struct RevocationTable {
    let cluster: ServedCluster
    private var isOfHosts: Bool { cluster.program != "raft" }

    init(_ program: String) async throws {
        cluster = try await ServedCluster(7, electionTimeout: .seconds(1))
        cluster.program = program
        cluster.environment["RAFT_MAX_FAILED_HANDSHAKES"] = "10000"
        cluster.authorityFiles[1] = "ca-of-1"
    }

    func begin() async throws {
        try await cluster.shell(RevocationWay.allowIntermediates)
        for way in RevocationWay.allCases { try await cluster.shell(way.issue) }
        try await cluster.shell(
            """
            $RAFT cert issue --cluster test --role peer --name \(Entrance.unawareMember) --cert unaware.pem --key unaware.key
            $RAFT cert revoke --crl lists-of-1
            cp ca.pem ca-of-1
            mkdir backups
            """)
        let own = [1: ["--crl", "lists-of-1", "--crl-policy", "fail-open"], 2: ["--backup", "backups"]]
        for id in 1...4 {
            try await cluster.start(
                id, data: "data-\(id)",
                options: ["--bootstrap", "--members", cluster.list([1, 2, 3, 4])] + own[id, default: []])
        }
        try await addUnawareMember()
        try await eventually("all are ready") {
            !isOfHosts || (1...4).allSatisfy { cluster.log(of: $0).contains("ready: ") }
        }
    }

    func start(_ id: Int, _ options: String...) async throws {
        let hosts = isOfHosts ? ["--members", cluster.list(id == 6 ? [6] : Array(1...max(id, 4)))] : []
        try await cluster.start(id, data: "data-\(id)", options: options + hosts)
    }

    func add(_ id: UInt64, at address: String) async throws {
        if !isOfHosts { try await cluster.require("member", "add", "\(id)", address, "--no-promote") }
    }

    private func addUnawareMember() async throws {
        try await add(Entrance.unawareMember.rawValue, at: cluster.addresses[7] ?? "")
    }

    func revoke() async throws {
        for way in RevocationWay.allCases { try await cluster.shell(way.revoke) }
        try await eventually("a member has taken crl.pem") {
            try await cluster.run(
                "cert", "revoke", "--ca", "byIntermediate.crt", "--ca-key", "byIntermediate.key", "--context",
                "only-2.json", "--timeout", "2s"
            ).errors.contains("the revocation is final")
        }
    }

    func backUp() async throws {
        guard isOfHosts else {
            try await cluster.require("snapshot", "save", "backup", "--context", "only-2.json")
            return
        }
        try await eventually("a backup") { try await cluster.run("group", "backup", "--timeout", "60s").code == 0 }
        try await cluster.shell("cp $(ls backups/*.snapshot | tail -n 1) backup")
    }

    /// Returns the new generation.
    func restore(as id: Int) async throws -> UInt64 {
        let text = try await cluster.shell(
            "$RAFT snapshot restore --supersede backup --id \(id) --cluster test --data data-\(id) --members \(cluster.list([id])) --host-count 1"
        )
        try await start(id)
        try await addUnawareMember()
        return try #require(text.firstMatch(of: /generation id (\w+)/).flatMap { UInt64($0.1, radix: 16) })
    }

    func recover(_ id: Int) async throws {
        try await cluster.shell("rm data-\(id).*")
        if isOfHosts {
            try await start(id)
            // Some groups have no replica here, so it recovers only the others.
            _ = try await cluster.run("group", "recover", "--lost", "1,3,4,5", "--context", "only-\(id).json")
        } else {
            try await cluster.shell("mv data-\(id) old && $RAFT recover apply --data old --into data-\(id) --yes")
            try await start(id)
            try await addUnawareMember()
        }
    }

    /// - Parameter mayLag: whether the member may need a moment to hear from the others.
    func check(_ id: Int, _ history: String, mayLag: Bool = false, generation: UInt64 = 0) async throws {
        let tester = EntranceTester(cluster: cluster, address: cluster.addresses[id] ?? "", generation: generation)
        let ways = RevocationWay.allCases
        if mayLag {
            try await eventually("member \(id), \(history), has heard") {
                try await tester.verdicts(at: .admin, for: ways.map { $0.stem(of: "admin", isTwin: false) })
                    .allSatisfy { $0 == "revoked" }
            }
        }
        for entrance in Entrance.allCases where entrance.exists(onHost: isOfHosts) {
            for (isTwin, expected) in [(false, "revoked"), (true, "admitted")] {
                let stems = ways.map { $0.stem(of: entrance.role, isTwin: isTwin) }
                let verdicts = try await tester.verdicts(at: entrance, for: stems)
                #expect(verdicts == ways.map { _ in expected }, "\(history), \(entrance)")
            }
        }
    }
}
