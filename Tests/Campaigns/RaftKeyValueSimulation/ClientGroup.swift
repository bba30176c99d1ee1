internal import Raft

/// The shared state of all clients in a run.
final class ClientGroup: @unchecked Sendable {
    // @unchecked: used only by the thread that runs the simulation's scheduler.
    /// Whether the clients should make no more calls.
    var isResting = false
    var acknowledgedCount = 0
    var readCount = 0
    var unknownCount = 0
    /// The last leases that were granted.
    private var leases: [UInt64] = []

    func granted(_ lease: UInt64) {
        leases.append(lease)
        if leases.count > 4 { leases.removeFirst() }
    }

    /// The watching clients, by their number.
    var watching: [Int: Watching] = [:]

    /// The state of a watching client.
    struct Watching {
        /// Since when the client has handled all events and waits for more. Nil while it handles one.
        var waitsSince: Int64?
        /// Whether the current watch has received a change.
        var hasTold = false
        /// The node that served the watch last.
        var node: NodeID?
    }

    func someLease(_ drawn: UInt64) -> UInt64? {
        leases.isEmpty ? nil : leases[Int(drawn % UInt64(leases.count))]
    }
}
