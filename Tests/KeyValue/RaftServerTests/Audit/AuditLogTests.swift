import Foundation
import Logging
import Raft
import RaftClient
import RaftKeyValueModel
import RaftTransport
import TestSupport
import Testing

@testable import RaftProcess
@testable import RaftServer

@Suite("The audit log", .live, .timeLimit(.minutes(20)))
struct AuditLogTests {
    @Test("Lines are durable only if the name of their file is", arguments: [true, false])
    func durableName(keepsFolder: Bool) throws {
        let lab = try ServiceLab()
        defer { withExtendedLifetime(lab) {} }
        let folder = lab.directory.file("audit")
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: false)
        let file = try LineFile(folder + "/audit.jsonl", of: "records", logger: Logger(label: "test"))
        defer { file.close() }
        if !keepsFolder { try FileManager.default.removeItem(atPath: folder) }
        #expect(file.write(Array("{}\n".utf8)))
        #expect(file.sync() == keepsFolder)
    }

    @Test("Administrative actions and refusals are recorded with their caller, address and certificate")
    func records() async throws {
        let lab = try ServiceLab()
        var configuration = try lab.configuration()
        configuration.audit = lab.directory.file("audit.jsonl")
        try await lab.withService(configuration) { service, client in
            let admin = try lab.client("admin", service)
            let endpoint = "127.0.0.1:\(service.port)"
            try await admin.changeMembership(.add(2, address: "127.0.0.1:9\(service.port % 1000)"))
            try await admin.changeAccess(.setPrefix(user: "c", Array("c/".utf8), .read))
            await #expect(throws: RaftClientError.self) { try await admin.changeAccess(.deleteUser("x")) }
            _ = try await client.compact(through: 1)
            try await admin.changeAccess(.enforce(true))
            let error = await #expect(throws: RaftClientError.self) { _ = try await client.put("c/\n", "1") }
            #expect(error?.code == .notAuthorized)
            await #expect(throws: RaftClientError.self) { _ = try await client.get("d") }
            _ = try await admin.readSnapshot(try await admin.triggerSnapshot(of: endpoint).id, at: 1, of: endpoint)
            await #expect(throws: RaftClientError.self) { _ = try await client.compact(through: 2) }
            await #expect(throws: RaftClientError.self) { try await admin.transferLeadership(to: 2) }
            _ = try await admin.reloadCertificates(of: endpoint)
            await admin.close()
        }
        let lines = try String(contentsOfFile: lab.directory.file("audit.jsonl"), encoding: .utf8).split(
            separator: "\n")
        let all = try lines.map {
            try #require(try JSONSerialization.jsonObject(with: Data($0.utf8)) as? [String: Any])
        }
        let (admin, client) = ("raft://test/admin/a", "raft://test/client/c")
        // A call is repeated while the node is not ready for it.
        let results = all.filter { !["begun", "redirected"].contains($0["result"] as? String) }
        let records = results.drop { $0["result"] as? String == "failed" }
        #expect(
            records.map { record in ["identity", "event", "result"].map { record[$0] as? String } } == [
                [admin, "members", "done"], [admin, "permissions", "done"], [admin, "permissions", "failed"],
                [client, "maintenance", "done"], [admin, "permissions", "done"], [client, "refusal", "refused"],
                [client, "refusal", "refused"], [admin, "maintenance", "done"], [admin, "backup", "done"],
                [client, "refusal", "refused"], [admin, "leadership", "failed"],
                ["raft://test/peer/1", "certificates", "done"], [admin, "certificates", "done"],
            ])
        #expect(
            records.dropFirst(5).first?["action"] as? String == #"permission denied: c may not write the key "c/\x0a""#)
        for record in records.map({ $0.compactMapValues { $0 as? String } }) {
            guard let identity = record["identity"], [admin, client].contains(identity) else { continue }
            #expect(record["address"]?.hasPrefix("127.0.0.1:") == true && record["serial"]?.isEmpty == false)
            #expect(record["certificate"]?.contains(identity) == true)
            guard record["event"] != "refusal" else { continue }
            #expect(all.first { $0["id"] as? String == record["id"] }?["result"] as? String == "begun")
        }
    }

    @Test("An action starts only when its record is in the file, on a line of its own after a torn one")
    func beforehand() async throws {
        let directory = try TemporaryDirectory()
        let path = directory.file("audit")
        try #"{"time":"20"#.write(toFile: path, atomically: false, encoding: .utf8)
        let log = try AuditLog(path, node: 1, logger: Logger(label: "test"), timers: ManualLoop())
        let admin = try Principal(uri: "raft://test/admin/a")
        let text: String? = await withCheckedContinuation { seen in
            log.begin(.permissions, by: admin, "grant") { _ in
                seen.resume(returning: try? String(contentsOfFile: path, encoding: .utf8))
            }
        }
        #expect(text?.split(separator: "\n").map { $0.contains(#""grant","result":"begun""#) } == [false, true])
        await log.close()
        withExtendedLifetime(directory) {}
    }

    @Test("If the file hangs, the action waits for a while, and then starts once")
    func hanging() async throws {
        let (directory, timers) = (try TemporaryDirectory(), ManualLoop())
        let log = try AuditLog(directory.file("audit"), node: 1, logger: Logger(label: "test"), timers: timers)
        let (disk, count) = (DispatchSemaphore(value: 0), Locked(0))
        log.output?.loop.post(Block { disk.wait() })
        log.begin(.members, by: try Principal(uri: "raft://test/admin/a"), "remove") { _ in count.withLock { $0 += 1 } }
        timers.advance(AuditLog.patience / 2)
        #expect(count.withLock { $0 } == 0)
        timers.advance(AuditLog.patience)
        #expect(count.withLock { $0 } == 1)
        disk.signal()
        await log.close()
        #expect(count.withLock { $0 } == 1)
    }

    @Test("If the file hangs, results and refusals go to the node's log once, and to the file when it recovers")
    func overdue() async throws {
        let (directory, timers, lines) = (try TemporaryDirectory(), ManualLoop(), Locked(0))
        let logger = Logger(label: "test") { _ in CountingLog(count: lines) }
        let log = try AuditLog(directory.file("audit"), node: 1, logger: logger, timers: timers)
        let (disk, admin) = (DispatchSemaphore(value: 0), try Principal(uri: "raft://test/admin/a"))
        log.output?.loop.post(Block { disk.wait() })
        log.record(.members, by: admin, "remove")
        log.recordRefusal(of: admin, "no")
        for expected in [0, 2, 2] {
            log.check()
            #expect(lines.withLock { $0 } == expected)
            timers.advance(AuditLog.tick)
        }
        disk.signal()
        await log.close()
        #expect(try String(contentsOfFile: directory.file("audit"), encoding: .utf8).split(separator: "\n").count == 2)
        withExtendedLifetime(directory) {}
    }

    @Test("A flood of refusals is counted, and hides no other caller")
    func flood() {
        var budget = RefusalBudget()
        #expect((0..<1000).count { _ in budget.admit("a", at: .zero) } == RefusalBudget.burstCount)
        #expect(budget.admit("b", at: .zero) == true)
        #expect((0..<1000).count { _ in budget.admit("a", at: .seconds(1)) } == 10)
        #expect(budget.takeSkipped(at: .seconds(1)).map(\.count) == [1790])
        #expect(budget.takeSkipped(at: .seconds(2)).isEmpty == true)
    }
}

private struct CountingLog: LogHandler {
    let count: Locked<Int>
    var metadata = Logger.Metadata()
    var logLevel = Logger.Level.notice

    subscript(metadataKey key: String) -> Logger.Metadata.Value? {
        get { metadata[key] }
        set { metadata[key] = newValue }
    }

    func log(event: LogEvent) { count.withLock { $0 += 1 } }
}
