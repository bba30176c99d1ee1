/// What the modules of this package tell a node about the place where it runs. No program sets any of it.
package struct NodeEnvironment: Sendable {
    // MARK: The process

    /// Whether this node's operator has chosen the timers.
    package internal(set) var hasOwnTiming = false
    /// Whether the transport needs addresses of the form `host:port`.
    package var needsPorts = false
    /// Whether this node reaches other members only at a ``MemberAddress/peer``.
    package var needsPeerAddresses = false
    /// Nil unless this library has opened the node's directory and listeners.
    package var location: NodeLocation?
    /// Nil unless the node is one of many groups on a host.
    package var share: HostShare?
    /// Whether that host belongs to a drill. The generation of a group does not tell.
    package var isOnHostOfDrill = false
    /// Nil unless the process reports the calls that a program makes on this node.
    package var callCounters: (writes: CallCounter, reads: CallCounter)?

    // MARK: The data directory

    /// True if ``Configuration/addresses`` holds the members' initial addresses, which may be out of date. They are tried as well,
    /// but never written into the log.
    package var addressesAreOld = false
    /// What the data directory says about the node's earlier runs.
    package var past = StateFloor.Past.withinLog
    /// Whether this incarnation follows one whose data was set aside, and asks for its place.
    package var isRejoining = false
    /// Until it has applied this entry or its whole log, this node leads only if no other member does. For a state machine
    /// that is being rebuilt.
    package var leadsAfterApplying: LogIndex = 0
    /// Nil if replays are not checked, and a stop makes no snapshot.
    package var replayCheck: ReplayCheck?
    /// Nil if the program has no ``ReleaseOutline``.
    package var shapes: ShapeCheck?
    /// Whether a ``Rehearsal`` replays entries that a snapshot covers. A developer changes all members at once, and often.
    package var rehearsesRecentEntries = true
    /// Whether this is the replay for a recovery. The new generation seals anew.
    var isRecovery = false
    /// Whether an operator has chosen the state of a recovery, whatever the seals say.
    var ignoresSeals = false
    /// Where the node notes the command that it is applying.
    package var applyMarks: ApplyMarks?
    /// Nil if nothing notices traps.
    package var traps: TrapLedger?
    /// What RaftProcess needs to save a backup of this node.
    package var backupParts: (any Sendable)?

    // MARK: The state machine

    /// Whether this node is a witness. Follows from its state machine, ``WitnessMachine``.
    package var isWitness = false
    /// Whether it holds an application or actors.
    package var isApplication = false
    /// Whether only a majority decides between different states, and nothing is sealed. The key-value server is deterministic, so
    /// a difference there is faulty memory, perhaps the leader's.
    package var trustsMajority = false
    /// Whether ``CommitWaiters`` hears of everyone who waits for an entry. That is not so for a program's own state machine,
    /// which may act on each command that it applies.
    package var knowsAllWaiters = false
    /// What every member supports, so that a leader establishes it without asking. The key-value server adds the version of
    /// its commands. A simulation lowers it to play 0.8.0, whose clusters can run below it.
    package var lowestVersions = SupportedVersions()
    /// Set by the node if its state machine applies the members.
    var appliedMembers: AppliedMembers?
    /// The `MessageReaders` of a process with actors. Members may differ in them, so no entry may depend on them.
    package var messageReaders: (any AnyObject & Sendable)?
    /// Nil on the key-value server, which needs no time.
    package var clocks: ClockExchange?
    /// Set for applications.
    package var seeder: (any CommandSeeder)?
    /// A ``ForwardCheck`` for the commands of the node's state machine.
    package var forwardCheck: (any AnyObject & Sendable)?
    /// The budget at the start. With one, a snapshot that finds no room to be restored is tried again.
    package var stateBudget: StateBudget?
    /// Whether an encoded command only removes data, so that it is accepted on a full disk.
    package var freesSpace: (@Sendable (ArraySlice<UInt8>) -> Bool)?
    /// Whether ``freesSpace`` may accept an encoded command at another time.
    package var mayFreeSpace: (@Sendable (ArraySlice<UInt8>) -> Bool)?

    // MARK: Simulations

    /// The newest cluster version that this node reads and writes. A simulation lowers it to play the last release.
    package var supportedVersion = ClusterVersion.newest
    /// Draws the secrets of an application. The node's seed will not do: clients see numbers that reveal it.
    package var secretNumber: @Sendable () -> UInt64 = { .random(in: .min ... .max) }
    /// Tests of single steps turn ``LinkWatch`` off.
    var watchesLinks = true
    /// Hooks for simulations. Nil in production.
    package var hooks: (any SimulationHooks)?
    /// Nil in production.
    package var applyObserver: (any ApplyObserver)?

    /// For a node that a program assembles without a ``NodeEngine``. A simulation must not read the system's clock.
    mutating func useSystemClockForKeys() {
        guard clocks == nil, hooks == nil, !trustsMajority else { return }
        clocks = ClockExchange { WallClock.nanoseconds }
    }
}
