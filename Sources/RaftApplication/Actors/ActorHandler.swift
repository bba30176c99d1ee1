internal import RaftCodable

/// What is known about one type of message, found once so that no message needs a cast or a search for a conformance.
final class ActorHandler: Sendable {
    /// A reply without its type.
    enum Reply {
        case nothing
        case value(any Encodable & Sendable)
        /// From another node or from a session. Only the sender knows the type.
        case unread(ArraySlice<UInt8>)
    }

    let type: any ActorMessage.Type
    let name: String
    let nameBytes: [UInt8]
    /// The type of the reply; nil for `Void`.
    private let replyType: (any (Encodable & Sendable).Type)?

    init<Message: ActorMessage>(_: Message.Type) {
        (type, name, nameBytes) = (Message.self, Message.name, Array(Message.name.utf8))
        replyType = Message.Reply.self as? any (Encodable & Sendable).Type
    }

    func erase(_ reply: some Sendable) -> Reply {
        func erase<Same: Encodable & Sendable>(as _: Same.Type) -> Reply { .value(exactCast(reply, as: Same.self)) }
        guard let replyType else { return .nothing }
        return erase(as: replyType)
    }
}

extension ActorHandler.Reply {
    func encode(into bytes: inout [UInt8]) {
        switch self {
        case .nothing: break
        case .value(let value): CodedValue.output(value, into: &bytes)
        case .unread(let own): bytes += own
        }
    }

    func read<Value>() throws -> Value {
        func read<Own: Encodable>(_ own: Own) throws -> Value {
            Own.self == Value.self ? exactCast(own) : try recoded()
        }
        func recoded() throws -> Value {
            var bytes: [UInt8] = []
            encode(into: &bytes)
            return try decodedOutput(from: bytes[...])
        }
        switch self {
        case .nothing: return try recoded()
        case .value(let own): return try read(own)
        case .unread(let bytes): return try decodedOutput(from: bytes)
        }
    }
}
