package import Raft
internal import RaftProtocol
package import RaftTransport

/// Implements the methods for sessions. Their messages are in Protos/calls.proto.
package struct SessionService<Machine: StateMachine>: Sendable {
    /// Fails a call about a session, or lets it proceed. For a registration, the session is nil, and `proceed` gets its owner.
    package typealias Admission =
        @Sendable (
            ServerCall, SessionID?, _ proceed: @escaping @Sendable (SessionOwner?) -> Void
        ) -> Void

    private let node: RaftNode<Machine>
    private let admit: Admission

    package init(_ node: RaftNode<Machine>, admit: @escaping Admission) {
        self.node = node
        self.admit = admit
    }

    /// Serves one client, and keeps it to its own sessions.
    ///
    /// - Parameter client: nil for a host, which is trusted.
    package init(_ node: RaftNode<Machine>, for client: String?) {
        self.init(node) { call, session, proceed in
            guard let client else { return proceed(.members) }
            let screen = SessionScreen(node, for: client)
            guard let session, !screen.admits(session) else { return proceed(SessionOwner(client)) }
            screen.check([session], within: call.timeout ?? ServerCall.longestWait) { result in
                switch result {
                case .failure(let error): call.fail(RPCStatus(error))
                case .success(let refusals):
                    guard let refusal = refusals[0] else { return proceed(nil) }
                    Self.refuse(call, refusal)
                }
            }
        }
    }

    /// Fails a call about a session. Closing one that has ended is harmless.
    package static func refuse(_ call: ServerCall, _ error: RaftError) {
        guard error.code == .sessionExpired, call.method.id == ClientMethods.closeSession.id else {
            return call.fail(RPCStatus(error))
        }
        call.respond(SessionResponse().encoded())
    }

    package func offer(_ table: inout ServiceTable) {
        for method in [ClientMethods.registerSession, ClientMethods.keepSession, ClientMethods.closeSession] {
            table.register(method) { call in call.answering { () throws(RPCStatus) in try serve(call) } }
        }
    }

    /// Serves a call of one of those methods.
    package func serve(_ call: ServerCall) throws(RPCStatus) {
        switch call.method.id {
        case ClientMethods.registerSession.id:
            let options = ProposalOptions(call, forwards: try RegisterSessionRequest(decoding: call.request).forwards)
            admit(call, nil) { owner in
                node.sessions.register(for: owner, forwarding: options.forwarding, within: options.timeout) {
                    call.answer($0) { RegisterSessionResponse(session: $0).encoded() }
                }
            }
        case ClientMethods.keepSession.id:
            let request = try KeepSessionRequest(decoding: call.request)
            let options = ProposalOptions(call, forwards: request.forwards)
            admit(call, request.session) { _ in
                node.sessions.keepAlive(
                    request.session, lowestUnanswered: request.lowestUnanswered, forwarding: options.forwarding,
                    within: options.timeout
                ) {
                    call.answer($0) { _ in SessionResponse().encoded() }
                }
            }
        default:
            let request = try CloseSessionRequest(decoding: call.request)
            let options = ProposalOptions(call, forwards: request.forwards)
            admit(call, request.session) { _ in
                node.sessions.close(request.session, forwarding: options.forwarding, within: options.timeout) {
                    call.answer($0) { _ in SessionResponse().encoded() }
                }
            }
        }
    }
}

extension ProposalOptions {
    /// The options for a client's write. Without a timeout it waits as long as the leader leads, or, if it is forwarded, as
    /// long as a read.
    package init(_ call: ServerCall, forwards: Bool, session: SessionRequest? = nil) {
        self.init(timeout: call.timeout ?? (forwards ? ServerCall.longestWait : nil), session: session)
        if forwards {
            forwarding = .toLeader(for: ForwardedCaller(call.principal, calling: call.method))
        }
    }
}

extension ServerCall {
    /// The timeout of a call that has none. Otherwise those of callers that have given up would accumulate.
    package static let longestWait = Duration.seconds(60)

    /// Runs `body`, and fails the call with its error.
    package func answering(_ body: () throws(RPCStatus) -> Void) {
        do throws(RPCStatus) { try body() } catch { fail(error) }
    }

    package func answer<Value>(_ result: Result<Value, RaftError>, _ encode: (Value) -> [UInt8]) {
        switch result {
        case .success(let value): respond(encode(value))
        case .failure(let error): fail(RPCStatus(error))
        }
    }
}
