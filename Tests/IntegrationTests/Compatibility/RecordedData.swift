import Foundation
import TestSupport
import Testing

/// The directories of three killed members, with snapshots and later entries, and a ledger of what their clients were told.
enum RecordedData: String, CaseIterable {
    case server, application, hosts

    /// Runs the programs under test, and writes an archive into `folder`.
    func record(in folder: String) async throws {
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
        switch self {
        case .server: try await recordServer(folder)
        case .application: try await recordApplication(folder)
        case .hosts: try await recordHosts(folder)
        }
    }

    /// Starts the programs under test on the archive in `folder`, with new certificates and addresses.
    func verify(in folder: String) async throws {
        switch self {
        case .server: try await verifyServer(folder)
        case .application: try await verifyApplication(folder)
        case .hosts: try await verifyHosts(folder)
        }
    }

    private func tar(_ arguments: String, _ folder: String, _ directory: TemporaryDirectory) async throws {
        let ending = try await RaftProgram.shell(
            "tar -zf \"$ARCHIVE\" \(arguments)", environment: ["ARCHIVE": "\(folder)/\(self).tar.gz"],
            in: directory.path)
        try #require(ending.code == 0, "\(ending.errors)")
    }

    private func pack(_ files: String, _ ledger: some Encodable, of directory: TemporaryDirectory, _ folder: String)
        async throws
    {
        try JSONEncoder().encode(ledger).write(to: URL(filePath: directory.file("ledger.json")))
        try await tar("-c --sparse --owner=0 --group=0 ledger.json \(files)", folder, directory)
    }

    private func unpack<Ledger: Decodable>(_ folder: String, into directory: TemporaryDirectory) async throws -> Ledger
    {
        try await tar("-x", folder, directory)
        return try JSONDecoder().decode(
            Ledger.self, from: Data(contentsOf: URL(filePath: directory.file("ledger.json"))))
    }

    // MARK: The server

    private func recordServer(_ folder: String) async throws {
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
        for round in 1...2 {
            if round == 2 { try await cluster.require("snapshot", "trigger") }
            try await put("changed", "\(round)")
            try await put("large-\(round)", String(repeating: "v", count: 20_000))
            try await put(String(repeating: "\(round)", count: 2000), "a long key")
            try await cluster.putUntilDone("own/deleted-\(round)", "1")
            try await cluster.require("delete", "own/deleted-\(round)")
        }
        try await cluster.require("snapshot", "save", "backup")
        try await put("after-backup", "1")
        for id in 1...3 { try await cluster.stop(id, id == 1 ? SIGTERM : SIGKILL) }
        try await pack("backup data-?", ledger, of: cluster.directory, folder)
    }

    private struct Page: Decodable {
        struct Entry: Decodable { let key, value: String }
        let entries: [Entry]
    }

    private func verifyServer(_ folder: String) async throws {
        let cluster = try await ServedCluster(3)
        func expect(_ ledger: [String: String]) async throws {
            let text = try await cluster.require("range", "own/", "-o", "json")
            let entries = try JSONDecoder().decode(Page.self, from: Data(text.utf8)).entries
            #expect(Dictionary(uniqueKeysWithValues: entries.map { ($0.key, $0.value) }) == ledger)
            try await cluster.putUntilDone("own/new", "1")
            #expect(try await cluster.run("put", "forbidden", "1").code == 6)
            for id in 1...3 { try await cluster.stop(id) }
        }
        let ledger: [String: String] = try await unpack(folder, into: cluster.directory)
        for id in 1...3 { try await cluster.start(id, data: "data-\(id)", "--members", cluster.members) }
        try await expect(ledger)
        try await cluster.require(
            "snapshot", "restore", "backup", "--data", "restored", "--id", "1", "--cluster", "test", "--members",
            cluster.list([1]))
        try await cluster.start(1, data: "restored")
        try await expect(ledger.filter { $0.key != "own/after-backup" })
    }

    // MARK: An application

    private func startQueue(_ queue: Queue) throws {
        for id in 1...3 { try queue.start(id, "data") }
    }

    private func recordApplication(_ folder: String) async throws {
        let queue = try await Queue()
        try startQueue(queue)
        try await queue.add(["finished"], in: 0)
        try await queue.work(until: ["finished"])
        // Two members are enough for the calls so far, but all three must make a snapshot.
        try await eventually("every member answers") {
            try await queue.run(["status", "-o", "json"]).text.matches(of: /"applied":[1-9]/).count == 3
        }
        try await queue.add(["ready-in-snapshot"], in: 0)
        try await queue.add(["timer-in-snapshot"], in: 8)
        try await queue.raft("snapshot", "trigger")
        try await queue.add(["timer-in-log"], in: 8)
        try await queue.kill([1, 2, 3])
        try await pack(
            "data-?", ["ready-in-snapshot", "timer-in-snapshot", "timer-in-log"], of: queue.directory, folder)
    }

    private func verifyApplication(_ folder: String) async throws {
        let queue = try await Queue()
        let open: [String] = try await unpack(folder, into: queue.directory)
        try startQueue(queue)
        try await queue.add(["new"], in: 0)
        try await queue.work(until: open + ["new"])
        #expect(queue.notices.count == open.count + 1, "a finished effect has run again")
        try await queue.kill([1, 2, 3])
    }

    // MARK: Hosts

    private func startBank(_ bank: Bank) async throws {
        for id in 1...3 { try bank.start(id) }
        for id in 1...3 { try await bank.untilServing(id) }
    }

    private func recordHosts(_ folder: String) async throws {
        let bank = try await Bank()
        try await startBank(bank)
        for line in [
            "snapshot trigger --group accounts-0", "group create deleted --on 1,2,3", "group delete deleted",
            "group create moved --on 1,2", "group move moved --from 1 --to 3",
        ] { try await bank.raft(line) }
        try await bank.kill([1, 2, 3])
        try await pack("bank-?", bank.balances.compactMapValues { $0.max() }, of: bank.directory, folder)
    }

    private func verifyHosts(_ folder: String) async throws {
        let bank = try await Bank()
        let ledger: [Int: Int] = try await unpack(folder, into: bank.directory)
        try await startBank(bank)
        try await bank.until("group list -o json", prints: /"moved","leader":\d,"voters":\[2,3\]/)
        #expect(try await bank.run("group create deleted --on 1,2,3 --timeout 1m").errors.contains("was deleted"))
        try await eventually("every account gets a deposit", limit: .seconds(180)) {
            try await Task.sleep(for: .milliseconds(300))
            return Set(bank.balances.keys).isSuperset(of: ledger.keys)
        }
        try await bank.kill([1, 2, 3])
        let first = bank.balances.compactMapValues { $0.min() }
        #expect(ledger.count >= 64 && ledger.allSatisfy { first[$0.key, default: 0] > $0.value })
    }
}
