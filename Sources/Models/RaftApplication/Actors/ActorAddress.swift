/// Names one actor of a service.
public struct ActorAddress: Hashable, Codable, Sendable, CustomStringConvertible {
    /// Its ``ReplicatedActor/kind``.
    public let kind: String
    /// Its id.
    public let id: String

    public var description: String { "\(kind) \(id.debugDescription)" }
}
