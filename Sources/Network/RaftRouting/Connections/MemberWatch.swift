internal import NIOCore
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
    private let loop: any EventLoop
    private let redial = Locked(Redial())

    private struct Redial {
        /// The client's first router.
        weak var router: CallRouter?
        var isScheduled = false
    }

    init(endpoints: [String], on loop: any EventLoop) {
        state = Locked(LearnedMembers(endpoints: endpoints))
        self.loop = loop
    }

    var learned: LearnedMembers { state.withLock { $0 } }
    var knowsSeveral: Bool { hasSeveral.load(ordering: .relaxed) }

    func adopt(_ router: CallRouter) { redial.withLock { $0.router = $0.router ?? router } }

    /// Makes sure that the client soon has a connection again. Otherwise an idle one would miss a move after a restart.
    ///
    /// - Parameter failure: why a connection has closed, or has not opened.
    func noteLoss(_ failure: RPCStatus?) {
        // A node limits the failed handshakes of an address.
        guard failure?.code != .unauthenticated, !learned.addresses.isEmpty,
            !redial.withLock({ exchange(&$0.isScheduled, with: true) })
        else { return }
        loop.setTimer(in: LearnedMembers.interval.timeAmount) { [weak self] in
            let router = self?.redial.withLock { redial in
                redial.isScheduled = false
                return redial.router
            }
            router?.connectUnlessConnected()
        }
    }

    /// Asks now, and again until the connection or the client ends.
    func ask(_ connection: RPCConnection, at endpoint: String) {
        guard connection.isOpen else { return noteLoss(connection.failure) }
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
