internal import Raft

/// An actor's message that was not applied, and never will be: see ``ReplicatedActor/undelivered(_:in:)``.
///
/// These are the causes:
///
/// - The receiver's kind, the message or its ``ActorReply`` is not listed, or the id is invalid.
/// - The message is too large, or cannot be encoded.
/// - Its `requiredVersion` is above the version of the sender's group.
/// - 100,000 messages or 64 MiB already wait in the sender's group for the receiver's group.
/// - Too many messages are parked for the receiver or its group: see `docs/reference/limits.md`.
///
/// A reply and its request must fit into one message together. Otherwise `undelivered` is called on the replying actor,
/// and the asking one gets nothing.
public struct UndeliveredMessage: Sendable {
    /// The actor that it was for.
    public let receiver: ActorAddress
    /// Its ``ActorMessage/name``.
    public let name: String
    /// Why it has come back, in words that may change.
    public let reason: String
    private let body: ArraySlice<UInt8>

    init(_ returned: AddressedMessage) {
        (receiver, name, body) = (returned.sender, returned.name, returned.body)
        reason = returned.reasonOfReturn
    }

    /// The message itself. Nil if it has another type, was too large, or could not be encoded.
    public func message<Message: ActorMessage>(as _: Message.Type) -> Message? {
        guard name == Message.name, receiver.kind == Message.Target.kind else { return nil }
        return try? CodedValue.command(Message.self, from: body)
    }
}
