public import Raft

/// One try to do an effect.
public struct EffectAttempt: Hashable, Sendable {
    /// Counts this leader's attempts of the effect, from 1. The next leader begins at 1 again, so even a first attempt may
    /// be a repetition.
    public let number: Int
    /// The term of the leader.
    public let term: Term
    var queue = ""
    /// The span of the entry that has requested the effect, if that is traced.
    var cause: TraceContext?
}
