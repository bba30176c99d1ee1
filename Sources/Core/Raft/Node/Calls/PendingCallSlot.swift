internal import Synchronization

/// Holds a waiting task's pending call, so that cancelling the task can end the call.
final class PendingCallSlot: @unchecked Sendable {
    // @unchecked: `call` is set before the exchange in `set`, and read after a later one.
    private var call: PendingCall?
    private let isSetOrCancelled = Atomic<Bool>(false)
    private let outcomeIfCancelled: RaftError.Outcome

    /// - Parameter outcomeIfCancelled: What a cancelled caller is told about the effect of its call.
    init(outcomeIfCancelled: RaftError.Outcome = .nothingHappened) { self.outcomeIfCancelled = outcomeIfCancelled }

    /// Sets the call, once the node has it. Called at most once.
    func set(_ call: PendingCall) {
        self.call = call
        endIfSetAndCancelled()
    }

    /// Called at most once.
    func cancel() { endIfSetAndCancelled() }

    private func endIfSetAndCancelled() {
        if isSetOrCancelled.exchange(true, ordering: .acquiringAndReleasing) {
            call?.fail(RaftError(.cancelled, "the calling task was cancelled", outcome: outcomeIfCancelled))
        }
    }
}

/// Throws if the calling task is cancelled already, so that its call is never made.
@inline(__always)
func checkCancellation() throws(RaftError) {
    if Task.isCancelled { throw RaftError(.cancelled, "the calling task was cancelled before the call") }
}

/// Suspends the caller's task until the pending call resumes it or the task is cancelled.
///
/// - Parameter begin: Creates the pending call and gives it to the node.
@inline(__always)
func waitingItself<Value: Sendable>(
    _ begin: (UnsafeContinuation<Value, any Error>) -> PendingCall
) async throws -> Value {
    let slot = PendingCallSlot()
    return try await withTaskCancellationHandler {
        do { return try await withUnsafeThrowingContinuation { slot.set(begin($0)) } } catch let error as RaftError {
            throw error.noted()
        }
    } onCancel: {
        slot.cancel()
    }
}

/// Calls a function that takes a completion handler, and suspends the task until the handler is called.
func waiting<Value: Sendable>(
    _ slot: PendingCallSlot? = nil,
    _ body: (@escaping @Sendable (Result<Value, RaftError>) -> Void) -> Void
) async throws(RaftError) -> Value {
    if slot != nil { try checkCancellation() }
    let result = await withTaskCancellationHandler {
        await withUnsafeContinuation { (continuation: UnsafeContinuation<Result<Value, RaftError>, Never>) in
            body { continuation.resume(returning: $0) }
        }
    } onCancel: {
        slot?.cancel()
    }
    do { return try result.get() } catch { throw error.noted() }
}
