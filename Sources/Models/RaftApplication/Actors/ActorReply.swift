internal import Raft

/// A message that brings an actor the reply to one of its own: see ``ActorContext/send(_:to:reply:)``.
///
/// ```swift
/// struct Reserved: ActorReply {
///     static let name = "reserved"
///     var isDone: Bool
///     init(_ request: Reserve, reply: Bool) { isDone = reply }
///     func apply(to order: inout Order) { order.isReserved = isDone }
/// }
/// ```
///
/// List it in ``ReplicatedActor/messages``. Clients cannot send it.
///
/// If the actor that has asked was removed, the reply creates it again, unless its `apply` calls `context.refuse()`. If
/// you reuse ids, a new actor can get an old one's reply. So put a value into the request by which an actor recognizes
/// its own.
public protocol ActorReply<Target>: ActorMessage {
    /// The message that it answers.
    associatedtype Request: ActorMessage

    /// Runs on every replica of the actor that has asked, so it must be deterministic.
    init(_ request: Request, reply: Request.Reply)
}

extension ActorReply {
    public static var isOpenToClients: Bool { false }

    init(in message: AddressedMessage) throws {
        self.init(
            try CodedValue.command(Request.self, from: message.body), reply: try decodedOutput(from: message.note))
    }
}
