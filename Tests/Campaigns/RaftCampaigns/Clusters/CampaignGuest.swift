package import Raft

/// Another state machine for the nodes of a ``Simulation``, with its own clients and checks.
package protocol CampaignGuest: SimulationGuest {
    /// Called once, before the run starts.
    func enter(_ world: SimulationWorld) throws

    /// Starts the clients.
    func begin()
    /// Stops the clients from making further calls.
    func rest()
    /// Starts the audit: clients make `writes` writes and read everything, through these nodes. There are no more
    /// faults (L2, L3).
    func beginAudit(writes: Int, through nodes: [NodeID])
    var auditIsDone: Bool { get }
    /// Returns what is still missing on these nodes after all faults and writes have ended, or nil if everything is
    /// complete.
    ///
    /// Called repeatedly for some time, until it returns nil. After that, the returned violation ends the run.
    func remaining(on nodes: [NodeID]) -> Violation?
    /// Checks all results that the clients have received.
    ///
    /// - Parameter isCutShort: Whether the run ends in the middle of its faults.
    func judge(isCutShort: Bool)

    /// The numbers of acknowledged writes, of successful reads, and of calls with an unknown result.
    var counts: (acknowledged: Int, reads: Int, unknown: Int) { get }
}
