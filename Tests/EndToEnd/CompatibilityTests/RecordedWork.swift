import Foundation
import Raft
import TestSupport
import Testing

@testable import IntegrationTests

/// A service of actors in the middle of its work. It has idempotency keys, pending effects, messages under way, a held
/// timer, and an entry that was passed over. From 0.6.0 on, it has cluster version 5, parked messages and a held name.
enum RecordedWork {
    private struct Ledger: Codable {
        /// The key of the effect of each payment, by the total after it. The backup has only the first payment.
        var receipts: [Int: Set<String>]
        /// Nil for 0.5.0, which parks no messages, and has left the data below cluster version 5.
        var undeliveredCount: Int?
    }

    /// The output of `raft held list`.
    private struct HeldList: Decodable {
        struct Item: Decodable { let id, kind: String }
        struct Waiting: Decodable { let items: [Item] }

        let held: [Item]
        let waiting: Waiting
    }

    private struct Runner: Decodable {
        let sent, answered, received: Int
        let isInOrder: Bool
    }

    private static let groups = ["actors-0-of-2", "actors-1-of-2"]
    /// The runners are in different groups.
    private static let sender = "ann"
    private static let receiver = "bob"
    /// How many messages a runner has under way.
    private static let pingCount = 2

    /// What the held timer adds to the total.
    static let tip = 100

    static func record(_ archive: RecordedData.Archive) async throws {
        let hosts = try await ServedCluster.ofActors("ReleasedActorRelay")
        // The backtrace of a debug build takes a minute.
        hosts.environment["SWIFT_BACKTRACE"] = "enable=no"
        try await hosts.directory.shell("touch broken && mkdir backups")
        try await hosts.bootstrap([1, 2, 3])
        try await hosts.untilEveryGroupLeads()
        try #require(try await group(of: sender, at: hosts) != group(of: receiver, at: hosts))
        for group in groups {
            try await eventually("\(group) writes the newest format") {
                try await hosts.run("cluster", "version", "--group", group).text.hasPrefix(
                    "cluster version \(ClusterVersion.newest)\n")
            }
        }
        try await trap(by: "tip-later", at: hosts)
        try #require(try await pay(1, at: hosts) == 1)
        // No actor has an empty id, and a runner does not handle the messages that come back.
        _ = try await send(["runner", "lonely", "start", #"{"partner": ""}"#], to: hosts)
        try await untilParked(pingCount, at: hosts)
        try await startRunners(at: hosts)
        for group in groups { try await hosts.require("snapshot", "trigger", "--group", group) }

        try await hosts.stop(3)
        try await hosts.start(3, data: "data-3", "--members", hosts.members, "--backup", "backups", "--every", "4s")
        try await hosts.directory.keepBackup()
        // Later backups would move the rest from the log into snapshots.
        try await hosts.stop(3)
        try await hosts.start(3, data: "data-3", "--members", hosts.members)
        try await hosts.untilEveryGroupLeads()
        try await trap(by: "tip", at: hosts)
        try #require(try await pay(2, at: hosts) == 2)
        try #require(try await hosts.require("held", "list").contains("message tip to"))
        try await parkAndResumePings(at: hosts)
        try await hosts.require("held", "add", "message", "runner/start")
        let ledger = Ledger(receipts: try await receipts(2, at: hosts), undeliveredCount: pingCount)
        for id in 1...3 { try await hosts.stop(id, SIGKILL) }
        try await archive.pack("backup data-?", ledger, of: hosts.directory)
    }

    static func verify(_ archive: RecordedData.Archive) async throws {
        for (data, payments) in [("data", 2), ("restored", 1)] {
            let hosts = try await ServedCluster.ofActors("ReleasedActorRelay")
            let ledger: Ledger = try await archive.unpack(into: hosts.directory)
            if data == "restored" { try await hosts.restoreEveryHost() }
            hosts.environment["RAFT_HOLD_CLUSTER_VERSION"] = "1"
            for id in 1...3 { try await hosts.start(id, data: "\(data)-\(id)", "--members", hosts.members) }
            try await hosts.untilEveryGroupLeads()

            for number in 1...payments { #expect(try await pay(number, at: hosts) == number) }
            #expect(try await receipts(payments, at: hosts) == ledger.receipts.filter { $0.key <= payments })
            try await expectEveryMessageOnce(at: hosts)

            let group = try await group(of: "shop", kind: "till", at: hosts)
            if let count = ledger.undeliveredCount {
                try await untilParked(count, at: hosts)
                // The build that has recorded the data still has its holds. Those of another build end by themselves.
                try await eventually("no hold is left") {
                    let holds = try await heldList(at: hosts).held
                    for hold in holds { _ = try await hosts.run("held", "retry", hold.id) }
                    return holds.isEmpty
                }
            }
            try await eventually("the held timer fires") {
                try await !hosts.require("timer", "list", "--group", group, "-o", "json").contains(#""id":"#)
            }
            // The other tip would not trap now either, but it was passed over.
            #expect(try await total(at: hosts) == payments + tip)
            for id in 1...3 { try await hosts.stop(id, SIGKILL) }
        }
    }

    /// Starts the hosts on the work that 0.8.0 has recorded under a hold, and returns the number of its payments.
    static func resumeSuspended(at hosts: ServedCluster, version: Int) async throws -> Int {
        let archive = RecordedData.Archive(of: .work, in: ReleasedDataTests.folder.appending(path: "0.8.0/held").path)
        let ledger: Ledger = try await archive.unpack(into: hosts.directory)
        for id in 1...3 {
            try await hosts.start(id, data: "data-\(id)", "--members", hosts.members, "--hold-cluster-version")
        }
        try await hosts.untilEveryGroupLeads()
        for group in groups {
            try await eventually("\(group) has version \(version)") {
                try await hosts.run("cluster", "version", "\(version)", "--group", group).text.hasPrefix(
                    "cluster version \(version)\n")
            }
        }
        return ledger.receipts.count
    }

    /// Leaves entries in the log that park messages, deliver them later, and carry out an operator's order.
    private static func parkAndResumePings(at hosts: ServedCluster) async throws {
        let added = try await hosts.require("held", "add", "message", "runner/ping")
        let id = String(try #require(added.firstMatch(of: /with the id (\w+)/)).1)
        try await untilParked(2 * pingCount, at: hosts)
        try await hosts.require("held", "retry", id)
        try await untilParked(pingCount, at: hosts)
        try await hosts.require("held", "retry", "undelivered")
        try await untilParked(pingCount, at: hosts)
    }

    private static func heldList(at hosts: ServedCluster) async throws -> HeldList {
        try JSONDecoder().decode(HeldList.self, from: Data(await hosts.require("held", "list", "-o", "json").utf8))
    }

    private static func untilParked(_ count: Int, at hosts: ServedCluster) async throws {
        try await eventually("\(count) messages are parked", limit: .seconds(180)) {
            try await Task.sleep(for: .milliseconds(200))
            return try await heldList(at: hosts).waiting.items.count { $0.kind == "message" } == count
        }
    }

    static func startRunners(at hosts: ServedCluster) async throws {
        _ = try await send(["runner", sender, "start", #"{"partner": "\#(receiver)"}"#], to: hosts)
    }

    static func expectEveryMessageOnce(at hosts: ServedCluster) async throws {
        func runner(_ id: String) async throws -> Runner {
            try JSONDecoder().decode(Runner.self, from: await send(["runner", id, "counts"], to: hosts))
        }
        _ = try await send(["runner", sender, "stop"], to: hosts)
        let sent = try await runner(sender).sent
        try await eventually("all \(sent) messages are answered") { try await runner(sender).answered == sent }
        #expect(try await runner(receiver).received == sent && sent >= 2)
        for id in [sender, receiver] { #expect(try await runner(id).isInOrder) }
    }

    /// Sends a message that ends every host, and starts each again.
    private static func trap(by message: String, at hosts: ServedCluster) async throws {
        let client = try hosts.startClient(["actor", "send", "till", "shop", message, "--timeout", "60s"])
        var restarted: Set<Int> = []
        try await eventually("every host has trapped", limit: .seconds(180)) {
            for (id, program) in hosts.programs where !program.isRunning {
                restarted.insert(id)
                try await hosts.start(id, data: "data-\(id)", "--members", hosts.members)
            }
            return restarted.count == 3
        }
        _ = try await client.ending()
        try await hosts.untilEveryGroupLeads()
    }

    /// Waits until so many effects were tried, and returns their keys.
    private static func receipts(_ count: Int, at hosts: ServedCluster) async throws -> [Int: Set<String>] {
        var keys: [Int: Set<String>] = [:]
        try await eventually("\(count) receipts", limit: .seconds(180)) {
            for line in hosts.programs.values.flatMap({ $0.output.matches(of: /receipt (\S+) for (\d+)/) }) {
                keys[try #require(Int(line.2)), default: []].insert(String(line.1))
            }
            return keys.count >= count
        }
        return keys
    }

    static func group(of id: String, kind: String = "runner", at hosts: ServedCluster) async throws -> String {
        // Only an actor that exists can be shown.
        if kind == "runner" { _ = try await send([kind, id, "stop"], to: hosts) }
        let shown = try await hosts.call(["actor", "show", kind, id, "--timeout", "60s"])
        return try #require(groups.first(where: { shown.contains($0) }))
    }

    static func pay(_ number: Int, at hosts: ServedCluster) async throws -> Int {
        try JSONDecoder().decode(Int.self, from: await send(["till", "shop", "pay", "--key", "\(number)"], to: hosts))
    }

    static func total(at hosts: ServedCluster) async throws -> Int {
        try JSONDecoder().decode(Int.self, from: await send(["till", "shop", "total"], to: hosts))
    }

    private static func send(_ words: [String], to hosts: ServedCluster) async throws -> Data {
        Data(try await hosts.call(["actor", "send", "--timeout", "60s"] + words).utf8)
    }
}
