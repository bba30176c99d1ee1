internal import Logging
internal import Raft
internal import RaftTransport

/// Watches the certificates of a node's listeners, and reports on them as one set.
final class NodeCertificates: Sendable {
    private let tls: TLSContext
    private let main: CertificateWatcher
    /// Nil unless the listener for members has its own files.
    private let peers: (tls: TLSContext, watcher: CertificateWatcher)?
    private static let prefix = "listener for members: "

    init(_ routes: PeerRoutes, on loop: any Loop, logger: Logger) {
        tls = routes.main
        main = CertificateWatcher(tls, on: loop, logger: logger)
        var logger = logger
        logger[metadataKey: "listener"] = "members"
        peers = routes.peers.flatMap {
            $0 === routes.main ? nil : ($0, CertificateWatcher($0, on: loop, logger: logger))
        }
    }

    var principal: Principal { tls.principal }

    func start(telling listener: (@Sendable (_ text: String, _ isUsed: Bool) -> Void)? = nil) {
        main.start(telling: listener)
        peers?.watcher.start { listener?(Self.prefix + $0, $1) }
    }

    func stop() {
        main.stop()
        peers?.watcher.stop()
    }

    /// Reloads each set, even if the other one fails.
    func reload(
        _ cause: String, completion: @escaping @Sendable (Result<[DroppedConnection], RaftError>) -> Void = { _ in }
    ) {
        main.reload(cause) { [peers] first in
            guard let peers else { return completion(first) }
            peers.watcher.reload(cause) { second in completion(first.flatMap { dropped in second.map { dropped + $0 } })
            }
        }
    }

    /// The earlier dates, and the problems of both sets.
    var status: TLSStatus {
        var status = tls.status
        guard let other = peers?.tls.status else { return status }
        func join(_ own: String?, _ theirs: String?) -> String? {
            theirs.map { (own.map { $0 + "; " } ?? "") + $0 + " (listener for members)" } ?? own
        }
        if other.notAfter < status.notAfter { (status.notBefore, status.notAfter) = (other.notBefore, other.notAfter) }
        status.authorityNotAfter = min(status.authorityNotAfter, other.authorityNotAfter)
        status.listNextUpdate = [status.listNextUpdate, other.listNextUpdate].compactMap { $0 }.min()
        status.warnings += Set(other.warnings).subtracting(status.warnings).sorted().map { Self.prefix + $0 }
        for var validity in other.validities where !status.validities.contains(validity) {
            validity.note = " (listener for members)"
            status.validities.append(validity)
        }
        status.chain += other.chain
        status.revokedCount += other.revokedCount
        status.skippedListCount += other.skippedListCount
        status.reloadCount += other.reloadCount
        status.failureCount += other.failureCount
        status.droppedCount += other.droppedCount
        status.lastFailure = join(status.lastFailure, other.lastFailure)
        if other.ownRevocation != status.ownRevocation {
            status.ownRevocation = join(status.ownRevocation, other.ownRevocation)
        }
        return status
    }
}
