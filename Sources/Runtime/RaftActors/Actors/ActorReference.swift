/// Calls one actor, wherever its group is. It is cheap to make, and any number of tasks can share it.
///
/// An unlisted type, an id without 1 to 255 bytes and an oversized message fail with `RaftClientError.Code.refused`. Each error
/// names the call, the kind and the id.
public struct ActorReference<Service: ActorService, Target: ReplicatedActor>: Sendable {
    /// The id of the actor.
    public let id: String
    let group: ClusterClient<ActorGroup<Service>>

    /// Sends a message, and returns its reply. It is repeated through elections and lost connections, and applied once.
    ///
    /// - Throws: `RaftClientError.Code.outcomeUnknown` if no reply arrived in time, but the message may be applied. After
    ///   any other error it had no effect.
    @discardableResult
    public func send<Message: ActorMessage<Target>>(
        _ message: Message, timeout: Duration? = nil
    ) async throws(RaftClientError) -> Message.Reply {
        try await send(message, optionalKey: nil, timeout)
    }

    /// Sends a message with an idempotency key of 1 to 255 bytes. For `ActorService.keyLifetime`, this caller's further
    /// messages with that key to this actor are not applied, and get the first one's reply. So it is safe to call this again
    /// after any error, and after a restart.
    ///
    /// A repetition must have the same value as the first message. The order of a set makes no difference, and neither
    /// does a new property that is nil. But `0.0` differs from `-0.0`, `Decimal(string: "0.00")` differs from `0`, and
    /// two Unicode forms of one text differ.
    ///
    /// - Throws: `RaftClientError.Code.refused` if the key was used for another message.
    @discardableResult
    public func send<Message: ActorMessage<Target>>(
        _ message: Message, key: String, timeout: Duration? = nil
    ) async throws(RaftClientError) -> Message.Reply {
        try await send(message, optionalKey: key, timeout)
    }

    func send<Message: ActorMessage<Target>>(
        _ message: Message, optionalKey key: String?, _ timeout: Duration?
    ) async throws(RaftClientError) -> Message.Reply {
        do throws(RaftClientError) {
            let encoded: ClientMessage
            do throws(RaftError) { encoded = try ClientMessage(message, to: id, key: key, in: Service.self) } catch {
                throw RaftClientError(.refused, error.message)
            }
            let span = group.tracer?.begin("\(Target.kind)/\(Message.name)")
            let output = try await group.write(encoded: encoded.bytes, in: span, timeout: timeout)[...]
            if let reason = ClientMessage.refusal(in: output) { throw RaftClientError(.refused, reason) }
            do throws(RaftError) { return try encoded.reply(in: output) } catch {
                throw RaftClientError(.outcomeUnknown, error.message)
            }
        } catch {
            let error = key == nil ? error : error.withKey(of: "message")
            throw error.about(ActorNames.message(Message.name, to: Target.kind, id))
        }
    }

    /// Returns the answer to a query.
    public func query<Asked: ActorQuery<Target>>(
        _ query: Asked, _ consistency: ReadConsistency = .linearizable, timeout: Duration? = nil
    ) async throws(RaftClientError) -> Asked.Answer {
        do { return try await group.query(question(query), consistency, timeout: timeout) } catch {
            throw naming(error, Asked.name)
        }
    }

    /// Waits until the answer to a query meets a condition: see `ClusterClient.until(_:_:within:_:)`.
    @discardableResult
    public func until<Asked: ActorQuery<Target>>(
        _ query: Asked, _ consistency: ReadConsistency = .linearizable, within timeout: Duration? = nil,
        _ condition: (Asked.Answer) -> Bool
    ) async throws(RaftClientError) -> Observed<Asked.Answer> {
        do { return try await group.until(question(query), consistency, within: timeout, condition) } catch {
            throw naming(error, Asked.name)
        }
    }

    /// The answer to a query, and then each one that differs: see `ClusterClient.changes(_:of:)`.
    public func changes<Asked: ActorQuery<Target>>(
        _ consistency: ReadConsistency = .linearizable, of query: Asked
    ) -> AsyncThrowingStream<Observed<Asked.Answer>, any Error> {
        let name = Asked.name
        let answers: AsyncThrowingStream<Observed<Asked.Answer>, any Error>
        do { answers = group.changes(consistency, of: try question(query)) } catch {
            return AsyncThrowingStream { $0.finish(throwing: naming(error, name)) }
        }
        return AsyncThrowingStream {
            // All iterators of a stream share its position.
            var iterator = answers.makeAsyncIterator()
            do { return try await iterator.next() } catch let error as RaftClientError { throw naming(error, name) }
        }
    }

    private func naming(_ error: RaftClientError, _ query: String) -> RaftClientError {
        error.about(ActorNames.query(query, of: Target.kind, id))
    }

    private func question<Asked>(_ query: Asked) throws(RaftClientError) -> ActorQuestion<Service, Asked> {
        do { return try ActorQuestion(query, of: id) } catch { throw RaftClientError(.refused, error.message) }
    }
}

extension ClusterClient {
    /// Returns a reference to an actor, for nodes that run a single `ActorGroup`. For hosts, use ``ActorClient``.
    public func actor<Service, Target>(_: Target.Type, _ id: String) -> ActorReference<Service, Target>
    where Machine == ActorGroup<Service> {
        ActorReference(id: id, group: self)
    }
}
