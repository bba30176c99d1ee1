import RaftClient

/// An instance of a service. It is registered under `services/<service>/<instance>`.
struct Instance: Sendable {
    var service: String
    var name: String
    /// The address of the instance.
    var address: String
    /// How long the instance may be silent before it is considered dead; at least one second.
    var patience: Duration

    static func prefix(of service: String) -> String { "services/\(service)/" }
    var key: [UInt8] { Array((Self.prefix(of: service) + name).utf8) }
}

/// Registers an instance, keeps it registered while `body` runs, and removes it afterwards.
///
/// A process that dies, is cancelled or is cut off removes nothing. The key then disappears with its lease, after
/// nobody has kept the lease alive for ``Instance/patience``.
func withRegistration(
    of instance: Instance, at client: KeyValueClient, _ body: @escaping @Sendable () async throws -> Void
) async throws {
    let registration = Registration(instance, client)
    try await registration.begin()
    let result: Result<Void, any Error>
    do {
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try await registration.keep() }
            group.addTask { try await body() }
            defer { group.cancelAll() }
            try await group.next()  // the body has ended, or the cluster refuses us
        }
        result = .success(())
    } catch {
        result = .failure(error)
    }
    if !Task.isCancelled { await registration.end() }
    try result.get()
}

private actor Registration {
    private let instance: Instance
    private let client: KeyValueClient
    private var lease: UInt64?

    init(_ instance: Instance, _ client: KeyValueClient) {
        self.instance = instance
        self.client = client
    }

    func begin() async throws(RaftClientError) {
        while true {
            let begun = ContinuousClock.now
            let lease = try await client.grantLease(for: instance.patience)
            do throws(RaftClientError) {
                _ = try await client.put(instance.key, Array(instance.address.utf8), lease: lease)
                self.lease = lease
                return
            } catch {
                // The lease may have expired before the key was put. In that case get another one. An earlier refusal
                // is about the key. The limit is half of the patience, because clocks differ.
                guard error.code == .refused, ContinuousClock.now - begun > instance.patience / 2 else { throw error }
            }
        }
    }

    /// Keeps the instance registered until the task is cancelled.
    func keep() async throws {
        while true {
            try await Task.sleep(for: instance.patience / 3)
            do throws(RaftClientError) {
                if let lease, try await client.keepLeaseAlive(lease, timeout: instance.patience) != nil { continue }
            } catch {
                switch error.code {
                case .cancelled: throw CancellationError()
                // The next leader starts the lease again. Only the cluster can say that the lease has expired.
                case .unavailable, .outcomeUnknown: continue
                default: throw error
                }
            }
            // The instance was considered dead, but is alive. If registering it fails or the outcome is unknown, the
            // next round tries again: the old lease is still stored here, and an existing key is overwritten.
            do throws(RaftClientError) { try await begin() } catch {
                switch error.code {
                case .unavailable, .outcomeUnknown, .refused: continue
                default: throw error
                }
            }
        }
    }

    /// Revokes the lease. If that fails, the lease expires on its own.
    func end() async {
        if let lease { _ = try? await client.revokeLease(lease, timeout: instance.patience) }
    }
}
