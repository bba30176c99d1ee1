package import NIOCore

extension EventLoop {
    /// Runs `work` after a delay. It is cheaper than `scheduleTask`, because it makes no promise.
    ///
    /// - Parameter runsAtShutdown: whether `work` runs early if the loop shuts down. Otherwise it is dropped.
    package func setTimer(in delay: TimeAmount, runsAtShutdown: Bool = false, _ work: @escaping @Sendable () -> Void) {
        let handler = TimerHandler(work: work, runsAtShutdown: runsAtShutdown)
        do { _ = try scheduleCallback(in: delay, handler: handler) } catch {
            handler.didCancelScheduledCallback(eventLoop: self)
        }
    }
}

private struct TimerHandler: NIOScheduledCallbackHandler, Sendable {
    let work: @Sendable () -> Void
    let runsAtShutdown: Bool

    func handleScheduledCallback(eventLoop: some EventLoop) { work() }
    func didCancelScheduledCallback(eventLoop: some EventLoop) { if runsAtShutdown { work() } }
}
