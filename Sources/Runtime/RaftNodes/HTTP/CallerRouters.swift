internal import RaftRouting
internal import RaftTransport

/// One router for each certificate that calls over HTTP.
///
/// A batch has a single caller, and a caller's sessions must not be used up by another one.
final class CallerRouters: Sendable {
    private struct Key: Hashable {
        let caller: Principal
        let certificates: [CertificateID]
    }

    private struct Entry {
        let router: CallRouter
        var isUsed = true
    }

    /// Longer than any call, so that a router without a new call in this time has none at all.
    private static let idleTime = Duration.seconds(2 * JSONRequest.maximumTimeoutSeconds)

    private let backend: any JSONBackend
    private let entries = Locked<[Key: Entry]>([:])

    init(_ backend: any JSONBackend) { self.backend = backend }

    func router(for caller: Principal) -> CallRouter {
        let key = Key(caller: caller, certificates: caller.origin.certificates)
        return entries.withLock { entries in
            let router = entries[key]?.router ?? backend.makeRouter(for: caller)
            entries[key] = Entry(router: router)
            return router
        }
    }

    /// Ends the sessions of idle callers. Returns when the task is cancelled.
    func run() async {
        while (try? await Task.sleep(for: Self.idleTime)) != nil {
            let idle = entries.withLock { entries in
                let idle = entries.values.filter { !$0.isUsed }
                entries = entries.compactMapValues { $0.isUsed ? Entry(router: $0.router, isUsed: false) : nil }
                return idle
            }
            await close(idle)
        }
    }

    func close() async {
        await close(Array(entries.withLock { exchange(&$0, with: [:]) }.values))
    }

    private func close(_ entries: [Entry]) async {
        await withDiscardingTaskGroup { tasks in
            for entry in entries { tasks.addTask { await entry.router.close() } }
        }
    }
}
