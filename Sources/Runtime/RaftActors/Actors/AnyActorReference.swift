/// Calls one actor by the stored names of its kind, messages and queries, with JSON. It is for a front that other languages
/// or people call.
///
/// ```swift
/// let reply = try await shop.actor(kind: "inventory", "tea").send("reserve", json: #"{"count": 2}"#)
/// ```
///
/// The JSON is decoded here, so the hosts get the same calls as from an ``ActorReference``, and the errors are the same. An
/// unknown name and JSON that does not fit the type fail with `RaftClientError.Code.refused`.
public struct AnyActorReference<Service: ActorService>: Sendable {
    /// The kind and the id of the actor.
    public let kind: String
    public let id: String
    let group: ClusterClient<ActorGroup<Service>>
    var style = JSONStyle.coded

    /// The same actor, whose replies and answers show `Decimal`, `URL` and `Duration` as people write them.
    ///
    /// Otherwise they have the form in which these types code themselves. Messages and queries may always have either form.
    /// A `Date` is always text.
    public var withReadableJSON: Self {
        var readable = self
        readable.style = .readable
        return readable
    }

    /// Sends a message, and returns its reply as JSON; `null` if it has none.
    ///
    /// With a `key`, it is applied once however often this is called: see ``ActorReference/send(_:key:timeout:)``.
    @discardableResult
    public func send(
        _ name: String, json: String = "{}", key: String? = nil, timeout: Duration? = nil
    ) async throws(RaftClientError) -> String {
        try await send(decodedMessage(named: name, json: json), key: key, timeout: timeout)
    }

    /// Returns the answer to a query as JSON. It never sends a message, even if one has this name.
    public func query(
        _ name: String, json: String = "{}", _ consistency: ReadConsistency = .linearizable, timeout: Duration? = nil
    ) async throws(RaftClientError) -> String {
        try await query(decodedQuery(named: name, json: json), consistency, timeout: timeout)
    }

    package func decodedMessage(named name: String, json: String) throws(RaftClientError) -> any ActorMessage {
        do { return try Service.message(named: name, of: kind, json: json) } catch {
            throw RaftClientError(.refused, error.message).about(ActorNames.message(name, to: kind, id))
        }
    }

    package func decodedQuery(named name: String, json: String) throws(RaftClientError) -> any ActorQuery {
        do { return try Service.query(named: name, of: kind, json: json) } catch {
            throw RaftClientError(.refused, error.message).about(ActorNames.query(name, of: kind, id))
        }
    }

    package func send<Message: ActorMessage>(
        _ message: Message, key: String?, timeout: Duration? = nil
    ) async throws(RaftClientError) -> String {
        let reply = try await group.actor(Message.Target.self, id).send(message, optionalKey: key, timeout)
        do { return try Message.json(of: reply, style: style) } catch {
            throw RaftClientError(.outcomeUnknown, "it was applied, but its reply is no JSON: \(error.message)")
                .about(ActorNames.message(Message.name, to: kind, id))
        }
    }

    package func query<Asked: ActorQuery>(
        _ query: Asked, _ consistency: ReadConsistency = .linearizable, timeout: Duration? = nil
    ) async throws(RaftClientError) -> String {
        let answer = try await group.actor(Asked.Target.self, id).query(query, consistency, timeout: timeout)
        do { return try CodedValue.json(answer, style: style) } catch {
            throw RaftClientError(.refused, "its answer is no JSON: \(error.message)")
                .about(ActorNames.query(Asked.name, of: kind, id))
        }
    }
}
