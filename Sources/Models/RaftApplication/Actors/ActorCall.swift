/// A client's message or query, as ``ActorService/allows(_:)`` sees it.
public struct ActorCall: Sendable {
    /// The ``ReplicatedActor/kind`` of the actor.
    public let kind: String
    /// The id of the actor.
    public let id: String
    /// The name of the message or query.
    public let name: String
    /// The message or query itself: `call.message as? Inventory.Reserve`.
    public let message: any Sendable
    /// Whether the call only reads.
    public let isQuery: Bool
    /// The identity in the client's certificate, such as `raft://prod/client/ann`.
    public let caller: String

    /// The last part of ``caller``, such as `ann`.
    public var callerName: String { String(caller.split(separator: "/" as Character).last ?? "") }
}
