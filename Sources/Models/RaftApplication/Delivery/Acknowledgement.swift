internal import Raft

/// How far a receiver has come on a route. It is the answer to a batch, and covers all messages through ``last``.
struct Acknowledgement: Hashable, Sendable {
    /// See ``Outbox/Progress/origin``.
    var origin: UInt64 = 0
    var last = MessagePosition()
    /// Rises when a message is passed over. The messages behind it in the log may trap as well, so they are ignored. They come
    /// again in the next round, and the leader refuses those that are held.
    var round: UInt32 = 0

    /// More entries than a deposed leader can be behind, and far fewer than a recovery skips.
    static let generationDistance: UInt64 = 1 << 30

    /// Whether it is about another generation of the sender, so that its position says nothing about this one's messages.
    ///
    /// That is a group which was created again, or recovered a second time from an older replica. It is also the
    /// successor, if the sender is a remnant of a recovered group.
    ///
    /// - Parameter index: one that the sender has reached.
    func isOfAnotherGeneration(than origin: UInt64, at index: LogIndex) -> Bool {
        guard self.origin == origin else { return self.origin != 0 }
        return last.entry.index > index && last.entry.index.rawValue - index.rawValue > Self.generationDistance
    }
}
