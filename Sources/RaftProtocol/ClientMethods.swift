internal import Raft
package import RaftTransport

/// The methods of Protos/client.proto and Protos/admin.proto, with the roles that may call them.
package enum ClientMethods {
    package static let put = client(1, "Put")
    package static let delete = client(2, "Delete")
    package static let compareAndSwap = client(3, "CompareAndSwap")
    package static let get = client(4, "Get", roles: readers)
    package static let range = client(5, "Range", roles: readers)
    package static let txn = client(6, "Txn")
    /// A stream, so its id must differ from those of all administrative calls.
    package static let watch = client(32, "Watch", roles: readers)
    /// The same as ``watch`` for requests with options, which older nodes would ignore.
    package static let watchWithOptions = client(33, "WatchWithOptions", roles: readers)
    package static let compact = client(8, "Compact")
    package static let grantLease = client(9, "GrantLease")
    package static let keepLease = client(10, "KeepLease")
    package static let revokeLease = client(11, "RevokeLease")
    package static let listLeases = client(12, "ListLeases", roles: readers)
    package static let awaitCopies = client(13, "AwaitCopies")
    package static let query = client(14, "Query", roles: readers)
    package static let leaseStatus = client(15, "LeaseStatus", roles: readers)
    package static let registerSession = client(16, "RegisterSession")
    package static let keepSession = client(17, "KeepSession")
    package static let closeSession = client(18, "CloseSession")
    package static let readTrace = client(20, "ReadTrace", roles: readers)
    package static let reportWrites = client(21, "ReportWrites")
    package static let raiseRevision = client(22, "RaiseRevision")
    package static let accessStatus = client(30, "AccessStatus", roles: readers)
    package static let propose = client(23, "Propose", of: "Machine")
    package static let ask = client(24, "Ask", of: "Machine", roles: readers)
    package static let awaitChange = client(25, "AwaitChange", of: "Machine", roles: readers)
    package static let proposeBatch = client(27, "ProposeBatch", of: "Machine")
    package static let askBatch = client(28, "AskBatch", of: "Machine", roles: readers)
    package static let readRest = client(29, "ReadRest", of: "Machine", roles: readers)
    /// The most calls in a batch.
    package static let maximumBatchCount = 256
    /// One of these methods or a method for sessions, for one group of a host. The inner method's roles apply, too.
    package static let callGroup = client(26, "InGroup", of: "Machine", roles: readers)
    /// How long a node waits before it answers ``awaitChange`` without a change. The client then asks again, so it leaves a
    /// node that is cut off from the others.
    package static let longestPoll = Duration.seconds(5)
    package static let readAccess = Method(
        id: 18, name: "raft.admin.v1.Node/ReadAccess", purpose: .admin, roles: [.admin], also: [.observer])
    /// Members forward its command for administrators who use etcd's protocol.
    package static let changeAccess = Method(
        id: 19, name: "raft.admin.v1.Node/ChangeAccess", purpose: .admin, roles: [.admin])
    package static let listSessions = Method(
        id: 16, name: "raft.admin.v1.Node/ListSessions", purpose: .admin, roles: [.admin], also: [.observer])
    package static let status = Method(
        id: 1, name: "raft.admin.v1.Node/Status", purpose: .admin, roles: [.admin], also: [.observer, .backup])
    package static let changeMembership = Method(
        id: 2, name: "raft.admin.v1.Node/ChangeMembership", purpose: .admin, roles: [.admin])
    package static let triggerSnapshot = Method(
        id: 3, name: "raft.admin.v1.Node/TriggerSnapshot", purpose: .admin, roles: [.admin], also: [.backup])
    package static let pushSnapshot = Method(
        id: 4, name: "raft.admin.v1.Node/PushSnapshot", purpose: .admin, roles: [.admin])
    package static let transferLeadership = Method(
        id: 5, name: "raft.admin.v1.Node/TransferLeadership", purpose: .admin, roles: [.admin])
    package static let readSnapshot = Method(
        id: 6, name: "raft.admin.v1.Node/ReadSnapshot", purpose: .admin, roles: [.admin], also: [.backup])

    package static let reloadCertificates = Method(
        id: 7, name: "raft.admin.v1.Node/ReloadCertificates", purpose: .admin, roles: [.admin])
    package static let addRevocations = Method(
        id: 31, name: "raft.admin.v1.Node/AddRevocations", purpose: .admin, roles: [.admin])

    package static let inGroup = Method(
        id: 20, name: "raft.admin.v1.Host/InGroup", purpose: .admin, roles: [.admin], also: [.observer, .backup])
    package static let listGroups = Method(
        id: 21, name: "raft.admin.v1.Host/ListGroups", purpose: .admin, roles: [.admin], also: [.observer, .backup])
    package static let changeGroups = Method(
        id: 22, name: "raft.admin.v1.Host/ChangeGroups", purpose: .admin, roles: [.admin])
    package static let backUp = Method(
        id: 30, name: "raft.admin.v1.Host/BackUp", purpose: .admin, roles: [.admin], also: [.backup])

    package static let listAgenda = Method(
        id: 28, name: "raft.admin.v1.Node/ListAgenda", purpose: .admin, roles: [.admin])
    package static let repairAgenda = Method(
        id: 29, name: "raft.admin.v1.Node/RepairAgenda", purpose: .admin, roles: [.admin])
    package static let held = Method(id: 40, name: "raft.admin.v1.Node/Held", purpose: .admin, roles: [.admin])

    /// Only within ``inGroup``. The service of a group's clients serves it, so no method for clients may have its id.
    package static let inspectActors = Method(
        id: 60, name: "raft.admin.v1.Node/InspectActors", purpose: .admin, roles: [.admin])

    /// Only members call this, and they may forward it.
    package static let requestBackupTurn = Method(
        id: 17, name: "raft.admin.v1.Node/RequestBackupTurn", purpose: .admin, roles: [.peer])

    /// The methods whose commands a node may forward to the leader: exactly those that change the state.
    package static let forwarded = [
        put, delete, compareAndSwap, txn, compact, grantLease, revokeLease, registerSession, keepSession, closeSession,
    ]

    private static let forwardedBits = (forwarded + [propose]).reduce(UInt64(0)) { $0 | 1 << UInt64($1.id) }

    /// Whether a node can forward a call of this method.
    package static func canForward(_ method: Method) -> Bool {
        method.purpose == .client && method.id < 64 && forwardedBits >> UInt64(method.id) & 1 == 1
    }

    /// Returns the request of such a method with the field that asks for it. The field has the same number, and is the last
    /// one, in all of them.
    package static func forwarding(_ request: [UInt8]) -> [UInt8] {
        var writer = WireWriter(request)
        writer.put(11, true)
        return writer.bytes
    }

    /// Whether every member with data serves a read of this method from its own state.
    package static func readsAtAnyMember(_ method: Method) -> Bool {
        switch method.id {
        case get.id, range.id, query.id, txn.id, ask.id, awaitChange.id: method.purpose == .client
        default: false
        }
    }

    /// The roles that may call methods that change nothing.
    private static let readers: Set<Role> = [.client, .clientRead]

    private static func client(
        _ id: UInt16, _ name: String, of service: String = "KeyValue", roles: Set<Role> = [.client]
    ) -> Method {
        Method(id: id, name: "raft.client.v1.\(service)/\(name)", purpose: .client, roles: roles)
    }

    /// The memory that decoding a message may use: enough for the largest frame and its unpacked fields.
    package static let unpackBudget = 24 << 20
}
