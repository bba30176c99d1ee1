public import Raft

/// The code for one type of message. It is inlinable, so the compiler specializes it in the module that declares the message.
///
/// A program compiles it once for each type of message, so it holds only the steps that need that type. As with
/// `MachineHooks`, a program cannot create this value.
///
/// The code returns the reply as a value, and the session encodes it: a reply without a session needs no bytes on a
/// follower, and the form of `Data` depends on who reads it. Messages with an idempotency key and those from other
/// actors are decoded first, and then run the same code unspecialized.
///
/// With `callgrind`, applying a message without fields took 23,200 instructions with a generic function for each layer,
/// 9,000 with one generic loop, and 7,400 with a closure for each type of message. Two fields add about 6,000 to the
/// last two, because of `Codable`. A successor of `Codable` that the compiler can specialize would change this choice.
@_documentation(visibility: internal)
public struct MessageHooks: Sendable {
    @usableFromInline let type: any ActorMessage.Type

    /// Decodes a message, applies it to its actor in the table, and returns the reply.
    @usableFromInline let apply:
        @Sendable (ArraySlice<UInt8>, inout CommandCursor, ActorHandler, inout ActorTable, inout ActorInvocation)
            throws -> ActorHandler.Reply

    @inlinable
    init<Message: ActorMessage>(_: Message.Type) {
        type = Message.self
        apply = { bytes, cursor, handler, table, invocation in
            let message = try MessageHooks.decode(Message.self, from: bytes)
            cursor.noteDecoded()
            return try table.apply(message, by: handler, during: &invocation)
        }
    }

    @usableFromInline
    static func decode<Message: Decodable>(_ type: Message.Type, from bytes: ArraySlice<UInt8>) throws -> Message {
        try CodedValue.command(type, from: bytes)
    }
}

extension ActorTable {
    @inlinable
    mutating func apply<Message: ActorMessage>(
        _ message: Message, by handler: ActorHandler, during invocation: inout ActorInvocation
    ) throws -> ActorHandler.Reply {
        try changeState(of: Message.Target.self, during: &invocation) { state, invocation in
            invocation.withContext(for: Message.Target.self) { handler.erase(message.apply(to: &state, in: &$0)) }
        }
    }
}
