package import Raft

/// A caller of ``GroupHost`` that waits.
package final class HostCall: @unchecked Sendable {
    // @unchecked: `completion` has a lock; the rest belongs to the host's loop.
    package typealias Completion = @Sendable (Result<Void, RaftError>) -> Void

    private final class Waiter: Sendable {
        let completion: Completion
        init(_ completion: @escaping Completion) { self.completion = completion }
    }

    static let firstPause = Duration.milliseconds(5)

    private let waiter: Locked<Waiter?>
    /// Why the last attempt has not completed the call.
    fileprivate var obstacle = "not all hosts have answered"
    /// The time until the next attempt.
    var pause = HostCall.firstPause

    /// - Parameter completion: called once, on any thread.
    package init(_ completion: @escaping Completion) { waiter = Locked(Waiter(completion)) }

    fileprivate var isOver: Bool { waiter.withLock { $0 == nil } }
    package func end(_ result: Result<Void, RaftError>) { waiter.withLock { $0.take() }?.completion(result) }
}

extension HostContext {
    /// Refuses a call, or sets its deadline and makes its first attempt on the loop. Can be called on any thread.
    func begin(
        _ operation: HostOperation, within timeout: Duration, _ call: HostCall, attempt: @escaping @Sendable () -> Void
    ) {
        if let refusal = operation.refusal(layout: settings.layout) { return call.end(.failure(refusal)) }
        let expiry = Block { [weak call, id] in
            guard let call else { return }
            let text = "\(operation.description(on: id)) is not complete in time: \(call.obstacle); repeat the call"
            call.end(.failure(RaftError(.deadlineExceeded, text, outcome: .unknown)))
        }
        loop.post(
            Block { [loop] in
                loop.after(timeout.bounded, expiry)
                attempt()
            })
    }

    /// Makes another attempt after a pause that doubles each time, unless the call has ended by then.
    func retry(_ call: HostCall, because obstacle: String, _ attempt: @escaping @Sendable () -> Void) {
        guard !phase.isStopping else {
            return call.end(.failure(RaftError(.stopped, "host \(id) has stopped", outcome: .unknown)))
        }
        call.obstacle = obstacle
        // The grid's timers end with the host, and the caller must still get an answer.
        loops.loop.after(call.pause, Block { if !call.isOver { attempt() } })
        call.pause = min(call.pause * 2, template.heartbeatInterval)
    }
}
