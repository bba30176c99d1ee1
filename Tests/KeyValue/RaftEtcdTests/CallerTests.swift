import Raft
import Testing

@testable import RaftEtcd
@testable import RaftTransport

@Suite("Who may call etcd's methods")
struct CallerTests {
    @Test("A node that must not serve answers every method with its reason; the store itself refuses watches")
    func unavailable() throws {
        for method in EtcdServices(MemoryBackend(), maximumTransactionCount: 1).calls.methods
        where method.name != "etcdserverpb.Watch/Watch" {
            let lab = try HTTP2Lab(method.roles.contains(.client) ? .client : .admin)
            lab.backend.closure.withLock { $0 = RPCStatus(.unavailable, "behind") }
            let id = try lab.call("/" + method.name, [])
            #expect(
                lab.headers(id)["grpc-status"] == "14" && lab.headers(id)["grpc-message"] == "behind", "\(method.name)")
        }
    }

    @Test("Readers change nothing, administrators read no keys, and nobody else calls anything")
    func roles() {
        let methods = EtcdServices(MemoryBackend(), maximumTransactionCount: 1).calls.methods
        #expect(methods.count > 35 && Set(methods.map(\.id)).count == methods.count)
        func names(_ role: Role) -> [String] {
            methods.filter { $0.roles.contains(role) }.compactMap {
                $0.name.split(separator: ".").last.map(String.init)
            }
            .filter { !$0.hasPrefix("Auth/") }
        }
        let seen: Set<Substring> = ["MemberList", "Check", "Alarm", "Status"]
        let permissions: Set<Substring> = ["AuthStatus", "UserList", "UserGet", "RoleList", "RoleGet"]
        for (role, expected) in [CertificateRole.observer: seen.union(permissions), .backup: seen.union(["Snapshot"])] {
            let allowed = methods.filter { $0.callers.contains(role) }.compactMap { $0.name.split(separator: "/").last }
            #expect(Set(allowed) == expected)
        }
        let common = [
            "Cluster/MemberList", "Health/Check", "Maintenance/Alarm", "Maintenance/Hash", "Maintenance/HashKV",
            "Maintenance/Status",
        ]
        #expect(
            Set(names(.clientRead))
                == Set(
                    common + [
                        "Election/Leader", "Election/Observe", "KV/Range", "KV/Txn", "Lease/LeaseLeases",
                        "KV/RangeStream", "Lease/LeaseTimeToLive", "Watch/Watch",
                    ]))
        #expect(
            Set(names(.client)).subtracting(names(.clientRead))
                == [
                    "Election/Campaign", "Election/Proclaim", "Election/Resign", "KV/Compact", "KV/DeleteRange",
                    "KV/Put", "Lease/LeaseGrant", "Lease/LeaseKeepAlive", "Lease/LeaseRevoke", "Lock/Lock",
                    "Lock/Unlock",
                ])
        #expect(names(.admin).allSatisfy { !$0.hasPrefix("KV/") && !$0.hasPrefix("Watch/") && !$0.hasPrefix("Lease/") })
        #expect(names(.admin).allSatisfy { !$0.hasPrefix("Lock/") && !$0.hasPrefix("Election/") })
        #expect(names(.peer).isEmpty && names(.metrics).isEmpty)
    }
}
