public import Raft

/// Names one effect in all its attempts, on every leader. Give it to the receiver, so that it can ignore a repetition.
///
/// A cluster never uses an id twice, not even after a restore.
public struct EffectID: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// The entry that has asked for the effect.
    public let index: LogIndex
    /// Counts the effects of that entry, from 0.
    public let number: UInt32

    /// Orders effects as they were requested.
    public static func < (a: EffectID, b: EffectID) -> Bool { (a.index, a.number) < (b.index, b.number) }

    public var description: String { "\(index).\(number)" }
}
