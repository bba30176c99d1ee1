public import Raft

/// A change to a ``ReplicatedActor``, with its parameters as properties. Implement one of the two forms of `apply`.
///
/// `apply` runs on every replica and in every replay, so it must be deterministic. It cannot throw, because that would leave
/// half a change: make a refusal one case of the reply, and see ``ActorContext/refuse()``.
///
/// A trap in `allows` or in the coding of a call, including its JSON, counts as a trap in that call. For the decoder of
/// a message between actors, and for `ActorReply.init`, the quarantine counts values instead of actors.
public protocol ActorMessage<Target>: Codable, Sendable, CommandForms, ActorCallForms {
    /// The actor that takes it.
    associatedtype Target: ReplicatedActor = PlainTarget
    /// Inferred: `Target` for an `apply` without a context, else `Never`. It keeps a message with neither form from compiling.
    associatedtype PlainTarget = Never
    /// What the sender gets: a `Codable` value, or nothing. Sessions store replies, so old ones must stay decodable.
    associatedtype Reply: Sendable

    /// The stored name of this message: 1 to 64 ASCII letters, digits, `-` and `_`. It must never change; the type's name may.
    static var name: String { get }

    /// Whether clients may send it, if ``ActorService/allows(_:)`` agrees; true by default. Actors and hosts always may.
    static var isOpenToClients: Bool { get }

    /// The first ``ActorService/version`` that can apply this value; 0 by default. It is refused until all replicas have that.
    ///
    /// A new message needs none on hosts, which learn what is new by comparing with the build that ran before. So a
    /// message that one build leaves out counts as new in the next.
    var requiredVersion: UInt32 { get }

    /// Changes the actor, and returns the reply.
    func apply(to actor: inout PlainTarget) -> Reply

    /// The same with the actor's id, the time, timers, effects and messages to other actors.
    func apply(to actor: inout Target, in context: inout ActorContext<Target>) -> Reply

    /// For the library. Do not implement it.
    @_documentation(visibility: internal)
    static var messageHooks: MessageHooks { get }
}

extension ActorMessage {
    public var requiredVersion: UInt32 { 0 }

    @inlinable
    @_documentation(visibility: internal)
    public static var messageHooks: MessageHooks { MessageHooks(Self.self) }
}

extension ActorMessage where PlainTarget == Never {
    /// Stands in for the form without a context, and cannot be called.
    public func apply(to actor: inout Never) -> Reply {}

    /// For unit tests: applies the message at time zero, and discards its timers, effects and messages.
    public func apply(to actor: inout Target, id: String = "") -> Reply {
        var context = ActorContext<Target>(ActorInvocation(id: id))
        return apply(to: &actor, in: &context)
    }
}

extension ActorMessage where PlainTarget == Target {
    /// Calls the form without a context.
    @inlinable
    public func apply(to actor: inout Target, in context: inout ActorContext<Target>) -> Reply { apply(to: &actor) }
}
