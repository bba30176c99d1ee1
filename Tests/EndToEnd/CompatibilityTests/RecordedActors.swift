import Foundation
import TestSupport
import Testing

@testable import IntegrationTests

/// Job queues, each an actor with states, timers and effects.
enum RecordedActors {
    private struct Ledger: Codable {
        /// The jobs of each queue, in the order of their numbers.
        var jobs: [String: [String]] = [:]
        var jobsInBackup: [String: [String]] = [:]
        /// The key of the effect of each finished job.
        var finished: [String: String] = [:]
    }

    static func record(_ archive: RecordedData.Archive) async throws {
        let hosts = try await ServedCluster.ofActors("ReleasedActorQueue")
        var ledger = Ledger()
        func add(_ texts: [String], to queue: String, in seconds: Int = 0) async throws {
            _ = try await hosts.call(["add", queue, "--delay", "\(seconds)"] + texts)
            ledger.jobs[queue, default: []] += texts
        }
        try await hosts.bootstrap([1, 2, 3])
        try await hosts.untilEveryGroupLeads()
        try await add(["finished"], to: "laundry")
        _ = try await work(at: hosts, in: ["laundry"], until: ["finished"])
        ledger.finished = notices(of: hosts).compactMapValues(\.first)
        try await add(["wash", "iron"], to: "laundry")
        try await add(["cook", String(repeating: "v", count: 2000)], to: "küche")
        try await add(["timer-in-backup"], to: "garden", in: 15)
        // The groups of these three queues.
        for group in [28, 3, 30] { try await hosts.require("snapshot", "trigger", "--group", "actors-\(group)-of-32") }

        try await hosts.stop(3)
        try await hosts.directory.shell("mkdir backups")
        try await hosts.start(3, data: "data-3", "--members", hosts.members, "--backup", "backups", "--every", "4s")
        try await hosts.directory.keepBackup()
        ledger.jobsInBackup = ledger.jobs
        // Later backups would move the remaining jobs from the log into snapshots.
        try await hosts.stop(3)
        try await add(["fold"], to: "laundry")
        try await add(["timer-in-log"], to: "garden", in: 5)
        for id in 1...2 { try await hosts.stop(id, SIGKILL) }
        try await archive.pack("backup data-?", ledger, of: hosts.directory)
    }

    static func verify(_ archive: RecordedData.Archive) async throws {
        for data in ["data", "restored"] {
            let hosts = try await ServedCluster.ofActors("ReleasedActorQueue")
            let ledger: Ledger = try await archive.unpack(into: hosts.directory)
            if data == "restored" { try await hosts.restoreEveryHost() }
            for id in 1...3 { try await hosts.start(id, data: "\(data)-\(id)", "--members", hosts.members) }
            let jobs = data == "restored" ? ledger.jobsInBackup : ledger.jobs
            for (queue, texts) in jobs {
                let reply = try await hosts.call(["add", queue, "new-in-\(queue)"])
                #expect(reply == "added new-in-\(queue) as job \(texts.count + 1)\n")
            }
            let open = Set(jobs.values.joined() + jobs.keys.map { "new-in-\($0)" }).subtracting(ledger.finished.keys)
            #expect(try await work(at: hosts, in: Array(jobs.keys), until: open) == open)
            // An effect may run again, but only with the same key.
            let keys = notices(of: hosts).merging(ledger.finished.mapValues { [$0] }) { $0.union($1) }
            #expect(keys.count == open.count + 1 && keys.values.allSatisfy { $0.count == 1 }, "\(keys)")
            for id in 1...3 { try await hosts.stop(id, SIGKILL) }
        }
    }

    /// The keys of the notices of each job.
    private static func notices(of hosts: ServedCluster) -> [String: Set<String>] {
        hosts.programs.values.flatMap { $0.output.split(separator: "\n") }
            .compactMap { $0.prefixMatch(of: /notice (\S+): (\S+) is finished/) }
            .reduce(into: [:]) { $0[String($1.2), default: []].insert(String($1.1)) }
    }

    /// Returns the jobs that the workers were given.
    private static func work(at hosts: ServedCluster, in queues: [String], until texts: Set<String>) async throws
        -> Set<String>
    {
        let workers = try queues.map { try hosts.startClient(["work", $0]) }
        defer { for worker in workers { worker.signal(SIGKILL) } }
        try await eventually("the notices of \(texts)", limit: .seconds(180)) {
            try await Task.sleep(for: .milliseconds(200))
            return texts.isSubset(of: notices(of: hosts).keys)
        }
        return Set(workers.flatMap { $0.output.matches(of: /took (\S+), attempt/) }.map { String($0.1) })
    }
}
