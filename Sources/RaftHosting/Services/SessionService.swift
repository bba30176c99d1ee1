package import Raft
internal import RaftProtocol
package import RaftTransport

/// Implements the methods for sessions. Their messages are in Protos/calls.proto.
package struct SessionService<Machine: StateMachine>: Sendable where Machine.Output: ReplicatedOutput {
    /// Fails a call about a session, or lets it proceed. For a registration, the session is nil, and `proceed` gets its owner.
    package typealias Admission =
        @Sendable (
            ServerCall, SessionID?, _ proceed: @escaping @Sendable (SessionOwner?) -> Void
        ) -> Void

    private let node: RaftNode<Machine>
    private let admit: Admission

    package init(_ node: RaftNode<Machine>, admit: @escaping Admission = { _, _, proceed in proceed(nil) }) {
        self.node = node
        self.admit = admit
    }

    package func offer(_ table: inout ServiceTable) {
        table.register(ClientMethods.registerSession, RegisterSessionRequest.init(decoding:)) { call, request in
            let options = ProposalOptions(call, forwards: request.forwards)
            admit(call, nil) { owner in
                node.sessions.register(for: owner, options) {
                    call.answer($0) { RegisterSessionResponse(session: $0).encoded() }
                }
            }
        }
        table.register(ClientMethods.keepSession, KeepSessionRequest.init(decoding:)) { call, request in
            let options = ProposalOptions(call, forwards: request.forwards)
            admit(call, request.session) { _ in
                node.sessions.keepAlive(
                    request.session, lowestUnanswered: request.lowestUnanswered, forwarding: options.forwarding,
                    within: options.timeout
                ) {
                    call.answer($0) { _ in SessionResponse().encoded() }
                }
            }
        }
        table.register(ClientMethods.closeSession, CloseSessionRequest.init(decoding:)) { call, request in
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
            forwarding = .toLeader(for: ForwardedCaller(identity: call.principal.uri, method: call.method.name))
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
