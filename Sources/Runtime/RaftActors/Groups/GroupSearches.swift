/// Asks the other hosts where groups are. The calls for one group share a search.
final class GroupSearches<Machine: StateMachine>: Sendable {
    private struct Waiter {
        let call: ServerCall
        let proceed: @Sendable (Redirection) -> Void
    }

    private let host: GroupHost<Machine>
    /// Either the result or the timer takes a waiter. A call must not go on after it was told that nothing has happened.
    private let waiters = Locked<[String: [Locked<Waiter?>]]>([:])

    init(_ host: GroupHost<Machine>) { self.host = host }

    /// Calls `proceed`, or else fails the call shortly before its caller gives up.
    func find(_ name: String, for call: ServerCall, _ proceed: @escaping @Sendable (Redirection) -> Void) {
        let waiter = Locked<Waiter?>(Waiter(call: call, proceed: proceed))
        host.loop.after(
            min(call.timeout ?? ServerCall.longestWait, ServerCall.longestWait) * 0.9,
            Block { [id = host.id] in
                guard let call = waiter.withLock({ $0.take() })?.call else { return }
                call.fail(RPCStatus(RaftError(.unavailable, "host \(id) still asks the others where the group is")))
            })
        let isFirst = waiters.withLock { waiters in
            waiters[name, default: []].append(waiter)
            return waiters[name]?.count == 1
        }
        guard isFirst else { return }
        host.redirect(from: name) { [waiters] found in
            for waiter in waiters.withLock({ $0.removeValue(forKey: name) }) ?? [] {
                waiter.withLock { $0.take() }?.proceed(found)
            }
        }
    }
}
