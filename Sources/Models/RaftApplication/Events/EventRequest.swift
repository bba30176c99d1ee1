internal import Raft

/// A reader's request for its next page of events.
package struct EventRequest: Sendable {
    /// Whether the reader may see an event.
    package typealias Filter = @Sendable (any Sendable) -> Bool

    /// The name of the query as which a client sends it. No type has this name.
    package static let queryName = "(events)"

    /// Nil asks only for the position after the latest event.
    package var position: EventPosition?
    /// Nil shows all events.
    package var filter: Filter?
    /// Whether it waits for an event. At the timeout, the page is empty.
    package var waits: Bool
    /// Whether the node must first prove that it is up to date. A reader asks for that after an empty page, so that it leaves a
    /// node that is cut off.
    package var isLinearizable: Bool
    /// Whether it outlasts a time without a leader, in place of failing.
    package var waitsForLeader = false
    package var timeout: Duration?

    package init(
        after position: EventPosition?, filter: Filter? = nil, waits: Bool, isLinearizable: Bool, timeout: Duration?
    ) {
        self.position = position
        self.filter = filter
        self.waits = waits
        self.isLinearizable = isLinearizable
        self.timeout = timeout
    }
}
