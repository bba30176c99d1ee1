import Foundation
import RaftActors
import RaftGroups
import RaftStorage
import TestSupport
import Testing

/// A counter whose snapshot can take several pieces.
private struct Heap: StateMachine, Codable {
    var total = 0
    var ballast = ""

    mutating func apply(_ command: Counter.Add, at id: LogID) -> Int {
        if command.padding != nil { ballast = String(repeating: "x", count: 1_200_000) }
        total += command.amount
        return total
    }
}

@Suite("Backups of hosts", .loopbackRange, .serialized, .timeLimit(.minutes(20)))
struct HostBackupTests {
    private typealias Host = RaftHost<Heap>
    private let patience = Duration.seconds(200)
    private let lab: RuntimeLab
    private let ip = "127.22.\(Int.random(in: 0...255)).\(Int.random(in: 1...254))"
    private var near: String { lab.directory.file("near") }
    private var far: String { lab.directory.file("far") }
    private var plain: BackupSettings { BackupSettings(directory: near, interval: .seconds(1), maximumCount: 1000) }

    init() throws {
        lab = try RuntimeLab(nodes: 1...2)
        for path in [near, far] { try POSIXFileSystem().makeDirectory(path) }
    }

    private func address(_ id: NodeID) -> String { "\(ip):2200\(id)" }

    private func host<Value: Sendable>(
        _ id: NodeID, in site: String = "old", of ids: [NodeID] = [1, 2], backup: BackupSettings? = nil,
        _ body: @escaping @Sendable (Host) async throws -> Value
    ) async throws -> Value {
        var options = HostOptions()
        options.backup = backup
        return try await withRaftHost(
            id: id, directory: lab.data(id) + site, listen: address(id), tls: lab.files(id),
            hosts: Dictionary(uniqueKeysWithValues: ids.map { ($0, address($0)) }), options: options,
            logger: lab.logger,
            machine: { _ in Heap() }, body)
    }

    @discardableResult private func add(_ amount: Int, to name: String, at host: Host) async throws -> Int {
        try await host.client(of: name).write(.init(amount: amount), timeout: patience)
    }

    /// Waits for a backup that begins after this call, and returns its name.
    private func nextBackup(endingIn suffix: String = ".snapshot") async throws -> String {
        @Sendable func names() throws -> [String] { try POSIXFileSystem().list(near).filter { $0.hasSuffix(suffix) } }
        let count = try names().count
        try await eventually("a backup", limit: patience) { try names().count >= count + 2 }
        return try #require(names().max())
    }

    private func restore(_ file: String, in site: String, on ids: [NodeID], supersedes: Bool = false) throws {
        let restore = try HostRestore(
            #require(try HostBackup(SavedSnapshot(file))), cluster: "test",
            hosts: ClusterConfiguration(voters: ids.map { .init(id: $0, address: address($0)) }), attempt: 1,
            Succession(supersedesSource: supersedes))
        var generator = RandomSource(seed: .random(in: 0...UInt64.max))
        for id in ids { _ = try restore.apply(for: id, into: lab.data(id) + site, using: &generator) }
    }

    private func warning(_ text: String) async throws {
        try await eventually(text, limit: patience) { lab.warnings.withLock { $0.contains { $0.contains(text) } } }
    }

    @Test("An uploaded backup restores the groups of all hosts, and a backup of those restores into one host")
    func twoRestores() async throws {
        var offsite = plain
        (offsite.encrypt, offsite.upload) = (["base64", "-w0"], ["cp", "{file}", far + "/{name}"])
        offsite.fetch = ["cat", far + "/{name}"]
        let sent = try await host(1, backup: offsite) { _ in
            try await host(2) { second in
                for (name, hosts) in [("both", [1, 2]), ("large", [2]), ("gone", [2])] as [(String, [NodeID])] {
                    try await second.create(name, on: hosts, timeout: patience)
                }
                try await second.delete("gone", timeout: patience)
                try await add(3, to: "both", at: second)
                try await RuntimeLab.propose(.init(amount: 40, padding: []), second.group("large"))
                return try await nextBackup(endingIn: ".sent")
            }
        }
        let file = lab.directory.file("fetched")
        try Data(base64Encoded: Data(contentsOf: URL(filePath: "\(far)/\(sent.dropLast(5))")))?.write(
            to: URL(filePath: file))
        try restore(file, in: "new", on: [1, 2])
        let later = try await host(1, in: "new") { first in
            try await host(2, in: "new", backup: plain) { _ in
                let totals = try await [add(1, to: "both", at: first), add(1, to: "large", at: first)]
                #expect(totals == [4, 41] && first.groupNames == ["both"])
                return try await nextBackup()
            }
        }
        try restore("\(near)/\(later)", in: "third", on: [1])
        try await host(1, in: "third", of: [1]) { host in
            let totals = try await [add(1, to: "both", at: host), add(1, to: "large", at: host)]
            #expect(totals == [5, 42])
            let error = await #expect(throws: RaftError.self) {
                try await host.create("gone", on: [1], timeout: patience)
            }
            #expect(error?.message.contains("was deleted") == true)
        }
    }

    @Test("There is no backup while a group's only host is silent or has lost its disk, until the group is given up")
    func missingGroup() async throws {
        try await host(1) { first in
            try await host(2) { _ in
                for id in [1, 2] as [NodeID] { try await first.create("g\(id)", on: [id], timeout: patience) }
            }
        }
        let name = try await host(1, backup: plain) { first in
            try await warning("the hosts [2] do not answer")
            return try await host(2, in: "wiped") { _ in
                try await warning("group g2 cannot be saved: no host has it any more")
                let files = try POSIXFileSystem().list(near)
                #expect(!files.contains { $0.hasSuffix(".snapshot") })
                try await first.delete("g2", force: true, timeout: patience)
                return try await nextBackup()
            }
        }
        let backup = try #require(try HostBackup(SavedSnapshot("\(near)/\(name)")))
        #expect(backup.groups.map { $0.name } == ["g1"] && backup.deleted == ["g2"])
    }

    @Test("A restored host that starts first creates neither a group that has moved away nor a new one")
    func creatingAfterRestore() async throws {
        let name = try await host(1, backup: plain) { first in
            try await host(2) { _ in
                try await first.create("moved", on: [1], timeout: patience)
                try await add(7, to: "moved", at: first)
                try await first.move("moved", from: 1, to: 2, timeout: patience)
                return try await nextBackup()
            }
        }
        try restore("\(near)/\(name)", in: "new", on: [1, 2])
        try await host(1, in: "new") { first in
            for name in ["moved", "new"] {
                await #expect(throws: RaftError.self) { try await first.create(name, on: [1], timeout: .seconds(1)) }
            }
            try await host(2, in: "new") { _ in
                try await first.create("moved", on: [1], timeout: patience)
                let total = try await add(1, to: "moved", at: first)
                #expect(total == 8)
            }
        }
    }

    @Test("Restored hosts that wait for a third one call only that one unreachable")
    func waitingHosts() async throws {
        let name = try await host(1, backup: plain) { first in
            try await host(2) { _ in
                try await first.create("one", on: [1], timeout: patience)
                return try await nextBackup()
            }
        }
        try restore("\(near)/\(name)", in: "new", on: [1, 2, 3])
        try await host(1, in: "new", of: [1, 2, 3]) { first in
            try await host(2, in: "new", of: [1, 2, 3]) { _ in
                try await eventually("host 2 is met", limit: patience) {
                    let status = first.status
                    return status.problem?.contains("waits for the hosts [3]") == true && status.unreachableHosts == [3]
                }
            }
        }
    }

    @Test("Restored hosts ignore an old host, or stop it if they supersede it, and take an empty one in")
    func oldHosts() async throws {
        let name = try await host(1, backup: plain) { first in
            try await host(2) { _ in
                try await first.create("a", on: [1], timeout: patience)
                try await first.create("b", on: [2], timeout: patience)
                return try await nextBackup()
            }
        }
        try await host(2) { _ = try await add(100, to: "b", at: $0) }
        try restore("\(near)/\(name)", in: "drill", on: [1])
        try await host(1, in: "drill", of: [1]) { new in
            try await host(2) { old in
                try await warning("a restore lies between them")
                await #expect(throws: RaftClientError.self) {
                    try await old.client(of: "a").write(.init(amount: 50), timeout: .milliseconds(200))
                }
                let totals = try await [add(1, to: "a", at: new), add(1, to: "b", at: new), add(1, to: "b", at: old)]
                #expect(totals == [1, 1, 101])
            }
            try await host(2, in: "empty") { added in
                try await added.move("b", from: 1, to: 2, timeout: patience)
                let totals = try await [add(1, to: "a", at: added), add(1, to: "b", at: added)]
                #expect(totals == [2, 2])
            }
        }
        try restore("\(near)/\(name)", in: "new", on: [1], supersedes: true)
        @Sendable func expectStop() async {
            let error = await #expect(throws: RaftError.self) {
                try await host(2) { _ in try await Task.sleep(for: patience) }
            }
            #expect(error?.message.contains("was superseded") == true)
        }
        try await host(1, in: "new", of: [1]) { _ in await expectStop() }
        await expectStop()
    }
}
