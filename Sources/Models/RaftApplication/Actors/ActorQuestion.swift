package import Raft

/// An ``ActorQuery`` and the id of its actor, as a query of their group.
package struct ActorQuestion<Service: ActorService, Asked: ActorQuery>: Query, TopicQuery {
    private let id: String
    private let query: Asked

    package init(_ query: Asked, of id: String) throws(RaftError) {
        try ActorID.check(id)
        _ = try ActorCatalog.of(Service.self).kind(of: Asked.Target.self)
        guard Asked.Target.queries.contains(where: { $0 == Asked.self }) else {
            throw RaftError(
                .invalidConfiguration, "\(Asked.self) is not listed in \(Asked.Target.self).queries; add it")
        }
        (self.id, self.query) = (id, query)
    }

    package static var queryName: String { "\(Asked.Target.kind)/\(Asked.name)" }

    package var topic: Topic { Topic(kind: Asked.Target.kind, id: id) }

    package func isAllowed(for caller: String) -> Bool {
        guard Asked.isOpenToClients else { return false }
        return Service.allows(
            ActorCall(kind: Asked.Target.kind, id: id, name: Asked.name, message: query, isQuery: true, caller: caller))
    }

    package func answer(from group: ActorGroup<Service>) throws -> Asked.Answer {
        if let index = group.index, let reason = Service.misrouting(of: Asked.Target.kind, id, to: index) {
            throw RaftError(.invalidConfiguration, reason)
        }
        return try query.answer(from: group.state(of: Asked.Target.self, id))
    }
}
