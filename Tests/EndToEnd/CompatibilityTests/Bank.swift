import Foundation
import Raft
import RaftPlatform
import TestSupport
import Testing

@testable import IntegrationTests
@testable import RaftChaos

/// The hosts of the bank of 0.3.0, which places its own groups, with what an operator has.
final class Bank {
    let directory: TemporaryDirectory
    /// The program of the hosts that are started next.
    var program = "ReleasedBank"
    var environment: [String: String] = [:]
    private let addresses: [String]
    private let cutsPower: Bool
    private var hosts: [Int: RunningProgram] = [:]
    private var started: [RunningProgram] = []
    private var random = RandomSource(seed: 1)

    init(hostCount: Int = 4, cutsPower: Bool = false) async throws {
        (directory, self.cutsPower) = (try TemporaryDirectory(), cutsPower)
        addresses = try Ports.forTest(hostCount).map { "127.0.0.1:\($0)" }
        try await raft("cert ca --name test")
        for id in 1...hostCount { try await raft("cert issue --cluster bank --role peer --name \(id)") }
        try await raft("cert issue --cluster bank --role admin --name ops")
        try ClusterContext(
            cluster: "bank", endpoints: Array(addresses.prefix(3)), ca: "ca.pem", client: nil,
            admin: .init(certificate: "admin-ops.pem", key: "admin-ops-key.pem")
        ).write(directory.file("context.json"))
    }

    deinit { for host in hosts.values { host.signal(SIGKILL) } }

    func address(_ id: Int) -> String { addresses[id - 1] }

    func run(_ line: String) async throws -> RaftProgram.Ending {
        try await RaftProgram.run(
            line.split(separator: " ").map(String.init), environment: ["RAFT_CONTEXT": directory.file("context.json")],
            in: directory.path)
    }

    /// Repeats a command while the hosts are unavailable.
    @discardableResult func raft(_ line: String) async throws -> String {
        var text = ""
        try await eventually(line, limit: .seconds(180)) {
            let ending = try await self.run(line)
            guard ending.code == 0 || ending.isTemporary else {
                throw Unexpected("\(line): \(ending.code) \(ending.errors)")
            }
            text = ending.text
            return ending.code == 0
        }
        return text
    }

    func until(_ line: String, prints pattern: some RegexComponent) async throws {
        try await eventually("\(line) prints \(pattern)", limit: .seconds(180)) {
            try await self.raft(line).contains(pattern)
        }
    }

    func start(_ id: Int) throws {
        let journal = directory.file("unsynced-\(id)")
        try FileManager.default.createDirectory(atPath: journal, withIntermediateDirectories: true)
        let shim = [
            "LD_PRELOAD": RaftProgram.path(of: "libdrop-unsynced.so"),
            "DROP_UNSYNCED_ROOT": directory.file("bank-\(id)"),
            "DROP_UNSYNCED_JOURNAL": journal,
        ]
        started.append(
            try RaftProgram.start(
                ["\(id)"] + addresses, program: program, environment: cutsPower ? shim : environment, in: directory.path
            ))
        hosts[id] = started.last
    }

    func kill(_ ids: [Int], losingPower: Bool = false) async throws {
        for id in ids { hosts[id]?.signal(SIGKILL) }
        for id in ids {
            let ending = try await hosts.removeValue(forKey: id)?.ending()
            #expect(ending?.errors.contains("Fatal error") != true, "\(ending?.errors.suffix(500) ?? "")")
            guard losingPower, raft_has(RAFT_POWER_CUTS) else { continue }
            _ = try UnsyncedJournal(directory.file("unsynced-\(id)")).cutPower(
                keptShare: random.next() % 2 == 0 ? 0 : 0.5, random: &random)
        }
    }

    private static func deposits(of host: RunningProgram) -> [(account: Int, balance: Int)] {
        (host.output + host.errors).components(separatedBy: " account ").dropFirst().compactMap { line in
            let words = line.prefix(30).split(separator: " ")
            guard words.count > 2, words[1] == "has", let end = words[2].firstIndex(of: "."),
                let account = Int(words[0])
            else { return nil }
            return Int(words[2][..<end]).map { (account, $0) }
        }
    }

    /// Waits until a host has written to every group since its start.
    func untilServing(_ id: Int) async throws {
        try await eventually("host \(id) writes to all groups", limit: .seconds(180)) {
            try await Task.sleep(for: .milliseconds(300))
            return Set(hosts[id].map(Self.deposits)?.map { $0.account % 64 } ?? []).count == 64
        }
    }

    /// The balances that were acknowledged for each account.
    var balances: [Int: [Int]] {
        started.flatMap(Self.deposits).reduce(into: [:]) { $0[$1.account, default: []].append($1.balance) }
    }

    /// Every deposit adds 1. If an acknowledged one is lost, a later one gets its balance again.
    func expectNoLoss() {
        let all = started.flatMap(Self.deposits).map { [$0.account, $0.balance] }
        #expect(Set(all).count == all.count && all.count >= 64)
    }
}
