package import RaftCampaigns

/// Simulated clusters that serve keys, transactions, watches and leases.
///
/// They use the production state machine on real files, the production service above it, and production clients, on the
/// simulated network, disks and clocks. In addition to the invariants of every cluster, I26 to I30, L11 and L12 of the
/// docs/internals/invariants.md are checked.
package enum KeyValueSimulation {
    /// Creates a run from its seed.
    ///
    /// - Parameters:
    ///   - nodeCount: 1 to 7. If nil, it is drawn from the seed.
    ///   - profile: The settings of the run. If nil, they are drawn from the seed.
    ///   - faults: The faults to repeat. If nil, faults are drawn from the seed.
    ///   - onLine: Receives a line with a time stamp for each notable event.
    /// - Throws: If no directory can be created for the state machines.
    package static func make(
        seed: UInt64, nodeCount: Int? = nil, profile: SimulationProfile? = nil, faults: [TimedFault]? = nil,
        onLine: (@Sendable (String) -> Void)? = nil
    ) throws -> Simulation {
        try make(seed: seed, nodeCount: nodeCount, profile: profile, faults: faults, onLine: onLine).simulation
    }

    /// Like the other `make`, but also returns the counters of the run.
    ///
    /// - Parameter lie: A wrong behaviour to simulate, to test that it is detected.
    package static func make(
        seed: UInt64, nodeCount: Int? = nil, profile: SimulationProfile? = nil, faults: [TimedFault]? = nil,
        lie: Lie? = nil, onLine: (@Sendable (String) -> Void)? = nil
    ) throws -> (simulation: Simulation, tally: KeyValueTally) {
        let tally = KeyValueTally()
        let guest = KeyValueGuest(tally: tally, lie: lie)
        let simulation = try Simulation(
            seed: seed, nodeCount: nodeCount, name: .keyvalue, profile: profile, faults: faults, guest: guest,
            onLine: onLine)
        return (simulation, tally)
    }
}

/// Counts how often a run has reached the situations that it should test.
package final class KeyValueTally: @unchecked Sendable {
    // @unchecked: used only by the thread that runs the simulation's scheduler.
    package enum Event: String, CaseIterable, Sendable {
        case transactionSucceeded, transactionElse, transactionRefused
        case leaseGranted, leaseKept, leaseExpired, leaseRevoked, leaseGoneWhenKept, leaseKeptOverLeaderChange,
            leaseEndedInLaterTerm, keysWentWithLease
        case watchBegan, watchFromPast, watchCompacted, watchEndedAsSlow, watchResumedElsewhere, streamOpened, change,
            changeWithPrevious
        case historyCompacted
        case stateKept, stateRebuilt, stateReplaced, witnessRestored
        case connectionBroken, writesBatched, writeRepeatedInSession
        case getLinearizable, getByLease, getLocal, getAtLeast, readOfRange, transactionOfReads, leasesListed,
            readOfPast, pastCompacted
        case swapDone, swapFailed, rangeDeleted, putWithPrevious, revokeAnswered
        case traceForwarded, traceReplicated, traceCommitted, traceApplied
    }
    private var counts: [Event: Int] = [:]

    func met(_ event: Event) { counts[event, default: 0] += 1 }

    package func count(_ event: Event) -> Int { counts[event] ?? 0 }
    /// One line with all counters.
    package var line: String {
        Event.allCases.map { "\($0.rawValue) \(count($0))" }.joined(separator: ", ")
    }
}

/// A wrong behaviour that is simulated to test that it is detected.
package enum Lie: String, CaseIterable, Sendable {
    /// A watch that begins after a position misses the first change.
    case skipsFirstChange
    /// A message of a watch is lost, but the stream continues.
    case losesMessage
    /// Two messages of a watch arrive in the wrong order.
    case swapsMessages
    /// After a few messages, a watch receives nothing more, but its stream stays open.
    case silencesWatch
    /// A watch for new changes receives nothing at all, but its stream stays open.
    case neverBeginsWatch
    /// A watch receives changes, but no progress messages.
    case losesProgress
    /// A node does not receive a client's progress reports, and considers the watch too slow.
    case losesReports
    /// A watch that needs compacted history receives the remaining changes instead of an error.
    case servesCompacted
    /// A failed keep-alive is reported as successful.
    case keepsLeasesByItself
    /// Nodes measure leases with clocks that run at one and a half times the speed.
    case hastensLeases
    /// Nodes measure leases without allowing for fast clocks.
    case ignoresDrift
    /// Nodes measure leases with clocks that stand still.
    case stopsLeases
    /// A read returns the result of the previous one.
    case readsOldAnswer
    /// A successful write is reported as refused by a node that is not the leader.
    case deniesWrites
    /// The reference store treats "less" as "less or equal".
    case comparesWrongly
    /// The reference store keeps keys when their lease ends.
    case keepsKeysOfLeases
    /// The reference store still counts keys for a lease after they were written again without it.
    case keepsLeftKeys
}
