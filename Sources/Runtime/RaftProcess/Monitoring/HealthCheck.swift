internal import Raft

/// Finds the ``Readiness`` of a process, for `raft health` and for load balancers. Listeners have it before there is a store.
package struct HealthCheck: Sendable {
    package typealias Answer = @Sendable (Readiness) -> Void

    private let check = LockedFunction<Answer>()

    package init() {}

    /// Until this is called, and after a call with nil, the answer is that the node is starting.
    func set(_ body: (@Sendable (_ answer: @escaping Answer) -> Void)?) { check.set(body) }

    /// Calls `answer` once, on any thread.
    package func ask(_ answer: @escaping Answer) {
        if !check(answer) { answer(Readiness(unavailable: "the node is starting")) }
    }
}
