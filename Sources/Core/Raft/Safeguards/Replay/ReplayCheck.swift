/// The state that a node had after an entry.
package struct ReplayMark: Equatable, Sendable {
    package var entry: LogID
    /// The ``Configuration/applicationVersion`` of the program.
    package var version: UInt32
    /// Tells programs of one version apart. Empty if it is not known.
    package var build: String
    package var state: StateFingerprint
    /// The program has applied all entries after this one itself. Earlier ones may have been applied by a build that treats them
    /// differently, or on another member.
    package var origin: LogIndex?

    package init(entry: LogID, version: UInt32, build: String = "", state: StateFingerprint) {
        self.build = build
        self.entry = entry
        self.version = version
        self.state = state
    }
}

/// What a node with a state in memory needs to notice that its log leads to another state than in its last run.
package final class ReplayCheck: Sendable {
    /// Limits for the snapshot at a clean stop.
    static let maximumValueCount = 1_000_000
    static let maximumSnapshotBytes: UInt64 = 16 << 20
    static let maximumStopDelay = Duration.seconds(2)

    struct State {
        /// The last entry after which a mark was due.
        var marked: LogID?
        /// Whether the state was then small enough for a snapshot at a clean stop.
        var isSmall = false
        var isStopping = false
        /// See ``ReplayMark/origin``.
        var origin: LogIndex?
        var compared: LogID?
    }

    let earlier: ReplayMark?
    let build: String
    let fingerprint: @Sendable (any StateMachine) -> StateFingerprint
    let save: @Sendable (ReplayMark) -> Void
    let state = Locked(State())
    private let program = Locked<ProgramStamp?>(nil)

    /// - Parameter save: called on the state machine's loop, so it must not block.
    package init(
        earlier: ReplayMark?, build: String = "",
        fingerprint: @escaping @Sendable (any StateMachine) -> StateFingerprint,
        save: @escaping @Sendable (ReplayMark) -> Void
    ) {
        self.earlier = earlier
        self.build = build
        self.fingerprint = fingerprint
        self.save = save
    }

    /// Whether this build has made the earlier mark.
    func isOfSameProgram(version: UInt32) -> Bool {
        !build.isEmpty && earlier?.build == build && earlier?.version == version
    }

    /// Whether the snapshot of a clean stop was requested.
    var isStopping: Bool { state.withLock { $0.isStopping } }

    /// Nil if the build is not known, and in a trial without a node.
    var stamp: ProgramStamp? { program.withLock { $0 } }

    func noteProgram(_ machine: Any.Type, version: UInt32) {
        guard !build.isEmpty else { return }
        program.withLock { $0 = ProgramStamp(build: build, version: version, machine: machine) }
    }

    /// The entry after which the start has compared the states; nil if it could not.
    package var compared: LogID? { state.withLock { $0.compared } }
}
