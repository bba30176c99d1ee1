internal import Raft
internal import RaftTransport
internal import Synchronization

/// Asks each node that a running client is connected to for the members, also while the client makes no calls.
///
/// All routers of the client share it.
package final class MemberWatch: Sendable {
    private let state: Locked<LearnedMembers>
    private let hasSeveral = Atomic(false)
    private let clock = SystemClock()

    init(endpoints: [String]) { state = Locked(LearnedMembers(endpoints: endpoints)) }

    var learned: LearnedMembers { state.withLock { $0 } }
    var knowsSeveral: Bool { hasSeveral.load(ordering: .relaxed) }

    /// Asks now, and again until the connection or the client ends.
    func ask(_ connection: RPCConnection, at endpoint: String) {
        guard connection.isOpen else { return }
        connection.call(ClientMethods.listMembers, [], timeout: LearnedMembers.interval, endsInDoubt: false) {
            [weak self] result in
            // A node before 0.9.0 has no such method.
            if case .failure(let status) = result, status.code == .unimplemented { return }
            if let answer = try? ListMembersResponse(decoding: result.get()) { self?.note(answer, from: endpoint) }
            connection.run(within: LearnedMembers.interval) { [weak self] in self?.ask(connection, at: endpoint) }
        }
    }

    private func note(_ answer: ListMembersResponse, from endpoint: String) {
        let now = clock.now
        state.withLock { learned in
            learned.note(answer, from: endpoint, now: now)
            hasSeveral.store(learned.addresses.count > 1, ordering: .relaxed)
        }
    }
}
