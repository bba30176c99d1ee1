/// A requested change of the standbys.
package enum StandbyRequest: Hashable, Sendable {
    case mark(NodeID, Bool)
    case delay(Duration)
    case pause(Bool)
}
