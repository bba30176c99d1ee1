internal import Raft

/// What is known about one type of message, found once so that no message needs a cast or a search for a conformance.
@usableFromInline
final class ActorHandler: Sendable {
    /// A reply without its type.
    @usableFromInline
    enum Reply: Sendable {
        case nothing
        case value(any Encodable & Sendable)
        /// From another node or from a session. Only the sender knows the type.
        case unread(ArraySlice<UInt8>)
    }

    let type: any ActorMessage.Type
    let name: String
    let nameBytes: [UInt8]
    let hooks: MessageHooks
    /// The type of the reply; nil for `Void`.
    private let replyType: (any (Codable & Sendable).Type)?

    init<Message: ActorMessage>(_: Message.Type) {
        type = Message.self
        name = Message.name
        nameBytes = Array(Message.name.utf8)
        // A subclass may inherit the hooks of its superclass, which would decode that.
        let declared = Message.messageHooks
        hooks = declared.type == Message.self ? declared : MessageHooks(Message.self)
        replyType = Message.Reply.self as? any (Codable & Sendable).Type
    }

    @usableFromInline
    func erase(_ reply: some Sendable) -> Reply {
        func erase<Same: Encodable & Sendable>(as _: Same.Type) -> Reply { .value(exactCast(reply, as: Same.self)) }
        guard let replyType else { return .nothing }
        return erase(as: replyType)
    }

    /// Reads the reply to this type of message.
    func reply<Value>(in bytes: ArraySlice<UInt8>) throws -> Value {
        func read(_ type: (some Decodable).Type) throws -> Value { exactCast(try CodedValue.output(type, from: bytes)) }
        guard let replyType, replyType == Value.self else { return try decodedOutput(from: bytes) }
        return try read(replyType)
    }
}

extension ActorHandler.Reply {
    /// Twice this byte begins a refusal, and neither CBOR nor an error's text.
    private static var refusalMark: UInt8 { 0xFF }

    init(refusing reason: String) { self = .unread(([Self.refusalMark, Self.refusalMark] + reason.utf8)[...]) }

    /// Why the message with this reply was not applied; nil if it was.
    static func refusal(in bytes: ArraySlice<UInt8>) -> String? {
        guard bytes.first == refusalMark, bytes.dropFirst().first == refusalMark else { return nil }
        return String(decoding: bytes.dropFirst(2), as: UTF8.self)
    }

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

/// Reads a reply that is `Void` or `Codable`. `Void` is read from any bytes, so a later release may return a value.
func decodedOutput<Value>(from bytes: ArraySlice<UInt8>) throws -> Value {
    if Value.self == Void.self { return exactCast(()) }
    guard let type = Value.self as? any Decodable.Type else {
        throw RaftError(.corrupt, "an output of type \(Value.self) cannot be read; make it Codable")
    }
    func read(_ type: (some Decodable).Type) throws -> Value { exactCast(try CodedValue.output(type, from: bytes)) }
    return try read(type)
}
