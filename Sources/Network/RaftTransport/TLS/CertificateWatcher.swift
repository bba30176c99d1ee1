package import Logging
package import Raft

/// Keeps a context up to date with its files. Checks them twice a second, reloads them once they have changed and
/// stopped changing, closes connections that are no longer accepted, and logs a warning before something expires.
///
/// Owns no file and no connection. Runs on one loop, which it may block while it reads files and verifies certificates.
/// Ends with ``stop()``.
package final class CertificateWatcher: Sendable {
    private struct State {
        var rules: ReloadRules
        var isStopped = false
        var expiry = ExpiryRules()
        var lastFailure: String?
        var loggedWarnings: [String] = []
        /// Called after each reload, with the result and whether the new files are in use.
        var listener: (@Sendable (_ text: String, _ isUsed: Bool) -> Void)?
    }

    private let tls: TLSContext
    private let loop: any Loop
    private let interval: Duration
    private let logger: Logger
    private let state: Locked<State>

    /// `interval` is the time between two checks of the files. A change is loaded after two checks.
    package init(_ tls: TLSContext, on loop: any Loop, every interval: Duration = .milliseconds(500), logger: Logger) {
        self.tls = tls
        self.loop = loop
        self.interval = interval
        self.logger = logger
        state = Locked(State(rules: ReloadRules(read: tls.watched.map(\.stamp))))
    }

    /// Starts watching. Must be called only once.
    ///
    /// - Parameter listener: called on the loop after each reload, with the result and whether the new files are in
    ///   use; such as `RaftNode.announceCertificates`. A repeated failure with the same reason is not reported again.
    package func start(telling listener: (@Sendable (_ text: String, _ isUsed: Bool) -> Void)? = nil) {
        state.withLock { $0.listener = listener }
        loop.post(Block { self.check() })
    }

    /// Stops watching.
    package func stop() { state.withLock { $0.isStopped = true } }

    private func check() {
        let stamps = tls.watched.map { FileStamp($0.path) }
        let reads = state.withLock { $0.isStopped ? nil : $0.rules.check(stamps) }
        guard let reads else { return }
        if reads || tls.isReloadDue(now: UTC.now) {
            _ = read("the files changed")
        } else if tls.hasNewLists {
            _ = read("a revocation list has arrived")
        }
        logNewWarnings()
        logger.note(tls.dropExpired())
        warn()
        loop.after(interval, Block { self.check() })
    }

    /// Reloads the files immediately, whether they have changed or not. `completion` is called on the loop with the
    /// result. `cause` is the reason for the reload, for the log.
    package func reload(
        _ cause: String, completion: @escaping @Sendable (Result<[DroppedConnection], RaftError>) -> Void = { _ in }
    ) {
        loop.post(Block { completion(self.read(cause)) })
    }

    private func read(_ cause: String) -> Result<[DroppedConnection], RaftError> {
        let (dropped, failure) = tls.load()
        let stamps = tls.watched.map(\.stamp)
        let isNew = state.withLock { state in
            state.rules.finished(stamps, isGood: failure == nil)
            defer { state.lastFailure = failure?.message }
            return state.lastFailure != failure?.message
        }
        if let dropped {
            let status = tls.status
            let lists = status.listNextUpdate.map {
                ", \(status.revokedCount) revoked, next list due \(UTC.text($0))"
            }
            notify(
                "loaded certificate \(tls.principal) (\(cause)): valid until \(UTC.text(status.notAfter))\(lists ?? "")",
                isUsed: true)
            if let problem = status.ownRevocation { logger.error("this node's own \(problem)") }
            logger.note(dropped)
        }
        guard let failure else { return .success(dropped ?? []) }
        if isNew || dropped != nil {
            notify("kept the certificates in use (\(cause)): \(failure.message)", isUsed: false)
        }
        return .failure(failure)
    }

    private func logNewWarnings() {
        let warnings = tls.current.identities.warnings + tls.revocations.withLock { $0.skippedLists }
        let logged = state.withLock { exchange(&$0.loggedWarnings, with: warnings) }
        for warning in warnings where !logged.contains(warning) { logger.warning("\(warning)") }
    }

    private func notify(_ text: String, isUsed: Bool) {
        logger.log(level: isUsed ? .notice : .error, "\(text)")
        state.withLock { $0.listener }?(text, isUsed)
    }

    private func warn() {
        let (all, now) = (tls.status.validities, UTC.now)
        for validity in state.withLock({ $0.expiry.check(all, now: now) }) {
            logger.log(
                level: validity.level(now: now) >= 3 ? .error : .warning,
                "\(validity.text(of: "this node's", now: now)); \(validity.advice)")
        }
    }
}

extension Logger {
    func note(_ dropped: [DroppedConnection]) {
        for connection in dropped.prefix(20) {
            notice("ended a connection of \(connection.principal): \(connection.reason)")
        }
        if dropped.count > 20 { notice("ended \(dropped.count - 20) further connections") }
    }
}
