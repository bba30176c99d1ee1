internal import Raft

/// How a member with damaged data asks its leader whether it may set that aside.
///
/// It may not know any address, so it asks whoever calls: it refuses each hello with the question in its details. A
/// leader that agrees calls `TakeBack` on the same connection.
package enum RejoinQuestion {
    /// Marks a connection that has carried the question.
    private final class Asked: Sendable {}

    /// Starts the listeners of a node that does not run.
    package static func ask(
        on server: RPCServer, _ peerServer: RPCServer?, _ routes: PeerRoutes, token: UInt64, reason: String,
        agreed: @escaping @Sendable () -> Void
    ) {
        let details = HelloRefusal.asksToRejoin(token: token).encoded
        let refusal = RPCStatus(.unavailable, reason.cut(toBytes: 800), details: details)
        var table = ServiceTable()
        table.add(
            PeerService.hello(.peer),
            .connected { call, connection in
                connection.attachment = Asked()
                call.fail(refusal)
            })
        table.add(
            PeerMethods.takeBack,
            .connected { call, connection in
                guard connection.attachment is Asked else {
                    return call.fail(RPCStatus(.failedPrecondition, "send a hello first"))
                }
                call.respond([])
                agreed()
            })
        for listener in [routes.isSeparate ? nil : server, peerServer].compactMap(\.self) {
            listener.serve(.peer, table)
        }
        for listener in [server, peerServer].compactMap(\.self) { listener.start() }
    }

    /// Passes a question to the node, and its agreement back.
    static func answer(
        _ token: UInt64, on connection: RPCConnection, by receiver: any PeerReceiver, timeout: Duration
    ) {
        guard let peer = connection.server.node,
            connection.server.cluster == receiver.hello.cluster,
            receiver.peerHooks?.takesBack(peer, token) == true
        else { return }
        connection.call(PeerMethods.takeBack, [], timeout: timeout) { _ in withExtendedLifetime(connection) {} }
    }
}
