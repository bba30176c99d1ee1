package import Raft

/// The methods of one purpose and their handlers.
///
/// A handler runs on the connection's event loop and must not block. It may answer later, from any thread. No task is
/// created per call.
package struct ServiceTable: Sendable {
    /// Handles a call and answers it, immediately or later, on any thread.
    package typealias Handler = @Sendable (ServerCall) -> Void
    /// Accepts a stream that a caller opened, and returns the handler for its messages.
    package typealias StreamHandler = @Sendable (RPCStream) -> any RPCStreamHandler

    enum Service: Sendable {
        case unary(Handler)
        case stream(StreamHandler)
        /// Like `unary`, but also receives the connection: for the hello between peers.
        case connected(@Sendable (ServerCall, Connection) -> Void)
        case connectedStream(@Sendable (RPCStream, Connection) -> Result<any RPCStreamHandler, RPCStatus>)

        var kind: MethodDeclaration.Kind {
            switch self {
            case .unary, .connected: .unary
            case .stream, .connectedStream: .stream
            }
        }
    }
    struct Entry: Sendable {
        let method: Method
        var service: Service
        /// Whether members may forward calls of this method that clients sent to them.
        var canBeForwarded = false
        /// The answer to every call, if the method is refused.
        var refusal: (@Sendable () -> RPCStatus)?
    }
    private(set) var entries: [UInt16: Entry] = [:]

    /// Told of each call that is refused for its caller's role.
    package var onRefusal: (@Sendable (Principal, _ reason: String) -> Void)?

    package init() {}

    /// Adds a unary method. Traps if the table already has a method with this id.
    package mutating func register(_ method: Method, _ handler: @escaping Handler) {
        add(method, .unary(handler))
    }

    /// Adds a unary method that members may also forward on behalf of their clients, as if the clients had called this
    /// node: for methods that only the leader serves.
    package mutating func registerForwardable(_ method: Method, _ handler: @escaping Handler) {
        add(method, .unary(handler))
        entries[method.id]?.canBeForwarded = true
    }

    /// Adds a method with a bidirectional stream of messages. Traps if the table already has a method with this id.
    package mutating func registerStream(_ method: Method, _ handler: @escaping StreamHandler) {
        add(method, .stream(handler))
    }

    mutating func add(_ method: Method, _ service: Service) {
        precondition(
            entries[method.id] == nil,
            "methods \(method.name) and \(entries[method.id]?.method.name ?? "") both have id \(method.id)")
        entries[method.id] = Entry(method: method, service: service)
    }

    /// The same methods, all of which refuse every call: for a node that cannot serve them.
    package func refusing(_ refusal: @escaping @Sendable () -> RPCStatus) -> ServiceTable {
        var table = ServiceTable()
        for entry in entries.values {
            switch entry.service {
            case .unary, .connected: table.add(entry.method, .unary { $0.fail(refusal()) })
            case .stream, .connectedStream: table.add(entry.method, .connectedStream { _, _ in .failure(refusal()) })
            }
            table.entries[entry.method.id]?.refusal = refusal
        }
        return table
    }

    /// The same methods, which answer with `status` while the gate refuses calls.
    package func behind(
        _ gate: ServingGate, except exempt: [Method], status: @escaping @Sendable (RaftError) -> RPCStatus
    ) -> ServiceTable {
        var table = self
        for (id, entry) in entries where !exempt.contains(entry.method) {
            switch entry.service {
            case .unary(let handler):
                table.entries[id]?.service = .unary { call in
                    if let error = gate.refusal { call.fail(status(error)) } else { handler(call) }
                }
            case .stream(let handler):
                table.entries[id]?.service = .stream { stream in
                    guard let error = gate.refusalOfStream else { return handler(stream) }
                    stream.end(status(error))
                    return RefusedStream()
                }
            case .connected, .connectedStream: break  // Only between members.
            }
        }
        return table
    }

    /// The same methods with a span for each call that is traced. Streams have none.
    ///
    /// - Parameter begin: begins the span of a call, given the caller's span; nil if the caller does not trace it. Returns
    ///   nil if this node does not trace it either.
    package func traced(
        _ begin: @escaping @Sendable (Method, _ caller: TraceContext?) -> (any CallSpan)?
    ) -> ServiceTable {
        var table = self
        for (id, entry) in entries {
            guard case .unary(let handler) = entry.service else { continue }
            let traced: Handler = { call in
                let found = TraceField.split(call.request)
                guard let span = begin(call.method, found?.span) else { return handler(call) }
                handler(ServerCall(call, request: found?.request ?? call.request, span: span))
            }
            table.entries[id] = Entry(
                method: entry.method, service: .unary(traced), canBeForwarded: entry.canBeForwarded)
        }
        return table
    }

    /// - Throws: if the table has a method with this id, and the caller may not call it.
    package func check(_ principal: Principal, mayCall id: UInt32) throws(RPCStatus) {
        guard let method = UInt16(exactly: id).flatMap({ entries[$0] })?.method, !method.admits(principal) else {
            return
        }
        onRefusal?(principal, method.refusal(of: principal))
        throw RPCStatus(.permissionDenied, method.refusal(of: principal))
    }

    /// Serves a call as one of a unary method of this table, with another request.
    package func serve(_ call: ServerCall, as id: UInt32, _ request: [UInt8]) {
        guard let entry = UInt16(exactly: id).flatMap({ entries[$0] }), case .unary(let handler) = entry.service,
            entry.method.admits(call.principal)
        else { return call.fail(RPCStatus(.unimplemented, "a group has no method \(id) for \(call.principal)")) }
        handler(ServerCall(entry.method, principal: call.principal, request: request, forwardedBy: call))
    }

    /// All methods, ordered by id: for tests that check who may call what.
    package var methods: [Method] { entries.values.map(\.method).sorted { $0.id < $1.id } }

    /// All roles that may call at least one method. Others are refused in the handshake.
    var roles: Set<CertificateRole> { entries.values.reduce(into: []) { $0.formUnion($1.method.callers) } }
}

/// Ignores what arrives on a stream that was refused.
package final class RefusedStream: RPCStreamHandler {
    package init() {}

    package func streamReceived(_ message: [UInt8], on stream: RPCStream) {}
    package func streamFinished(_ stream: RPCStream) {}
    package func streamEnded(_ status: RPCStatus?, on stream: RPCStream) {}
}
