import Foundation
import Raft
import RaftClient
import RaftKeyValueModel
import RaftTransport
import TestSupport
import Testing

@testable import RaftHosting
@testable import RaftServer

@Suite("The audit log", .live, .timeLimit(.minutes(20)))
struct AuditLogTests {
    @Test("Changes of members and permissions, backups and refusals are recorded with their identity")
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
            try await admin.changeAccess(.enforce(true))
            let error = await #expect(throws: RaftClientError.self) { _ = try await client.put("c/\n", "1") }
            #expect(error?.code == .notAuthorized)
            await #expect(throws: RaftClientError.self) { _ = try await client.get("d") }
            _ = try await admin.readSnapshot(try await admin.triggerSnapshot(of: endpoint).id, at: 0, of: endpoint)
            await admin.close()
        }
        let lines = try String(contentsOfFile: lab.directory.file("audit.jsonl"), encoding: .utf8).split(
            separator: "\n")
        let records = try lines.map {
            try #require(try JSONSerialization.jsonObject(with: Data($0.utf8)) as? [String: Any])
        }
        let (admin, client) = ("raft://test/admin/a", "raft://test/client/c")
        #expect(
            records.map { record in ["identity", "event", "result"].map { record[$0] as? String } } == [
                [admin, "members", "done"], [admin, "permissions", "done"], [admin, "permissions", "failed"],
                [admin, "permissions", "done"], [client, "refusal", "refused"], [client, "refusal", "refused"],
                [admin, "backup", "done"],
            ])
        #expect(
            records.dropFirst(4).first?["action"] as? String == #"permission denied: c may not write the key "c/\x0a""#)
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
