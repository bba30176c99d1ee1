import Raft
import RaftEtcd
import RaftTransport
import TestSupport
import Testing

@testable import RaftServer

@Suite("A backup for etcdctl", .live, .timeLimit(.minutes(20)))
struct EtcdStoreBackupTests {
    @Test("A member that reaches no quorum makes none, and names the way to save what it has", arguments: [0, 1])
    func withoutQuorum(member: Int) async throws {
        let labs = try await EtcdLab.pair()
        let lab = labs[member]
        await labs[1 - member].stop()
        let backup = lab.store.backup(for: lab.caller)
        let error = await #expect(throws: RPCStatus.self) { _ = try await lab.answer { backup.next(answer: $0) } }
        #expect(error?.message.contains("raft snapshot save --endpoint") == true)
        await lab.stop()
    }
}
