import Foundation
import Raft
import TestSupport
import Testing

@testable import IntegrationTests

/// `.ci/checks/upgrade` does the same for the server, and `.ci/campaigns/actors --from` for a service of actors.
@Suite(
    "Upgrading embedded nodes from a release and back, under load", .processes, .serialized,
    .timeLimit(.minutes(20)),
    .needs(variable: "RAFT_OLD_PROGRAMS", from: ".ci/run upgrade"))
struct UpgradeTests {
    private static let folder = ProcessInfo.processInfo.environment["RAFT_OLD_PROGRAMS"] ?? ""
    private let folder = Self.folder

    @Test(
        "Keys, effects, messages between actors and backups work at every step, and the version then rises",
        arguments: [2, 7])
    func actors(fromVersion version: Int) async throws {
        let old = "\(folder)/ReleasedActorRelay"
        let new = "ReleasedActorRelay"
        let hosts = try await ServedCluster.ofActors(old)
        var payments = 0
        if version == 7 {
            try await hosts.bootstrap([1, 2, 3])
            try await hosts.untilEveryGroupLeads()
            try await RecordedWork.startRunners(at: hosts)
        } else {
            payments = try await RecordedWork.resumeSuspended(at: hosts, version: version)
        }
        for (program, flags) in [(new, ["--hold-cluster-version"]), (old, []), (new, [])] {
            for id in 1...3 {
                // The first host of a round collects a backup from hosts of the other release.
                let backup = id == 1 ? ["--backup", "backups", "--every", "4s"] : []
                try await hosts.stop(id, id == 2 ? SIGKILL : SIGTERM)
                if id == 1 { try await hosts.directory.shell("rm -rf backup backups && mkdir backups") }
                hosts.program = program
                try await hosts.start(id, data: "data-\(id)", options: ["--members", hosts.members] + flags + backup)
                try await hosts.untilEveryGroupLeads()
                if id == 1 { try await hosts.directory.keepBackup() }
                payments += 1
                for client in [old, new] {
                    hosts.program = client
                    #expect(try await RecordedWork.pay(payments, at: hosts) % RecordedWork.tip == payments)
                }
            }
        }
        let group = try await RecordedWork.group(of: "shop", kind: "till", at: hosts)
        try await eventually("the version has risen") {
            #expect(try await RecordedWork.pay(1, at: hosts) == 1)
            return try await hosts.require("cluster", "version", "--group", group).hasPrefix(
                "cluster version \(ClusterVersion.newest)\n")
        }
        #expect(try await RecordedWork.total(at: hosts) % RecordedWork.tip == payments)
        try await RecordedWork.expectEveryMessageOnce(at: hosts)
        for id in 1...3 { try await hosts.stop(id, SIGKILL) }
    }

    @Test("Hosts lose no acknowledged write")
    func hosts() async throws {
        let (bank, old) = (try await Bank(), "\(folder)/ReleasedBank")
        (bank.program, bank.environment) = (old, ["RAFT_HOLD_CLUSTER_VERSION": "1"])
        for id in 1...3 { try bank.start(id) }
        for id in 1...3 { try await bank.untilServing(id) }
        for (round, program) in ["ReleasedBank", old, "ReleasedBank"].enumerated() {
            bank.program = program
            if round == 2 { bank.environment = [:] }
            for id in 1...3 {
                try await bank.raft("group create spare-\(round)-\(id) --on 1,2,3")
                try await bank.kill([id])
                try bank.start(id)
                try await bank.untilServing(id)
                try await bank.raft("group delete spare-\(round)-\(id)")
            }
        }
        try await bank.until("group list", prints: /groups: 64, in trouble: 0/)
        try await bank.kill([1, 2, 3])
        bank.expectNoLoss()
    }

    @Test("An application loses no job, and finishes none twice")
    func application() async throws {
        let (queue, old) = (try await Queue(), "\(folder)/ReleasedJobQueue")
        queue.program = old
        for id in 1...3 { try queue.start(id, "data") }
        let worker = try queue.example(["work"])
        defer { worker.signal(SIGKILL) }
        var texts: [String] = []
        for (round, program) in ["ReleasedJobQueue", old, "ReleasedJobQueue"].enumerated() {
            queue.program = program
            // The way back needs the held version. In the last round it rises under load.
            queue.environment = round < 2 ? ["RAFT_HOLD_CLUSTER_VERSION": "1"] : [:]
            for id in 1...3 {
                let new = (1...40).map { "job-\(texts.count + $0)" }
                texts += new
                let adding = try queue.example(["add", "1"] + new)
                try await eventually("jobs are added") { adding.output.contains("added") }
                try await queue.kill([id])
                try queue.start(id, "data")
                #expect(try await adding.ending().code == 0)
                // Each release also starts from snapshots of the other.
                try await eventually("snapshots") { try await queue.run(["snapshot", "trigger"]).code == 0 }
            }
        }
        try await queue.work(until: texts)
        #expect(queue.notices.values.allSatisfy { $0.count == 1 })
        try await queue.kill([1, 2, 3])
    }
}
