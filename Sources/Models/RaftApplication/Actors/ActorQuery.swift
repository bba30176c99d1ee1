/// A question to a ``ReplicatedActor``, with its parameters as properties. It does not enter the log, and creates no actor.
///
/// A waiting query is asked again after each change of its own actor, and every 5 s.
public protocol ActorQuery<Target>: Codable, Sendable, ActorCallForms {
    /// The actor that answers it.
    associatedtype Target: ReplicatedActor
    /// What the caller gets.
    associatedtype Answer: Codable & Equatable & Sendable

    /// The name by which clients and hosts know it: 1 to 64 ASCII letters, digits, `-` and `_`.
    static var name: String { get }

    /// Whether clients may ask it, if ``ActorService/allows(_:)`` agrees; true by default. Hosts always may.
    static var isOpenToClients: Bool { get }

    /// Gets the initial state if the actor does not exist. The messages of the actor's group wait for it.
    ///
    /// - Throws: a refusal, whose text the caller gets.
    func answer(from actor: Target) throws -> Answer
}
