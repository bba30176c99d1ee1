internal import Raft
internal import RaftClient
internal import RaftEtcd
internal import RaftEtcdClient
internal import RaftKeyValue
internal import RaftKeyValueModel
internal import RaftTransport

extension EtcdImport {
    /// The time of a lease that has ended at etcd, while its keys are still copied. Their removal follows soon.
    private static let endedTime = Duration.seconds(10)
    /// How many leases are looked at at the same time.
    private static let concurrentCount = 32

    /// Grants the leases that keys need and the cluster does not have, with the ids that they have at etcd.
    func grantLeases(of changes: some Sequence<ImportChange>, _ connection: EtcdConnection) async throws {
        for lease in Set(changes.compactMap(\.lease)).sorted() {
            let (isKnown, grantedTime) = state.withLock { ($0.leases.contains(lease), $0.grantedLeases[lease]) }
            guard !isKnown else { continue }
            let begun = clock.now
            if let grantedTime {
                // An earlier import has granted it. How much of its time is left is not known.
                state.withLock { $0.leases.add(lease, time: grantedTime, renewed: nil, now: begun) }
                continue
            }
            let original = try await connection.timeToLive(
                of: Int64(bitPattern: lease), timeout: settings.timeout)
            let time = original.map { min(max(.seconds($0.granted), .seconds(1)), Self.longestTime) } ?? Self.endedTime
            do throws(RaftClientError) {
                try await target.write(
                    NestedTransaction(then: [.grant(lease: lease, milliseconds: UInt64(time / .milliseconds(1)))]))
            } catch {
                // Another batch may have granted it meanwhile.
                guard error.code == .refused, try await target.leases().contains(where: { $0.id == lease }) else {
                    throw error
                }
            }
            state.withLock { state in
                state.leases.add(lease, time: time, renewed: begun, now: begun)
                state.grantedLeases[lease] = time
            }
        }
    }

    /// Keeps the leases of an earlier import alive, also if their keys need no change.
    func adoptLeases(of entries: [EtcdKeyValue]) {
        let now = clock.now
        state.withLock { state in
            for lease in Set(entries.map { UInt64(bitPattern: $0.lease) }) where !state.leases.contains(lease) {
                guard let time = state.grantedLeases[lease] else { continue }
                state.leases.add(lease, time: time, renewed: nil, now: now)
            }
        }
    }

    /// Grants leases again that have ended here.
    ///
    /// - Throws: ``Restart`` if one of them has not ended at etcd, because its other keys are missing here.
    func restoreLeases(_ ended: Set<UInt64>, of batch: [ImportChange], _ connection: EtcdConnection) async throws {
        for lease in ended {
            state.withLock { state in
                state.leases.remove(lease)
                state.grantedLeases[lease] = nil
            }
            let original = try await connection.timeToLive(of: Int64(bitPattern: lease), timeout: settings.timeout)
            guard original == nil else { throw restart(for: lease) }
        }
        try await grantLeases(of: batch, connection)
    }

    private func restart(for lease: UInt64) -> Restart {
        Restart(reason: "lease \(lease) has ended here, but not at etcd")
    }

    /// A year.
    private static let longestTime = Duration.milliseconds(
        Int64(KeyValueLimits.leaseMilliseconds.upperBound))

    /// Keeps the copied leases alive while `body` runs, as long as they are kept alive at etcd.
    func keepingLeases<Result: Sendable>(
        _ connection: EtcdConnection, _ body: @escaping @Sendable () async throws -> Result
    ) async throws -> Result {
        try await withThrowingTaskGroup(of: Result?.self) { group in
            group.addTask { try await body() }
            group.addTask {
                while true {
                    try await self.clock.pause(.milliseconds(500))
                    try await self.renewLeases(connection)
                }
            }
            defer { group.cancelAll() }
            while let result = try await group.next() {
                if let result { return result }
            }
            throw CancellationError()
        }
    }

    private func renewLeases(_ connection: EtcdConnection) async throws {
        let now = clock.now
        var due = state.withLock { $0.leases.due(now: now) }[...]
        while !due.isEmpty {
            try await withThrowingTaskGroup(of: Void.self) { group in
                for lease in due.prefix(Self.concurrentCount) {
                    group.addTask { try await self.renew(lease, connection) }
                }
                try await group.waitForAll()
            }
            due = due.dropFirst(Self.concurrentCount)
        }
    }

    private func renew(_ lease: UInt64, _ connection: EtcdConnection) async throws {
        let asked = clock.now
        let original = try await connection.timeToLive(of: Int64(bitPattern: lease), timeout: settings.timeout)
        let isWanted = state.withLock {
            $0.leases.note(lease, left: original.map { .seconds($0.left) }, now: asked)
        }
        guard isWanted else { return }
        let renewed = clock.now
        guard try await target.keepAlive(lease) else { throw restart(for: lease) }
        state.withLock { $0.leases.renewed(lease, at: renewed) }
    }
}
