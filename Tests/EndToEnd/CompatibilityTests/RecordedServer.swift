import Foundation
import TestSupport
import Testing

@testable import IntegrationTests

enum RecordedServer {
    /// Pieces of the JSON that each command must print.
    private typealias Reports = [String: [String]]

    private struct Page: Decodable {
        struct Entry: Decodable { let key, value: String }
        let entries: [Entry]
    }

    static func record(_ archive: RecordedData.Archive) async throws {
        let cluster = try await ServedCluster(3)
        try await cluster.bootstrap([1, 2, 3])
        var ledger: [String: String] = [:]
        func put(_ key: String, _ value: String) async throws {
            try await cluster.putUntilDone("own/" + key, value)
            ledger["own/" + key] = value
        }
        try await eventually("the members agree on their version") {
            try await cluster.run("auth", "grant", "app", "own/", "write").code == 0
        }
        try await cluster.require("auth", "enable")
        try await cluster.require("member", "zone", "1", "paris")
        for round in 1...2 {
            if round == 2 { try await cluster.require("snapshot", "trigger") }
            try await put("changed", "\(round)")
            try await put("large-\(round)", String(repeating: "v", count: 20_000))
            try await put(String(repeating: "\(round)", count: 2000), "a long key")
            try await cluster.putUntilDone("own/deleted-\(round)", "1")
            try await cluster.require("delete", "own/deleted-\(round)")
            try await cluster.require("auth", "limit", "app", round == 1 ? "--leases" : "--sessions", "\(round + 6)")
            try await cluster.require("standby", "after", "\(round)h")
            try await cluster.require("lease", "grant", "\(round)d", "--id", "471\(round)", "--session")
            try await cluster.require("put", "own/leased-\(round)", "1", "--lease", "471\(round)", "--session")
            ledger["own/leased-\(round)"] = "1"
        }
        try await cluster.require("snapshot", "save", "backup")
        try await put("after-backup", "1")
        for id in 1...3 { try await cluster.stop(id, id == 1 ? SIGTERM : SIGKILL) }
        let reports: Reports = [
            "auth": [#""enabled":true"#, #""prefix":"own/","access":"write""#, #""leases":7"#, #""sessions":8"#],
            "lease": (1...2).map { #""lease":471\#($0),"milliseconds":\#($0 * 86_400_000),"keys":1"# },
            "member": [#""zone":"paris""#, #""standbyMilliseconds":7200000"#],
        ]
        try cluster.directory.write(reports, to: "reports.json")
        try await archive.pack("reports.json backup data-?", ledger, of: cluster.directory)
    }

    static func verify(_ archive: RecordedData.Archive) async throws {
        let cluster = try await ServedCluster(3)
        func expect(_ ledger: [String: String], _ reports: Reports) async throws {
            let text = try await cluster.require("range", "own/", "-o", "json")
            let entries = try JSONDecoder().decode(Page.self, from: Data(text.utf8)).entries
            #expect(Dictionary(uniqueKeysWithValues: entries.map { ($0.key, $0.value) }) == ledger)
            for (command, pieces) in reports {
                let list = try await cluster.require(command, "list", "-o", "json")
                #expect(pieces.filter { !list.contains($0) } == [], "\(list)")
            }
            try await cluster.putUntilDone("own/new", "1")
            #expect(try await cluster.run("put", "forbidden", "1").code == 6)
            for id in 1...3 { try await cluster.stop(id) }
        }
        let ledger: [String: String] = try await archive.unpack(into: cluster.directory)
        let reports: Reports = archive.isComplete ? try cluster.directory.read("reports.json") : [:]
        for id in 1...3 { try await cluster.start(id, data: "data-\(id)", "--members", cluster.members) }
        try await expect(ledger, reports)

        try await cluster.require(
            "snapshot", "restore", "--supersede", "backup", "--data", "restored", "--id", "1", "--cluster", "test",
            "--members",
            cluster.list([1]))
        try await cluster.start(1, data: "restored")
        try await expect(ledger.filter { $0.key != "own/after-backup" }, reports.filter { $0.key != "member" })
    }
}
