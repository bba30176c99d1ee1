internal import Raft

/// The way from one group of actors to another, or to itself. Its messages are applied in order.
struct MessageRoute: Hashable, Comparable, Sendable {
    let source, destination: UInt8

    var reversed: MessageRoute { MessageRoute(source: destination, destination: source) }
    var withinSource: MessageRoute { MessageRoute(source: source, destination: source) }

    static func < (a: MessageRoute, b: MessageRoute) -> Bool { (a.source, a.destination) < (b.source, b.destination) }
}

/// The place of a message on its route.
///
/// A recovery sets a group's counters back, but makes its indexes jump ahead. So the index comes first in the order. The
/// term tells a message from one of an uncommitted entry with the same index, which a recovery may keep.
struct MessagePosition: Hashable, Comparable, Sendable {
    /// The entry that has sent it.
    var entry = LogID.zero
    /// Counts the messages of the route, from 1.
    var number: UInt64 = 0

    static func < (a: MessagePosition, b: MessagePosition) -> Bool {
        (a.entry.index, a.number, a.entry.term) < (b.entry.index, b.number, b.entry.term)
    }
}
