internal import Raft
internal import RaftClient
internal import RaftEtcd
internal import RaftEtcdClient
internal import RaftKeyValueModel
internal import RaftTransport

/// Copies the keys of an etcd cluster, and follows their changes.
///
/// A copy compares both sides and writes the differences, so it can begin again after any interruption. It is repeated
/// until one copy has seen all of etcd at a single revision. From there on a watch has every change. Before the end, a
/// last comparison makes sure that nothing is missing.
///
/// Changes are copied in order, but of several waiting changes to a key, only the last is written. A transaction stays
/// atomic up to 4096 keys or 3.7 MiB.
final class EtcdImport: Sendable {
    struct Settings: Sendable {
        /// The keys to copy.
        var range = KeyRange()
        /// Whether keys of the cluster in this range are overwritten, or removed if etcd does not have them.
        var replaces = false
        /// Whether keys that the cluster does not accept are left out. Otherwise they end the import.
        var skipsOversized = false
        /// Whether to end when all changes are copied, without ``EtcdImport/stop()``.
        var endsWhenCaughtUp = false
        var limits = ImportLimits()
        /// The id that the target has in etcd's protocol.
        var ownClusterID: UInt64?
        /// The timeout of a call to etcd.
        var timeout: Duration = .seconds(5)
        /// The timeout of a call that returns many keys.
        var pageTimeout: Duration { max(timeout, .seconds(60)) }
    }

    struct Summary: Hashable, Sendable {
        /// The revision of etcd that the cluster has.
        var revision: Int64
        var keyCount: Int
        /// Keys that were left out.
        var skippedCount: Int
        /// Revisions with more changes than fit into one transaction.
        var dividedCount: Int

        var text: String {
            var text = "imported \(keyCount) keys; the cluster has all of revision \(revision) of etcd"
            if skippedCount > 0 { text += "; left out because they are too large: \(skippedCount)" }
            if dividedCount > 0 {
                text += "\n\(dividedCount) changes of etcd were too large for one transaction, and were copied in parts"
            }
            return text
        }
    }

    /// Why a copy has to begin again.
    struct Restart: Error { let reason: String }

    struct State {
        var isStopping = false
        var isFollowing = false
        /// Whether etcd has answered at least once.
        var hasConnected = false
        var leases = LeaseMirror()
        /// The time of each lease that the cluster had when the copy began, or that was granted later.
        var grantedLeases: [UInt64: Duration] = [:]
        /// All changes of etcd up to this revision are in the cluster.
        var appliedRevision: Int64 = 0
        /// The newest revision for which etcd says that the watch has everything.
        var toldRevision: Int64 = 0
        var dividedCount = 0
        var history = SourceHistory()
        /// That of the last comparison.
        var position: SourcePosition?
    }

    let source: EtcdClient
    let target: any ImportTarget
    let settings: Settings
    let clock: any ClientClock
    let report: @Sendable (String) -> Void
    let state = Locked(State())

    /// - Parameter report: prints a line for the operator.
    init(
        from source: EtcdClient, to target: any ImportTarget, _ settings: Settings, clock: any ClientClock,
        report: @escaping @Sendable (String) -> Void
    ) {
        self.source = source
        self.target = target
        self.settings = settings
        self.clock = clock
        self.report = report
    }

    var isStopping: Bool { state.withLock { $0.isStopping } }

    /// Asks for the end: everything that etcd has now is still copied.
    ///
    /// - Throws: if the first copy is not complete, because that may take long.
    func stop() throws(Failure) {
        let (isFirst, isFollowing) = state.withLock { state in
            defer { state.isStopping = true }
            return (!state.isStopping, state.isFollowing)
        }
        guard isFollowing else {
            throw Failure(.unknown, "stopped before everything was copied; \(Self.continuation)")
        }
        // `timeout` sends its signal twice.
        guard isFirst else { return }
        report("comparing all keys once more; press Ctrl-C again to end without that")
    }

    static let continuation = "run the same command with --replace to continue"

    func run() async throws -> Summary {
        // First, because the next refusal advises --replace.
        if settings.ownClusterID != nil { try await connected { _ in } }
        try await checkTarget()
        var isLast = false
        while true {
            do {
                var summary = try await connected { connection in
                    // Either side may change its permissions during an import, so each connection asks again.
                    try await self.permissions(connection).check()
                    return try await self.keepingLeases(connection) { try await self.copy(connection) }
                }
                if isLast {
                    summary.dividedCount = state.withLock { $0.dividedCount }
                    return summary
                }
                state.withLock { state in
                    state.isFollowing = true
                    state.appliedRevision = summary.revision
                    state.toldRevision = summary.revision
                }
                report("copied \(summary.keyCount) keys of revision \(summary.revision); following the changes of etcd")
                try await connected { connection in
                    try await self.permissions(connection).check()
                    try await self.keepingLeases(connection) { try await self.follow(connection) }
                }
                isLast = true
            } catch let restart as Restart {
                report("\(restart.reason); comparing all keys again")
            } catch let error as RaftClientError where error.code == .unavailable || error.code == .outcomeUnknown {
                report("\(error.message); trying again")
                try await clock.pause(.seconds(1))
            }
        }
    }

    private func checkTarget() async throws {
        let found = try await target.read(KeyQuery(settings.range, limit: 0, includesCount: true))
        guard let count = found.count, count > 0, !settings.replaces else { return }
        throw Failure(
            .refused,
            "the cluster already has \(count) keys here; add --replace to continue an import, or to overwrite them and remove those that etcd does not have"
        )
    }

    // MARK: Connections to etcd

    /// Runs `body` with a connection to etcd, and again with another one if it is lost.
    func connected<Result: Sendable>(
        _ body: @Sendable (EtcdConnection) async throws -> Result
    ) async throws -> Result {
        while true {
            var isConnected = false
            do {
                let connection = try await source.connect { connection throws(RPCStatus) in
                    _ = try await self.probe(connection)
                }
                defer { connection.close() }
                isConnected = true
                state.withLock { $0.hasConnected = true }
                try await checkSource(connection)
                return try await body(connection)
            } catch let error as RPCStatus {
                try Task.checkCancellation()
                if let failure = state.withLock({ $0.failure(error, whileConnected: isConnected) }) { throw failure }
                report("etcd: \(error.message); trying again")
                try await clock.pause(.seconds(1))
            }
        }
    }

    /// A cheap read with a quorum, for its header.
    func probe(_ connection: EtcdConnection, at revision: Int64 = 0) async throws(RPCStatus) -> EtcdRangeResponse {
        // A user may be allowed to read nothing but the range.
        let first = settings.range.from.isEmpty ? [0] : settings.range.from
        return try await connection.range(.single(first), revision: revision, keysOnly: true, timeout: settings.timeout)
    }

    /// More changes than etcd can make during an import: 35,000 a second for a year.
    static let revisionGap: UInt64 = 1 << 40

    /// Makes the cluster continue far above a revision of etcd, before anything is copied.
    ///
    /// Clients keep revisions of etcd. None of them may stand for another change here, and a watch from one must be told
    /// that the history is gone.
    func raiseRevision(above etcdRevision: Int64) async throws {
        let revision = UInt64(clamping: etcdRevision)
        // An earlier attempt has done it, and doing it again would end watches in vain.
        guard try await target.read(KeyQuery(settings.range, limit: 0)).revision < revision + Self.revisionGap / 2
        else { return }
        // A new cluster needs a few seconds to agree on its version.
        for attempt in 1...10 {
            do throws(RaftClientError) { return try await target.raiseRevision(to: revision + Self.revisionGap) } catch
            {
                guard error.code == .refused || error.code == .notAuthorized else { throw error }
                guard error.code == .refused, attempt < 10 else {
                    return report(
                        "warning: revisions will be lower than those of etcd, so restart every program that remembers some: \(error.message)"
                    )
                }
                try await clock.pause(.seconds(1))
            }
        }
    }
}

extension EtcdImport.State {
    /// The failure that ends the import because of an error of etcd; nil if another attempt can help.
    ///
    /// - Parameter isConnected: whether the error came after the beginning of a connection. Then its token may only have
    ///   expired.
    func failure(_ error: RPCStatus, whileConnected isConnected: Bool) -> Failure? {
        let text = "etcd: \(error.message)"
        switch error.code {
        case .permissionDenied:
            return Failure(.notAuthorized, "\(text); the user must be allowed to read all these keys")
        case .unauthenticated where !isConnected:
            return Failure(.notAuthorized, "\(text); check --etcd-user and its password")
        case .internal, .unimplemented, .outOfRange: return Failure(.refused, text)
        default: break
        }
        if !hasConnected { return Failure(.unavailable, text) }
        return isStopping ? Failure(.unavailable, "\(text); the last changes may be missing here") : nil
    }
}
