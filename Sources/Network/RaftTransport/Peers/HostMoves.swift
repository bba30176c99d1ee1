internal import Raft

/// The calls by which two hosts agree that a new connection continues an open one.
enum HostMoves {
    static func offer(_ table: inout ServiceTable) {
        let refusal = RPCStatus(.failedPrecondition, "there is no connection that can move now; try again later")
        let begun = Locked<[Principal: (ticket: MoveTicket, session: HostWire.Session)]>([:])
        table.add(
            HostMethods.beginMove,
            .connected { call, connection in
                guard let session = connection.attachment as? HostWire.Session else { return call.fail(refusal) }
                let ticket = MoveTicket(number: .random(in: 0 ... .max))
                begun.withLock { $0[call.principal] = (ticket, session) }
                call.respond(ticket.encoded)
            })
        table.add(
            HostMethods.resume,
            .connected { call, connection in
                guard let (ticket, session) = begun.withLock({ $0.removeValue(forKey: call.principal) }),
                    ticket == (try? MoveTicket(decoding: call.request)), connection.attachment == nil,
                    session.listener != nil, !session.isMoving
                else { return call.fail(refusal) }
                (session.successor, connection.attachment) = (connection, session)
                call.respond([])
            })
    }

    /// Lets a dialled session move.
    static func enable(for session: HostWire.Session, timeout: Duration) {
        session.dialled?.moveBeforeExpiry { [weak session] next, done in
            guard let current = session?.dialled, session?.isMoving == false else { return done(false) }
            current.call(HostMethods.beginMove, [], timeout: timeout) { result in
                guard case .success(let ticket) = result else { return done(false) }
                next.call(HostMethods.resume, ticket, timeout: timeout) { done($0.failure == nil) }
            }
        } didMove: { [weak session] in
            session?.moved()
        }
    }
}
