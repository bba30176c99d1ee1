internal import Raft

/// The methods between peers, and how this node serves them. They are the same on connections of both purposes.
///
/// Members leave the cluster name and the generation in their settings empty. The caller checks that the certificate
/// names the node that it has dialled.
///
/// The cluster and the node in a hello must match the certificate, or the call fails with code 7. The receiver answers
/// with its own hello, or refuses with code 9 and a `HelloRefusal` as details. It checks for each message that the
/// sender is still admitted, so a removed member loses its open connections.
enum PeerService {
    /// The first call on every connection: the caller introduces itself. The answer introduces the server, or gives the
    /// reason of a refusal.
    static func hello(_ purpose: Purpose) -> Method {
        purpose == .snapshot ? PeerMethods.snapshotHello : PeerMethods.hello
    }
    /// A link: a stream with requests in one direction and replies in the other.
    static func link(_ purpose: Purpose) -> Method {
        purpose == .snapshot ? PeerMethods.snapshotLink : PeerMethods.link
    }

    /// Marks a connection whose hello was accepted.
    fileprivate final class Admitted: @unchecked Sendable {
        // @unchecked: `isMissed` is touched on the connection's event loop only.
        let hello: Hello
        /// Whether the receiver was notified that the connection broke. Done only once, however many links it had.
        var isMissed = false
        init(_ hello: Hello) { self.hello = hello }
    }

    /// - Parameter findPassedOn: returns the method with the given name, if members may forward calls of it.
    static func table(
        _ receiver: any PeerReceiver, _ purpose: Purpose, callers: CallerCheck,
        findPassedOn: @escaping @Sendable (String) -> ServiceTable.Entry?
    ) -> ServiceTable {
        var table = ServiceTable()
        table.add(
            hello(purpose),
            .connected { call, connection in
                do throws(RPCStatus) {
                    connection.attachment = nil
                    if try PeerCodec.asksAboutRecovery(hello: call.request),
                        IndexGap.isBefore(receiver.hello.configuration.index)
                    {
                        throw RPCStatus(
                            .failedPrecondition, "the cluster was restored or recovered",
                            details: HelloRefusal.recovered.encoded)
                    }
                    connection.attachment = Admitted(try admit(call.request, connection.principal, receiver))
                    call.respond(PeerCodec.encode(receiver.hello))
                } catch {
                    call.fail(error)
                }
            })
        table.add(
            link(purpose),
            .connectedStream { _, connection in
                guard let admitted = connection.attachment as? Admitted else {
                    return .failure(RPCStatus(.failedPrecondition, "send a hello before opening a link"))
                }
                return .success(LinkReceiver(admitted, receiver, purpose, connection))
            })
        guard purpose == PeerMethods.forwardToLeader.purpose else { return table }
        let hooks = receiver.peerHooks
        if let report = hooks?.report { table.register(PeerMethods.report) { $0.respond(report().encoded) } }
        table.add(
            PeerMethods.forwardToLeader,
            .connected { call, connection in
                do throws(RPCStatus) {
                    guard let admitted = connection.attachment as? Admitted,
                        receiver.admit(admitted.hello) == .accepted
                    else { throw RPCStatus(.failedPrecondition, "only members may forward calls; send a hello first") }
                    try serve(call, from: hooks?.standing(admitted.hello.node) ?? .stranger, callers, findPassedOn)
                } catch {
                    call.fail(error)
                }
            })
        return table
    }

    /// Serves a call that another member forwarded, if this node would serve it for the client itself.
    private static func serve(
        _ call: ServerCall, from standing: PeerStanding, _ callers: CallerCheck, _ find: (String) -> ServiceTable.Entry?
    ) throws(RPCStatus) {
        guard case .forward(let request) = try PeerCodec.decodeRequest(call.request),
            request.sender == call.principal.node, let caller = request.caller
        else { throw RPCStatus(.invalidArgument, "a forwarded call must name its member and its client") }
        guard let entry = find(caller.method), case .unary(let handler) = entry.service else {
            throw RPCStatus(.unimplemented, "calls of \"\(caller.method)\" cannot be forwarded")
        }
        let principal = try callers.admit(caller.identity, origin: caller.origin, via: call.principal)
        guard entry.method.admits(principal) else {
            throw RPCStatus(.permissionDenied, "\(entry.method.name) is not for \(principal)")
        }
        guard principal.role != .peer || principal == call.principal else {
            throw RPCStatus(.permissionDenied, "node \(request.sender) may not speak for \(principal)")
        }
        if let reason = standing.refusal(of: request.sender, forAdministrator: principal.role == .admin) {
            throw RPCStatus(.failedPrecondition, reason)
        }
        handler(ServerCall(entry.method, principal: principal, request: request.payload, forwardedBy: call))
    }

    private static func admit(
        _ bytes: [UInt8], _ principal: Principal, _ receiver: any PeerReceiver
    ) throws(RPCStatus) -> Hello {
        let hello = try PeerCodec.decodeHello(bytes)
        try check(hello, against: principal)
        switch receiver.admit(hello) {
        case .accepted: return hello
        case .refused(let reason):
            if let other = PeerCodec.generation(hello: bytes) {
                SupersededList.deliver(other, from: principal, to: receiver)
            }
            let refusal = SupersededList.of(receiver).map(HelloRefusal.successor)
            throw RPCStatus(.failedPrecondition, reason, details: refusal?.encoded ?? [])
        case .removed(let reason): throw RPCStatus(.failedPrecondition, reason, details: HelloRefusal.removed.encoded)
        }
    }

    /// Checks that a node's hello matches its certificate.
    static func check(_ hello: Hello, against principal: Principal) throws(RPCStatus) {
        guard hello.node == principal.node, hello.cluster == principal.cluster else {
            throw RPCStatus(
                .permissionDenied,
                "the hello of node \(hello.node) of cluster \(hello.cluster.prefix(64)) does not match its certificate \(principal)"
            )
        }
    }
}

/// Serves one link: decodes each request, checks its sender, checks that the peer is still accepted, and hands the
/// request over.
///
/// The configuration may have changed since the hello. A member that was removed, or replaced by another incarnation of
/// itself, is no longer served on its existing connections. It gets no detailed reason here, because what it said about
/// its own configuration is outdated. It connects again, and the answer to its new hello gives the reason.
private final class LinkReceiver: RPCStreamHandler, @unchecked Sendable {
    // @unchecked: everything but the constants is touched on the connection's event loop only.
    private let admitted: PeerService.Admitted
    private let receiver: any PeerReceiver
    private let purpose: Purpose
    private weak var connection: Connection?
    private var path: StreamReplyPath?

    init(
        _ admitted: PeerService.Admitted, _ receiver: any PeerReceiver, _ purpose: Purpose, _ connection: Connection
    ) {
        self.purpose = purpose
        self.admitted = admitted
        self.receiver = receiver
        self.connection = connection
    }

    func streamReceived(_ message: [UInt8], on stream: RPCStream) {
        stream.consumed(message.count)
        // The server is stopping, and only sends the replies that wait.
        guard stream.flow.ending == nil else { return }
        let node = admitted.hello.node
        do throws(RPCStatus) {
            guard receiver.admit(admitted.hello) == .accepted else {
                throw RPCStatus(
                    .failedPrecondition, "the members have changed since its hello; it may send a new hello")
            }
            let request = try PeerCodec.decodeRequest(message)
            guard request.sender == node else {
                throw RPCStatus(.permissionDenied, "node \(node) sent a request in the name of node \(request.sender)")
            }
            let isSnapshot = if case .snapshot = request { true } else { false }
            guard isSnapshot == (purpose == .snapshot) else {
                throw RPCStatus(
                    .invalidArgument, "a request of this kind is not allowed on a connection for \(purpose.rawValue)")
            }
            let path = self.path ?? StreamReplyPath(stream)
            self.path = path
            if case .forward(let write) = request {
                stream.flow.drainsAtStop = true
                guard !stream.isBacklogged else {
                    for refusal in write.backlogRefusals { path.send(.forward(refusal)) }
                    return
                }
            }
            receiver.receive(request, reply: path)
        } catch {
            // The sender is faulty or hostile, so end the whole connection.
            connection?.refuse("node \(node): \(error.message)", code: error.code)
        }
    }

    func streamFinished(_ stream: RPCStream) { stream.finish() }
    func streamEnded(_ status: RPCStatus?, on stream: RPCStream) {
        path = nil
        guard purpose == .peer, connection?.isBroken == true, !admitted.isMissed else { return }
        admitted.isMissed = true
        receiver.connectionBroke(from: admitted.hello.node)
    }
}

/// Sends replies on the stream of the request. They are small and urgent, except for the results of forwarded writes,
/// which may be large and wait for room, in order.
private final class StreamReplyPath: ReplyPath {
    private let stream: RPCStream
    init(_ stream: RPCStream) { self.stream = stream }

    var isReusable: Bool { true }

    func send(_ reply: PeerReply) {
        guard !stream.isEnded else { return }
        guard case .forward = reply else {
            stream.send(PeerCodec.encode(reply), isUrgent: true)
            return
        }
        guard !stream.sendReply(PeerCodec.encode(reply)), !stream.isEnded else { return }
        // A caller waits for this reply. Ending the link tells it that the outcome is unknown.
        stream.end(
            RPCStatus(
                .resourceExhausted, "a reply could not be sent: it is larger than 4 MiB, or the peer reads too slowly"))
    }
}
