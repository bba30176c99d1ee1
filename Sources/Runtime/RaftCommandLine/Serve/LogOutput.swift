internal import Dispatch
internal import Raft

/// Writes log lines in order, on a thread of its own. A node's thread must not wait long for a busy disk or a full pipe,
/// because it also sends the heartbeats.
final class LogOutput: Sendable {
    static let standardError = LogOutput { _ = Console.write(2, $0) }

    private struct State {
        var thread: ThreadLoop?
        var waitingBytes = 0
        /// Whether a caller has waited in vain since the output last caught up.
        var isBehind = false
    }

    /// Beyond this, callers wait without a limit, so that no line is lost.
    private static let maximumWaitingBytes = 1 << 20

    private let state = Locked(State())
    private let output: @Sendable ([UInt8]) -> Void

    init(_ output: @escaping @Sendable ([UInt8]) -> Void) { self.output = output }

    deinit { state.withLock { $0.thread }?.stop() }

    /// Returns when the line is written, so that a crash does not lose it.
    ///
    /// - Parameter mayDefer: whether to return after 100 ms at the latest, and at once while the output is behind.
    func write(_ line: [UInt8], mayDefer: Bool) {
        let before = state.withLock { state in
            if state.thread == nil { state.thread = ThreadLoop(name: "raft-log") }
            defer { state.waitingBytes += line.count }
            return state
        }
        let written = DispatchSemaphore(value: 0)
        before.thread?.post(
            Block { [self] in
                output(line)
                state.withLock { state in
                    state.waitingBytes -= line.count
                    if state.waitingBytes == 0 { state.isBehind = false }
                }
                written.signal()
            })
        guard mayDefer, before.waitingBytes < Self.maximumWaitingBytes else { return written.wait() }
        guard !before.isBehind, written.wait(timeout: .now() + .milliseconds(100)) == .timedOut else { return }
        state.withLock { $0.isBehind = $0.waitingBytes > 0 }
    }

    /// Waits for the deferred lines.
    func flush() {
        if state.withLock({ $0.waitingBytes > 0 }) { write([], mayDefer: false) }
    }
}
