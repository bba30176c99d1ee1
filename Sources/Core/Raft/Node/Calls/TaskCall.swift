internal import Synchronization

/// A call for which a task waits. The call itself keeps the answer, so resuming the task needs no closure and no typed value.
class TaskCall: PendingCall, @unchecked Sendable {
    // @unchecked: `continuation` is written before the phase is `waiting`. The thread that has claimed the call writes the
    // other variables before the phase is `ended`.
    private enum Phase: UInt8, AtomicRepresentable { case new, waiting, ended }

    private let phase = Atomic(Phase.new)
    private var continuation: UnsafeContinuation<Void, Never>?
    /// Set if the call has failed by itself, as at its deadline, and has not been answered with its batch.
    private(set) final var ownError: RaftError?

    final var hasEnded: Bool { phase.load(ordering: .acquiring) == .ended }

    /// Suspends until the call has ended, which a cancellation does at once. Call it once, after the node has the call.
    @inline(__always)
    final func untilEnded() async {
        if hasEnded { return }
        await withTaskCancellationHandler {
            await withUnsafeContinuation { (task: UnsafeContinuation<Void, Never>) in
                continuation = task
                let (isWaiting, _) = phase.compareExchange(
                    expected: .new, desired: .waiting, ordering: .acquiringAndReleasing)
                if !isWaiting { task.resume() }
            }
        } onCancel: {
            fail(RaftError(.cancelled, "the calling task was cancelled", outcome: .unknown))
        }
    }

    /// Lets the task continue. Only the thread that has claimed the call may do that.
    func end() {
        if phase.exchange(.ended, ordering: .acquiringAndReleasing) == .waiting { continuation?.resume() }
    }

    override func failed(_ error: RaftError) {
        ownError = error
        end()
    }
}
