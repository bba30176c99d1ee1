public import Raft

/// Names one effect in all its attempts, on every leader. Give it to the receiver, so that it can ignore a repetition.
///
/// A cluster never uses an id twice, not even after a restore.
public struct EffectID: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// The entry that has asked for the effect.
    public let index: LogIndex
    /// Counts the effects of that entry, from 0. For the timers of actors, each actor begins at a number of its own.
    public let number: UInt32

    /// Orders effects as they were requested, except among those of one call to an actor.
    public static func < (a: EffectID, b: EffectID) -> Bool { (a.index, a.number) < (b.index, b.number) }

    public var description: String { "\(index).\(number)" }
}

extension EffectID: Codable {
    private enum CodingKeys: CodingKey { case index, number }

    /// Reads the two numbers `index` and `number`.
    public init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        index = LogIndex(try container.decode(UInt64.self, forKey: .index))
        number = try container.decode(UInt32.self, forKey: .number)
    }

    /// Writes the two numbers `index` and `number`.
    public func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: CodingKeys.self)
        try container.encode(index.rawValue, forKey: .index)
        try container.encode(number, forKey: .number)
    }
}
