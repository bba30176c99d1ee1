internal import RaftTransport

/// All methods of etcd's client interface that this server has, on top of a store.
struct EtcdServices: Sendable {
    /// The version of etcd whose interface this is. Clients read it to find out what they can use.
    static let version = "3.5.30"
    static let clusterVersion = "3.5.0"

    let calls: CallTable
    let backend: any EtcdBackend
    let largeWork: LargeWork

    /// - Parameter maximumTransactionCount: the maximum number of comparisons in a transaction, and of operations in
    ///   each of its lists.
    init(_ backend: any EtcdBackend, maximumTransactionCount: Int, largeWork: LargeWork = LargeWork()) {
        var calls = CallTable()
        KeyValueService(backend: backend, maximumTransactionCount: maximumTransactionCount, largeWork: largeWork)
            .offer(&calls)
        WatchService(backend: backend).offer(&calls)
        LeaseService(backend: backend).offer(&calls)
        ClusterService(backend: backend).offer(&calls)
        MaintenanceService(backend: backend).offer(&calls)
        AuthService(backend: backend).offer(&calls)
        HealthService().offer(&calls)
        LockService(backend: backend).offer(&calls)
        ElectionService(backend: backend).offer(&calls)
        self.calls = calls
        self.backend = backend
        self.largeWork = largeWork
    }

    /// The message for a client that calls a method which does not exist here.
    static func missing(_ path: String) -> String { "this server has no method \(path)" }
}

/// The roles that may call a method.
enum Callers {
    static let readers: Set<Role> = [.client, .clientRead]
    static let writers: Set<Role> = [.client]
    /// Client libraries ask for the members and their state to find the nodes.
    static let all: Set<Role> = [.client, .clientRead, .admin]
    static let administrators: Set<Role> = [.admin]
    /// They see the members and their state, too.
    static let monitors: Set<CertificateRole> = [.observer, .backup]
}

extension UnaryCall {
    /// Runs `body`, and answers the call with the error if it throws one.
    func answering(_ body: () throws(RPCStatus) -> Void) {
        do throws(RPCStatus) { try body() } catch { fail(error) }
    }
}
