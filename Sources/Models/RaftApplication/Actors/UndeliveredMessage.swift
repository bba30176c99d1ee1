internal import RaftCodable

/// An actor's message that was not applied, and never will be: see ``ReplicatedActor/undelivered(_:in:)``.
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
