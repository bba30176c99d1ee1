package import Raft

/// A message that a client sends, with the bytes of an ``ActorGroup/Command``. It is not generic, so it looks up no types.
package struct ClientMessage: Sendable {
    package let bytes: [UInt8]
    private let handler: ActorHandler

    /// - Throws: The errors of ``ActorGroup/Command/init(_:to:key:)``.
    package init<Message: ActorMessage>(
        _ message: Message, to id: String, key: String?, in service: any ActorService.Type
    ) throws(RaftError) {
        try ActorID.check(id)
        let kind = try ActorCatalog.of(service).kind(of: Message.Target.self)
        let handler = try kind.handler(of: message)
        var checkedKey: MessageKey?
        if let key { checkedKey = try MessageKey(checking: key, seconds: service.keySeconds) }

        var bytes: [UInt8] = []
        MessageHead.put(kind: kind.nameBytes, id: id, name: handler.nameBytes, key: checkedKey, into: &bytes)
        CodedValue.command(message, into: &bytes)
        self.bytes = bytes
        self.handler = handler
    }

    /// Why the message with this output was not applied; nil if it was.
    package static func refusal(in output: ArraySlice<UInt8>) -> String? { ActorHandler.Reply.refusal(in: output) }

    /// Reads an output that is no refusal.
    package func reply<Value>(in output: ArraySlice<UInt8>) throws(RaftError) -> Value {
        do { return try handler.reply(in: output) } catch { throw RaftError(unreadableReplyTo: handler.name, error) }
    }
}

extension RaftError {
    init(unreadableReplyTo name: String, _ error: any Error) {
        self.init(.corrupt, "\(name) was applied, but its reply cannot be read: \(error)", outcome: .unknown)
    }
}
