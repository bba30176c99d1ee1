package import Raft

// Finds a service's types by their stored names, for callers that have only text.

extension ActorService {
    package static func actorType(named kind: String) throws(RaftError) -> any ReplicatedActor.Type {
        try validate()
        if let type = actors.first(where: { $0.kind == kind }) { return type }
        throw unknown("kind", among: actors.map { $0.kind })
    }

    /// - Throws: unless an actor can have this kind and id.
    package static func check(kind: String, id: String) throws(RaftError) {
        _ = try actorType(named: kind)
        try ActorID.check(id)
    }

    package static func message(named name: String, of kind: String, json: String) throws(RaftError) -> any ActorMessage
    {
        let target = try actorType(named: kind)
        guard let type = target.messageTypes.first(where: { $0.name == name }) else {
            throw unknown("message", among: target.messageNames)
        }
        return try CodedValue.value(type, fromJSON: json)
    }

    package static func query(named name: String, of kind: String, json: String) throws(RaftError) -> any ActorQuery {
        let target = try actorType(named: kind)
        guard let type = target.queryTypes.first(where: { $0.name == name }) else {
            throw unknown("query", among: target.queryNames)
        }
        return try CodedValue.value(type, fromJSON: json)
    }

    private static func unknown(_ what: String, among names: [String]) -> RaftError {
        let expected = names.isEmpty ? "this kind has none" : "use one of \(names.sorted().joined(separator: ", "))"
        return RaftError(.invalidConfiguration, "no such \(what); \(expected)")
    }
}

extension ReplicatedActor {
    fileprivate static var messageTypes: [any ActorMessage.Type] { messages.map { $0 as any ActorMessage.Type } }
    fileprivate static var queryTypes: [any ActorQuery.Type] { queries.map { $0 as any ActorQuery.Type } }

    /// Of those that clients may send.
    package static var messageNames: [String] { messageTypes.filter { $0.isOpenToClients }.map { $0.name }.sorted() }
    package static var closedMessageNames: [String] { messageTypes.filter { !$0.isOpenToClients }.map { $0.name } }
    package static var queryNames: [String] { queryTypes.map { $0.name }.sorted() }
}

extension ActorMessage {
    /// `null` if the message has no reply.
    package static func json(of reply: Reply, style: JSONStyle) throws(RaftError) -> String {
        func write<Same: Encodable>(_: Same.Type) throws(RaftError) -> String {
            try CodedValue.json(exactCast(reply, as: Same.self), style: style)
        }
        guard let type = Reply.self as? any Encodable.Type else { return "null" }
        return try write(type)
    }
}
