package import Logging
package import Raft
package import RaftStorage
internal import RaftTransport

/// Decides when a node sets its data aside, and when that data is deleted.
///
/// Only a start judges the files, because it reads all of them and repairs what it can. A running node that meets damage stops.
/// The data stays until a leader agrees, because a passing fault, such as a late volume, may have hit all members at once.
package final class Rejoiner: Sendable {
    static let interval = Duration.seconds(1)

    private struct State {
        var hasDiscarded = false
        var isClosed = false
        var lastFailure: RaftError?
        /// Whether these starts have set data aside already.
        var hasBegun = false
    }

    private let settings: ProcessSettings
    private let data: DamagedData
    /// Names this process's question to the leader.
    private let token = UInt64.random(in: .min ... .max)
    /// Nil if the node does not rejoin. It still completes what an earlier start has begun.
    private let maximumCount: Int?
    private let logger: Logger
    private let state = Locked(State())
    private var now: Int64 { settings.system.wallClock().components.seconds }
    var isEnabled: Bool { maximumCount != nil }

    package init(_ settings: ProcessSettings, logger: Logger) throws(RaftError) {
        maximumCount = settings.rejoins ? settings.maximumRejoinCount : nil
        if let count = maximumCount, count < 1 {
            throw RaftError(.invalidConfiguration, "maximumRejoinCount is \(count); it must be at least 1")
        }
        let node = settings.node
        let cluster = settings.kind == .host ? SharedLog.identity(of: node.cluster) : node.cluster
        data = DamagedData(
            in: settings.directory, cluster: cluster, node: node.id, fileSystem: settings.system.fileSystem)
        (self.settings, self.logger) = (settings, logger)
    }

    /// Called before the directory is opened.
    package func prepare(_ start: inout NodeStart) throws(RaftError) {
        var generator = settings.system
        if let kept = try data.finish(now: now, using: &generator) {
            // A host cannot tell whether the groups that it joins have the history of those that it had.
            let end = settings.kind == .host ? "you delete it" : "this node has caught up"
            logger.warning("rejoining as a new incarnation; the old data stays in \(kept) until \(end)")
        }
        if settings.kind != .host { start.note(isRejoining: try data.isRejoining()) }
        try data.checkIsNotOutdated()
        guard isEnabled else { return }
        try data.check()
        // An empty host gives nothing up, and `GenerationGuard` judges whether it may start.
        if settings.kind != .host { try start.checkIsNotLost() }
    }

    /// Returns whether the next start asks to rejoin because of the error that has stopped a running node.
    package func noteStop(_ reason: RaftError) throws(RaftError) -> Bool {
        guard let maximumCount, [.lostEntries, .oldCopy].contains(reason.corruption) else { return false }
        try data.checkMayBegin(after: reason, maximumCount: maximumCount, now: now)
        if reason.corruption == .oldCopy { try data.markOutdated(reason) }
        return true
    }

    /// Waits a while for a leader to take this node back, after a start has failed. The directory must be closed.
    ///
    /// - Returns: whether one has; the next start then sets the data aside. Otherwise that tries the files again.
    /// - Throws: the error, unless it is damage for which this node may rejoin.
    @discardableResult
    package func wait(after error: RaftError, upTo time: Duration = .seconds(3)) async throws(RaftError) -> Bool {
        try await wait(after: error) { reason throws(RaftError) in
            try await RejoinWait.run(settings, reason: reason, for: time, logger) { [token] wait, agreed in
                RejoinQuestion.ask(
                    on: wait.server, wait.peerServer, wait.routes, token: token, reason: reason, agreed: agreed)
                return {}
            }
        }
    }

    /// The same with another question than that of a single node.
    ///
    /// - Parameter isAgreed: asks the other members for a while, and tells callers why this one does not run.
    @discardableResult
    package func wait(after error: RaftError, until isAgreed: (_ reason: String) async throws(RaftError) -> Bool)
        async throws(RaftError) -> Bool
    {
        guard let maximumCount, DamagedData.isDamage(error), !state.withLock({ $0.hasBegun }) else { throw error }
        try data.checkMayBegin(after: error, maximumCount: maximumCount, now: now)
        // The addresses of the drill are in the damaged log, and the settings may list those of production.
        if !settings.node.joinsDrill, try data.isOfDrill() {
            throw RaftError(
                error.code,
                "host \(settings.node.id) belongs to a drill, and rejoins only with --join-drill (joinsDrill) and the addresses of that drill. \(error.message)"
            )
        }
        if try !data.isNewDisk() {
            let reason = "it keeps its data until a leader takes it back, and tries its files again: \(error.finding)"
            if state.withLock({ exchange(&$0.lastFailure, with: error) }) != error {
                logger.error("node \(settings.node.id) listens on \(settings.listen), but cannot start; \(reason)")
                settings.system.reportWaiting()
            }
            guard try await isAgreed(reason) else {
                if Task.isCancelled { throw RaftError(.cancelled, "node \(settings.node.id) did not start: \(reason)") }
                return false
            }
        }
        try data.begin(after: error, maximumCount: maximumCount, now: now)
        state.withLock { $0.hasBegun = true }
        logger.error("this node sets its data aside and rejoins by itself, because: \(error.finding)")
        return true
    }

    /// Deletes data that is replaced, and records whether the node is alone. Blocks on files.
    func check(_ status: NodeStatus) {
        state.withLock { state in
            guard !state.isClosed, status.role != .stopped else { return }
            do throws(RaftError) {
                if !state.hasDiscarded {
                    let wasRejoining = try data.isRejoining()
                    var kept: [String] = []
                    if status.hasRejoined, let joined = status.configuration {
                        kept = try data.keepOtherHistories(than: joined)
                    }
                    for folder in kept {
                        logger.warning(
                            "this node has rejoined, but the cluster was bootstrapped again, restored or recovered, and may lack the writes in \(folder); recover from that folder, or delete it"
                        )
                    }
                    state.hasDiscarded = try data.discard(ifReplacedBy: status, now: now)
                    if state.hasDiscarded, wasRejoining, kept.isEmpty {
                        logger.notice("this node has rejoined; its old data is deleted")
                    }
                }
                try data.note(isSole: isEnabled && status.role == .leader && status.configuration?.members.count == 1)
            } catch {
                if state.lastFailure != error { logger.warning("\(error.message)") }
                state.lastFailure = error
            }
        }
    }

    /// Called if there will be no checks, so that nothing outdated stays on disk.
    func forgetMembers() { try? data.note(isSole: false) }

    func open() { state.withLock { $0.isClosed = false } }

    /// Returns when no check uses the directory any more.
    func close() { state.withLock { $0.isClosed = true } }
}
