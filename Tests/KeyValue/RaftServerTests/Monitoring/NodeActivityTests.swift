import RaftProtocol
import RaftTransport
import TestSupport
import Testing

@testable import RaftEtcd
@testable import RaftProcess

@Suite("What a node reports about its work", .live, .timeLimit(.minutes(20)))
struct NodeActivityTests {
    @Test("Calls of our clients count as reads or writes, and those of streams and administrators as neither")
    func ownClients() {
        #expect(NodeActivity.isWrite(ClientMethods.put) && !NodeActivity.isRead(ClientMethods.put))
        #expect(NodeActivity.isRead(ClientMethods.range) && !NodeActivity.isWrite(ClientMethods.range))
        for method in [ClientMethods.watch, ClientMethods.watchWithOptions, ClientMethods.status] {
            #expect(!NodeActivity.isRead(method) && !NodeActivity.isWrite(method), "\(method.name)")
        }
    }

    @Test("Calls of etcd's clients count as reads or writes, too")
    func clientsOfEtcd() async throws {
        let lab = try await EtcdLab()
        let methods = EtcdServices(lab.store, maximumTransactionCount: 1).calls.methods
        func names(_ isWanted: (Method) -> Bool) -> [String] {
            methods.filter(isWanted).map { String($0.name.drop { $0 != "." }.dropFirst()) }
        }
        #expect(
            names(NodeActivity.isWrite)
                == [
                    "KV/Compact", "KV/DeleteRange", "KV/Put", "KV/Txn", "Lease/LeaseGrant", "Lease/LeaseRevoke",
                    "Election/Proclaim", "Election/Resign", "Lock/Unlock",
                ])
        #expect(
            names(NodeActivity.isRead)
                == ["KV/Range", "KV/RangeStream", "Lease/LeaseLeases", "Lease/LeaseTimeToLive", "Election/Leader"])
        await lab.stop()
    }
}
