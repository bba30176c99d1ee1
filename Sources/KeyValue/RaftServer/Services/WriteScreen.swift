internal import Raft
internal import RaftKeyValue
internal import RaftKeyValueModel
internal import RaftProcess

/// Keeps requests out of the log that permissions, limits or the quota refuse, and keeps users to their own sessions.
///
/// This node may lag, so it refuses only after a linearizable read. A command that passes is checked again when it is
/// applied. A session is not, because its owner never changes.
struct WriteScreen: Sendable {
    enum Objection: Sendable {
        /// The reason that the state machine would give.
        case refused(RefusalReason)
        case failed(RaftError)
    }
    /// Gets nil if the request may be proposed, and the time that the check has taken.
    typealias Completion = @Sendable (Objection?, _ waited: Duration) -> Void

    let node: RaftNode<KeyValueMachine>
    let published: PublishedState
    let now: @Sendable () -> Duration

    func check(_ command: KeyValueCommand, by user: String, within timeout: Duration?, _ done: @escaping Completion) {
        let command = StoreCommand(command)
        guard published.mayRefuse(command, by: user) else { return done(nil, .zero) }
        ask(.local, since: now(), timeout, done) { try $0.refusal(of: command, by: user).map(Objection.refused) }
    }

    /// - Parameter session: nil to register one.
    func check(session: SessionID?, of user: String, within timeout: Duration?, _ done: @escaping Completion) {
        guard objection(to: session, of: user) != nil else { return done(nil, .zero) }
        ask(.linearizable, since: now(), timeout, done) { _ in objection(to: session, of: user) }
    }

    /// Whether the sessions of these writes need no further check.
    func admits(_ requests: some Sequence<SessionRequest?>, of user: String) -> Bool {
        SessionScreen(node, for: user).admits(requests)
    }

    /// The owner of a session that a user registers.
    func owner(_ user: String) -> SessionOwner {
        let limit = published.policy.rights(of: user)?.limits[.sessions]
        return SessionOwner(user, maximumCount: UInt32(clamping: limit ?? .max))
    }

    private func objection(to session: SessionID?, of user: String) -> Objection? {
        guard let rights = published.policy.rights(of: user) else {
            return session.flatMap(SessionScreen(node, for: user).refusal).map(Objection.failed)
        }
        guard let session else {
            return rights.writesNothing
                ? .refused(.denied(AccessDenied(user, "write any key, or have a session"))) : nil
        }
        if let owner = node.sessions.owners[session], !owner.isEmpty {
            return owner == user ? nil : .refused(.denied(AccessDenied(user, "use a session of another user")))
        }
        let reason =
            "session \(session) has ended, or belongs to no user. This attempt was not applied, but an earlier one may have been. Register a new session"
        return .failed(RaftError(.sessionExpired, reason, outcome: .unknown))
    }

    private func ask(
        _ consistency: ReadConsistency, since start: Duration, _ timeout: Duration?, _ done: @escaping Completion,
        _ judge: @escaping @Sendable (borrowing KeyValueMachine) throws -> Objection?
    ) {
        node.readState(consistency, timeout: (timeout ?? ClientReads.longestRead) - (now() - start)) { machine in
            let objection: Objection?
            do { objection = try judge(machine) } catch {
                return done(.failed(RaftError(reading: error)), now() - start)
            }
            guard objection != nil, consistency == .local else { return done(objection, now() - start) }
            ask(.linearizable, since: start, timeout, done, judge)
        } failure: {
            done(.failed($0), now() - start)
        }
    }
}
