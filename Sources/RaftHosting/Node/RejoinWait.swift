internal import Logging
internal import Raft
internal import RaftTransport

/// Listens in the place of a node whose data is damaged. It tells members and health checks why the node does not run, and
/// asks its leader whether it may rejoin. It needs no file of the data directory.
struct RejoinWait {
    private let settings: ProcessSettings
    private let token: UInt64
    private let reason: String

    init(_ settings: ProcessSettings, token: UInt64, reason: String) {
        (self.settings, self.token, self.reason) = (settings, token, reason)
    }

    /// Returns whether a leader has agreed in time.
    func run(for time: Duration, _ logger: Logger) async throws(RaftError) -> Bool {
        let routes = try settings.routes(try settings.loadCertificates(logger), logger)
        let resources = ProcessResources()
        let listeners: Listeners
        do {
            listeners = try await Listeners(settings, routes, settings.limits, resources.loops, clientLoops: nil)
        } catch {
            await resources.close()
            throw error
        }
        listeners.health?.open { [reason] in $0(Readiness(unavailable: reason)) }
        let isAgreed = Locked(false)
        RejoinQuestion.ask(on: listeners.server, listeners.peers, routes, token: token, reason: reason) {
            isAgreed.withLock { $0 = true }
        }
        let end = ContinuousClock.now + time
        while !isAgreed.withLock({ $0 }), .now < end, (try? await Task.sleep(for: .milliseconds(20))) != nil {}
        await listeners.stop()
        await resources.close()
        return isAgreed.withLock { $0 }
    }
}
