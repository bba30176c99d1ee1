internal import Logging
package import Raft
internal import RaftStorage

/// A node of a simulated cluster: its disk, and the process that currently runs on it, if any.
package final class SimulatedNode: @unchecked Sendable {
    // @unchecked: used only by the thread that runs the scheduler.
    package let id: NodeID
    let scheduler: Scheduler
    private let network: SimulatedNetwork
    package private(set) var checker: SafetyChecker
    package var settings: Configuration
    /// The initial members, or nil for a node that joins.
    package var members: ClusterConfiguration?
    /// The data directory.
    package private(set) var path = "/data"
    package let segmentBytes: Int
    /// The time of a disk write without faults, in nanoseconds.
    private let usualLatency: ClosedRange<Int64>
    package private(set) var diskLatency: ClosedRange<Int64>
    private var applyLatency: ClosedRange<Int64>
    private let preparesSegments: Bool
    private let seed: UInt64
    private let log: @Sendable (String) -> Void
    let clock: NodeClock
    package let fileSystem = SimulatedFileSystem()

    package private(set) var lifetime: ProcessLifetime?
    private var store: ObservedLogStore?
    private(set) var snapshots: ObservedSnapshotStore?
    package let makesSnapshots: Bool
    private var directory: DataDirectory?
    private(set) var peers: (any PeerMemory)?
    private(set) var isRecovered = false
    /// The node for whose generation this one has stopped.
    package private(set) var successor: NodeID?
    package private(set) var disk: SimulatedLoop?
    /// All loops of the current process. The first one is the node's own.
    package private(set) var loops: [SimulatedLoop] = []
    package private(set) var node: (any RunningNode)?
    /// The same node, if it runs the simulation's own state machine.
    package private(set) var storeNode: RaftNode<SimulatedStore>?
    /// Provides another state machine for the node, or nil.
    let guest: (any SimulationGuest)?
    /// Whether the node may stop, or fail to start, because of a fault in its disk or state machine. Reset when the
    /// process ends.
    private var isExcused = false
    /// Whether a bit of the node's files has flipped. Such a node may refuse to start permanently.
    package var isRotten = false
    package private(set) var stopReason: RaftError?
    private var machineFails = false
    /// A crash to happen during the next write, and whether the node then restarts at once.
    private var crashInWrite: (losingPower: Bool, changes: Int, restarts: Bool)?
    /// If the node is to crash before a new file name is durable, the time from then until the power fails.
    private var crashAtName: Int64?
    /// The connections to cut when this node, as a leader, begins the last step of a membership change, and whether it
    /// has begun the first step.
    private var cutAtEndOfChange: (ways: [NodePair], isJoint: Bool)?
    /// The bit to flip in the next snapshot that the node receives.
    var crashAtInstall: (perMille: Int, bit: Int)?
    /// The current configuration, and the previous one.
    private(set) var configurations = (last: LogID.zero, earlier: LogID.zero)
    /// The number of the next power failure, or nil if there is none.
    var powerFailure: UInt64?
    private var powerFailureCount: UInt64 = 0
    /// Whether all faults have been repaired. The node may notice an earlier fault only after that. It is then
    /// restarted.
    private var isHealed = false
    /// The end of the last pause, which may be in the future.
    private(set) var pausedUntil: Int64 = 0
    /// The time when the disk last got room again, or 0 if it was never full.
    package private(set) var roomSince: Int64 = 0
    private(set) var hungUntil: Int64 = 0
    private(set) var startedAt: Int64 = 0
    /// The lease of the last status: the time on the node's own clock until which it may serve reads, and the term.
    private(set) var lease: (expiry: Instant, term: Term)?
    /// Since when this node has been leader without a vote.
    private var votelessSince: Instant?
    /// The version of the last status that was checked, and whether the node was open then.
    private var statusVersion = UInt64.max
    private var isObserved = false
    /// The last entry that this incarnation has been ready to serve, in any process.
    private var shown = (incarnation: Incarnation(rawValue: 0), index: LogIndex.zero)
    /// Set if the states are compared: how the state differs from the right one. It is 0 for none, and at every start.
    package var flaw: Locked<UInt64>?
    /// Whether its program is deterministic, apart from a ``flaw``.
    package var isProgramCorrect = false

    package struct Setting {
        var configuration: Configuration
        /// The initial members, or nil for a node that joins.
        var members: ClusterConfiguration?
        var segmentBytes: Int
        var diskLatency: ClosedRange<Int64>
        var applyLatency: ClosedRange<Int64>
        var preparesSegments: Bool
        /// Whether the node makes snapshots and purges its log.
        var makesSnapshots: Bool
        var clockOffset: Int64
        var seed: UInt64
        /// Receives the node's log lines.
        var log: @Sendable (String) -> Void

        /// - Parameter applyLatency: Nil for a state machine of the usual speed.
        package init(
            configuration: Configuration, members: ClusterConfiguration?, segmentBytes: Int,
            diskLatency: ClosedRange<Int64>, applyLatency: ClosedRange<Int64>? = nil, preparesSegments: Bool,
            makesSnapshots: Bool, clockOffset: Int64, seed: UInt64, log: @escaping @Sendable (String) -> Void
        ) {
            self.configuration = configuration
            self.members = members
            self.segmentBytes = segmentBytes
            self.diskLatency = diskLatency
            self.applyLatency = applyLatency ?? 1_000...100_000
            self.preparesSegments = preparesSegments
            self.makesSnapshots = makesSnapshots
            self.clockOffset = clockOffset
            self.seed = seed
            self.log = log
        }
    }

    package init(
        _ setting: Setting, scheduler: Scheduler, network: SimulatedNetwork, checker: SafetyChecker,
        guest: (any SimulationGuest)? = nil
    ) {
        self.guest = guest
        id = setting.configuration.id
        settings = setting.configuration
        members = setting.members
        segmentBytes = setting.segmentBytes
        usualLatency = setting.diskLatency
        diskLatency = setting.diskLatency
        applyLatency = setting.applyLatency
        preparesSegments = setting.preparesSegments
        makesSnapshots = setting.makesSnapshots
        seed = setting.seed
        log = setting.log
        clock = NodeClock(scheduler: scheduler, offset: setting.clockOffset)
        self.scheduler = scheduler
        self.network = network
        self.checker = checker
    }

    package var isUp: Bool { node != nil }
    var isPaused: Bool { lifetime?.isPaused ?? false }
    /// Whether its disk is busy, or has data waiting for room.
    package var isWriting: Bool { disk?.isBusy == true || store?.underWay.isEmpty == false }
    package var role: NodeRole { node?.withStatus(\.role) ?? .stopped }
    /// The term that the node leads; nil if it does not lead.
    package var termAsLeader: Term? { node?.withStatus { $0.role == .leader ? $0.currentTerm : nil } ?? nil }

    /// Returns random numbers that depend only on the node and the time. Removing one fault from a run must not change
    /// the random numbers of the others.
    package func randomness(_ purpose: UInt64) -> RandomSource {
        RandomSource(seed: seed ^ UInt64(bitPattern: scheduler.nanoseconds) &* 0x9E37_79B9_7F4A_7C15 ^ purpose)
    }

    package func start() {
        guard node == nil else {
            crashInWrite?.restarts = true
            return
        }
        let lifetime = ProcessLifetime(node: id)
        startedAt = scheduler.nanoseconds
        isExcused = fileSystem.isLimited
        var random = randomness(1)
        do {
            let directory = try DataDirectory.open(
                path, cluster: settings.cluster, node: id, mode: .create, fileSystem: fileSystem, using: &random)
            func loop(_ latency: ClosedRange<Int64>) -> SimulatedLoop {
                SimulatedLoop(
                    scheduler: scheduler, lifetime: lifetime, clock: clock, latency: latency, seed: random.next())
            }
            let disk = loop(diskLatency)
            let segments = try SegmentedLog(
                directory: directory, segmentBytes: segmentBytes,
                preparation: preparesSegments ? loop(100_000...5_000_000) : nil)
            let store = ObservedLogStore(
                segments, node: id, checker: checker, fileSystem: fileSystem, path: "\(path)/log")
            let snapshots = ObservedSnapshotStore(SnapshotDirectory(directory: directory), node: id, checker: checker)
            var others = randomness(3)
            let builds = SimulatedLoop(
                scheduler: scheduler, lifetime: lifetime, clock: clock, latency: diskLatency, seed: others.next())
            let all = [loop(1_000...20_000), disk, loop(applyLatency), loop(10_000...1_000_000), builds]
            let loops = NodeLoops(loop: all[0], disk: disk, apply: all[2], reads: all[3], builds: builds)
            let peers = try directory.peers()
            var configuration = settings
            let secrets = Locked(RandomSource(seed: others.next()))
            configuration.environment.secretNumber = { secrets.withLock { $0.next() } }
            let parts = NodeParts(
                configuration: configuration, store: store, transport: network.transport(for: lifetime), loops: loops,
                members: members, snapshots: makesSnapshots ? snapshots : nil, peers: peers,
                seed: random.next(), logger: Logger(label: "simulation") { [log, id] _ in SimulatedLog(node: id, log) },
                lifetime: lifetime, willApply: { [self] in try failMachineIfAsked() })
            let node = try makeNode(parts)
            storeNode = node as? RaftNode<SimulatedStore>
            self.lifetime = lifetime
            self.store = store
            self.snapshots = snapshots
            self.disk = disk
            self.loops = all
            self.directory = directory
            self.peers = peers
            self.node = node
            statusVersion = .max
            isObserved = false
            stopReason = nil
            votelessSince = nil
            pausedUntil = 0
            storeNode?.stopsForSuccessor { [unowned self] successor in
                (isExcused, isHealed, self.successor) = (true, false, successor)
                return RaftError(.wrongDirectory, "node \(successor) has superseded this generation")
            }
            node.start { [self] (result: Result<Void, RaftError>) in
                guard lifetime.isAlive else { return }
                switch result {
                case .success: if isRotten { self.checker.reached(.rotSurvived) }
                case .failure(let error): failedToStart(error)
                }
            }
        } catch {
            failedToStart(error)
        }
    }

    /// I21: a node can always start from its disk, whatever a crash did to it. Only damage is a reason to refuse.
    private func failedToStart(_ error: any Error) {
        // The crash will be handled by the next `observe()`.
        if crashAtName != nil, fileSystem.hasStopped { return }
        if isRotten {
            checker.reached(.rotRefused)
        } else if !isExcused {
            checker.fail("I21", "node \(id) did not start: \(error)")
        }
        stopReason = error as? RaftError
        endLifetime()
        fileSystem.killProcess()
    }

    // MARK: Faults

    /// Ends the node's process at once.
    ///
    /// With `losingPower`, the disk loses any part of what was not synced. With `afterChanges`, the next waiting disk
    /// write is started first, and is interrupted after this many changes to files. If no write is waiting, the process
    /// ends during the next one.
    package func crash(losingPower: Bool, afterChanges changes: Int? = nil) {
        guard lifetime != nil, let disk, let store else { return }
        if let changes, !disk.isBusy, !loops.dropFirst(3).contains(where: \.isBusy) {
            crashInWrite = (losingPower, changes, false)
            return
        }
        if let changes, disk.isBusy {
            store.isFailing = true
            fileSystem.stop(afterChanges: changes)
            disk.runNext()
        } else if let changes, let running = loops.dropFirst(3).first(where: \.isBusy) {
            // The writing or removal of a snapshot can also be interrupted at any point.
            snapshots?.isFailing = true
            fileSystem.stop(afterChanges: changes)
            running.runNext()
        }
        for operation in store.underWay {
            if case .hardState = operation {
                checker.reached(.crashDuringVote)
            } else {
                checker.reached(.crashDuringAppend)
            }
        }
        if losingPower, fileSystem.hasPendingNames { checker.reached(.crashDuringNameChange) }
        checker.crashed(id, during: store.underWay)
        endLifetime(losingPower ? .machineLost : .killed)
        if losingPower {
            var random = randomness(2)
            fileSystem.crash(using: &random)
        } else {
            fileSystem.killProcess()
        }
        isExcused = false
    }

    /// Ends the process when it has created or renamed `count` files, and restarts it. Then the power fails.
    func crash(atName count: Int, powerAfter nanoseconds: Int64) {
        guard isUp else { return }
        crashAtName = nanoseconds
        fileSystem.stop(atName: count)
    }

    func cut(atEndOfChange ways: [NodePair]) { if isUp { cutAtEndOfChange = (ways, false) } }

    private func cutIfChangeEnds(_ status: NodeStatus) {
        guard let awaited = cutAtEndOfChange, status.role == .leader, let configuration = status.configuration else {
            return
        }
        if configuration.isJoint {
            cutAtEndOfChange?.isJoint = true
        } else if awaited.isJoint {
            cutAtEndOfChange = nil
            network.setCut(Set(awaited.ways))
        }
    }

    private func endAtName(_ nanoseconds: Int64) {
        crash(losingPower: false)
        start()
        powerFailureCount += 1
        let number = powerFailureCount
        powerFailure = number
        scheduler.schedule(after: nanoseconds) { [self] in
            guard powerFailure == number else { return }
            powerFailure = nil
            crash(losingPower: true)
            start()
        }
    }

    private func endLifetime(_ end: SimulatedNetwork.End = .stopped) {
        lifetime?.isAlive = false
        if let lifetime { network.remove(lifetime, end) }
        node?.abandon()
        node = nil
        storeNode = nil
        store = nil
        snapshots = nil
        disk = nil
        for loop in loops { loop.end() }
        loops = []
        machineFails = false
        crashInWrite = nil
        crashAtName = nil
        crashAtInstall = nil
        cutAtEndOfChange = nil
        directory = nil
        lifetime = nil
        lease = nil
        guest?.ended(id, losingPower: end == .machineLost)
    }

    /// The time on the node's own clock.
    var now: Instant { .nanoseconds(clock.nanoseconds) }

    /// Releases everything at the end of the run.
    func end() {
        endLifetime()
        fileSystem.erase()
    }

    func pause(nanoseconds: Int64) {
        guard let lifetime, !lifetime.isPaused else { return }
        pausedUntil = scheduler.nanoseconds + nanoseconds
        scheduler.pause(lifetime, nanoseconds: nanoseconds)
    }

    package func slowDisk(_ latency: ClosedRange<Int64>) {
        diskLatency = latency
        disk?.latency = latency
    }

    /// Deletes the node's disk and restarts it as if it were new.
    package func loseDisk() {
        crash(losingPower: false)
        fileSystem.loseEverything()
        guest?.lostDisk(of: id)
        isRotten = true
        checker.lostDisk(id)
        start()
    }

    func loseGuestState() { guest?.lostDisk(of: id) }

    /// Recovers a new cluster from this node's disk alone (``RecoveryPlan``). The node must be down. It restarts as a
    /// new incarnation, with the checker of the new cluster.
    ///
    /// - Parameters:
    ///   - others: Other nodes whose data is available.
    ///   - running: The nodes that answer when they are asked.
    package func recover(
        comparing others: [SimulatedNode] = [], asking running: [SimulatedNode] = [], acceptsLoss: Bool = false,
        supersedes: Bool = false,
        by checker: (RecoveryPlan) throws -> SafetyChecker
    ) throws {
        var random = randomness(4)
        let copies = try others.map { try copyData(of: $0) }
        // The gap is small, because the checker has a record for every index.
        let recovery = try OfflineRecovery(
            data: path, comparing: copies, gap: 10_000, acceptsLoss: acceptsLoss,
            succession: supersedes ? Succession(supersedesSource: true) : nil, fileSystem: fileSystem, using: &random)
        defer { recovery.close() }
        try recovery.plan.check(against: running.compactMap(\.reportForRecovery))
        let next = try checker(recovery.plan)
        try recovery.apply(into: path + "-recovered", settings: settings) {
            SimulatedStore(onApply: { next.tookOver($0, at: $1, state: $2) }, onRestore: { _, _, _ in })
        }
        path += "-recovered"
        isRecovered = true
        members = nil
        self.checker = next
    }

    private var reportForRecovery: OldMember? {
        storeNode?.reportForRecovery ?? (node as? RaftNode<WitnessMachine>)?.reportForRecovery
    }

    /// Assigns a node that has belonged to no cluster to the cluster of this checker.
    package func joins(_ checker: SafetyChecker) { self.checker = checker }

    func failMachine() {
        guard isUp else { return }
        isExcused = true
        isHealed = false
        machineFails = true
    }

    private func failMachineIfAsked() throws {
        guard machineFails else { return }
        machineFails = false
        checker.reached(.machineFailed)
        throw RaftError(.stateMachine, "a fault makes the simulated state machine fail")
    }

    package func hangDisk(nanoseconds: Int64) {
        hungUntil = scheduler.nanoseconds + nanoseconds
        disk?.hang(nanoseconds: nanoseconds)
    }

    package func failNext(_ operation: SimulatedFileSystem.Operation) {
        guard isUp else { return }
        isExcused = true
        isHealed = false
        fileSystem.failNext(operation, at: "\(path)/")
        checker.reached(operation == .write ? .writeFailed : .syncFailed)
    }

    package func fillDisk(leaving bytes: Int) {
        isExcused = true
        isHealed = false
        checker.reached(.diskFull)
        fileSystem.limitCapacity(fileSystem.byteCount + bytes)
    }

    package func freeDisk() {
        if fileSystem.isLimited { roomSince = scheduler.nanoseconds }
        fileSystem.limitCapacity(nil)
    }

    /// Ends all faults of the node.
    package func heal() {
        isHealed = true
        // The node may have been stopped by an event of another node, and not been observed since.
        if crashAtName != nil, fileSystem.hasStopped { crash(losingPower: false) }
        if let lifetime { scheduler.resume(lifetime) }
        slowDisk(min(usualLatency.lowerBound, 50_000)...min(usualLatency.upperBound, 500_000))
        applyLatency = min(applyLatency.lowerBound, 1_000)...min(applyLatency.upperBound, 100_000)
        if isUp { loops[2].latency = applyLatency }
        freeDisk()
        fileSystem.clearFaults()
        machineFails = false
        crashInWrite = nil
        crashAtName = nil
        crashAtInstall = nil
        cutAtEndOfChange = nil
        fileSystem.stop(atName: nil)
        powerFailure = nil
        clock.drift(partsPerMillion: 0)
    }

    // MARK: Observation

    /// Checks the node after an event.
    package func observe() {
        if let awaited = crashInWrite, disk?.isBusy == true {
            crash(losingPower: awaited.losingPower, afterChanges: awaited.changes)
            if awaited.restarts { start() }
        }
        if let nanoseconds = crashAtName, fileSystem.hasStopped { endAtName(nanoseconds) }
        if let place = crashAtInstall, snapshots?.takeReceived() == true { endBeforeInstall(place) }
        guard let node else { return }
        var version = statusVersion
        var excuse: RaftError?
        let hasLooked = node.withStatus(after: &version) { excuse = look(at: $0) }
        statusVersion = version
        if hasLooked {
            if let reason = excuse {
                stopReason = reason
                crash(losingPower: false)
                if isHealed, !isRotten { start() }
                return
            }
        } else if isObserved {
            checker.lookAgain(at: id, isWriting: isWriting, pausedUntil: pausedUntil)
        }
        // Invariant I14: A leader that loses its vote steps down within an election timeout after that change is
        // committed.
        //
        // The tolerance is for clock drift and for a late step.
        if let votelessSince, !isPaused, pausedUntil == 0,
            scheduler.now - votelessSince > timing.electionTimeout.lowerBound * 5 / 4 + timing.heartbeatInterval * 2
        {
            checker.fail("I14", "node \(id) is still leader, although it has had no vote since \(votelessSince)")
        }
    }

    /// Checks a status. Returns why the node has stopped, if a fault allows that. A node with a failed disk stops by
    /// itself and reports the reason. Any other reason violates I24.
    private func look(at status: NodeStatus) -> RaftError? {
        if status.role == .stopped, let reason = status.stopReason,
            isExcused || (isRotten && reason.code == .corrupt)
        {
            return reason
        }
        isObserved = status.incarnation.rawValue != 0
        guard isObserved else { return nil }
        if status.configurationID != configurations.last {
            configurations = (status.configurationID, configurations.last)
        }
        cutIfChangeEnds(status)
        checkJoining(status)
        checkFloor(status)
        checkOpen(status)
        lease = status.leaseExpiry.map { ($0, status.currentTerm) }
        checker.look(at: status, isWriting: isWriting, pausedUntil: pausedUntil)
        let isVoteless =
            status.role == .leader && status.commitIndex >= status.configurationID.index
            && status.configuration?.isVoter(id) == false
        votelessSince = isVoteless ? votelessSince ?? scheduler.now : nil
        return nil
    }

    /// Invariant I45: A node that accepts local reads has applied every entry that it could have shown to a client
    /// before a restart, and does not know that it was removed.
    ///
    /// Damage may cost it entries.
    private func checkFloor(_ status: NodeStatus) {
        if shown.incarnation != status.incarnation || isRotten { shown = (status.incarnation, 0) }
        guard let gate = storeNode?.gate, gate.isOpen else { return }
        if status.isRemoved { checker.fail("I45", "node \(id) serves clients, and knows that it was removed") }
        if gate.lastApplied < shown.index {
            checker.fail(
                "I45",
                "node \(id) serves the state after entry \(gate.lastApplied), and has served entry \(shown.index)")
        }
        shown.index = gate.lastApplied
    }

    /// Invariant S1: No member of a correct program is ever closed, and its writes never stop. A correct program may return the
    /// keys of a dictionary, and request effects or send messages in the order of a set.
    private func checkOpen(_ status: NodeStatus) {
        guard isProgramCorrect, flaw == nil, let gate = node?.gate else { return }
        guard let trouble = gate.isOutvoted ? gate.reason : status.writeStop else { return }
        checker.fail("S1", "node \(id) runs a correct program, but \(trouble)")
    }

    /// See ``PeerHooks/takesBack``.
    package func takesBack(_ peer: NodeID, token: UInt64) -> Bool { storeNode?.takesBack(peer, token: token) ?? false }

    // MARK: Machine

    /// Creates the node for a process that starts, with the state machine that belongs to it.
    func makeNode(_ parts: NodeParts) throws -> any RunningNode {
        if let guest { return try guest.makeNode(parts) }
        if settings.environment.isWitness { return try parts.makeNode(WitnessMachine(), parts.configuration) }
        let (checker, id) = (checker, id)
        flaw?.withLock { $0 = 0 }
        return try parts.makeNode(
            SimulatedStore(
                flaw: flaw, willApply: parts.willApply,
                onApply: { checker.applied($0, at: $1, on: id, state: $2) },
                onRestore: { checker.restored($0, after: $1, through: $2, on: id) }), parts.configuration)
    }

    // MARK: State

    /// A line about the node's state, for reports.
    package var line: String {
        guard let status = node?.status else {
            return "node \(id): down\(stopReason.map { ", because \($0)" } ?? "")\(isRotten ? ", rotten" : "")"
        }
        let peers = status.peers.map {
            " [\($0.id): match \($0.matchIndex), next \($0.nextIndex), \($0.inflightCount) out, \($0.isProbing ? "probing, " : $0.isReceivingSnapshot ? "snapshot, " : "")\($0.isReachable ? "reachable" : "lost"), heard \($0.sinceHeard)]"
        }
        return
            "node \(id): \(status.role) term \(status.currentTerm) log \(status.last) durable \(status.durableIndex) commit \(status.commitIndex) applied \(status.lastApplied) purged \(status.purged) snapshot \(status.snapshot.map { "\($0.last)" } ?? "none")\(isPaused ? ", paused" : "")\(peers.joined())"
    }

    // MARK: Damage

    // Flipped bits on the node's disk.

    /// A file name that refers to the newest snapshot.
    static let newestSnapshot = "snapshots/newest"

    func rot(_ file: String, perMille: Int, bit: Int) {
        let file = file == Self.newestSnapshot ? newestSnapshotFile ?? file : file
        guard let count = fileSystem.contents(of: "\(path)/\(file)")?.count, count > 0 else { return }
        damage(file, at: count * perMille / 1000, bit: bit)
    }

    private var newestSnapshotFile: String? {
        // The names begin with the index, so the last one is the newest.
        let names = (try? fileSystem.list("\(path)/snapshots")) ?? []
        return names.last { $0.hasSuffix(".snapshot") }.map { "snapshots/\($0)" }
    }

    /// Flips one bit of a file. ``damageableFiles`` lists the files.
    package func damage(_ file: String, at offset: Int, bit: Int) {
        isRotten = true
        checker.rotted(id)
        if file == newestSnapshotFile, !isUp { checker.damagedSnapshot(of: id) }
        fileSystem.damage("\(path)/\(file)", at: offset, mask: 1 << UInt8(bit))
    }

    /// The names and sizes of the log, vote and snapshot files.
    package var damageableFiles: [(name: String, byteCount: Int)] {
        let snapshots = ((try? fileSystem.list("\(path)/snapshots")) ?? []).map { "snapshots/\($0)" }
        return (files + snapshots).compactMap { name in
            fileSystem.contents(of: "\(path)/\(name)").map { (name, $0.count) }
        }
    }

    /// The segment with the end of the log, and the position of the end in thousandths of the file.
    var logEnd: (file: String, perMille: Int)? {
        for file in files.reversed() where file.hasSuffix(".segment") {
            guard let bytes = fileSystem.contents(of: "\(path)/\(file)"), bytes.count > 4096,
                let last = bytes[4096...].lastIndex(where: { $0 != 0 })
            else { continue }
            return (file, last * 1000 / bytes.count)
        }
        return nil
    }

    /// The files that can be damaged, in order.
    package var files: [String] {
        let names = ((try? fileSystem.list("\(path)/log")) ?? []).map { "log/\($0)" }
        return ["vote", "identity", "peers"].filter { fileSystem.contents(of: "\(path)/\($0)") != nil } + names
    }

    // MARK: Orders

    // Actions of an operator.

    /// Restarts a node with an empty directory, so that it can join again. Returns false, and does nothing, unless its
    /// removal is committed.
    func beginAnew() -> Bool {
        guard checker.isRemoved(id) else { return false }
        crash(losingPower: false)
        fileSystem.loseEverything()
        loseGuestState()
        members = nil
        powerFailure = nil
        checker.beganAnew(id)
        start()
        return true
    }

    /// Replaces an older release by the current one, which runs from the next start on.
    func update() {
        guard settings.environment.supportedVersion != .newest else { return }
        crash(losingPower: false)
        settings.environment.play(.newest)
        settings.raisesClusterVersion = true
        settings.applicationVersion = 1
        checker.ownLimits[id] = settings
        checker.messages?.olderNodes.remove(id)
    }

    /// Replaces the node by a new one with the same id and an empty disk, in the cluster of this checker.
    package func join(_ checker: SafetyChecker) {
        crash(losingPower: false)
        fileSystem.loseEverything()
        members = nil
        powerFailure = nil
        isRotten = false
        joins(checker)
    }

    /// Copies the data directory of another node to this node's disk. Returns the path of the copy.
    func copyData(of other: SimulatedNode) throws -> String {
        var place = "/copy-of-\(other.id)"
        // A recovery that was refused has left its copies.
        while try fileSystem.kind(of: place) != nil { place += "-again" }
        for directory in ["", "/log", "/snapshots"] { try fileSystem.makeDirectory(place + directory) }
        for (path, bytes) in other.fileSystem.snapshot().sorted(by: { $0.key < $1.key })
        where path.hasPrefix(other.path + "/") {
            fileSystem.setContents(of: place + path.dropFirst(other.path.count), to: bytes)
        }
        return place
    }

    package func ask(_ request: MembershipRequest, guardedBy guarding: MemberGuard = .nothing) {
        change(.membership(request), guardedBy: guarding)
    }

    /// Asks for a change of the members, or of what the configuration says about places.
    package func change(_ request: ConfigurationRequest, guardedBy guarding: MemberGuard = .nothing) {
        guard let node else { return }
        let status = node.status
        let seen: LogID? =
            switch guarding {
            case .nothing: nil
            case .present: status.configurationID
            case .past: configurations.earlier
            }
        let isOutdated = seen.map { checker.isOutdated($0, status) } ?? false
        let count = checker.committed.count
        checker.asked(request)
        node.change(request, ifUnchangedSince: seen, timeout: .seconds(3)) {
            [checker, id, scheduler, lifetime] result in
            guard case .success = result else { return }
            // Wait until the checker has seen the entries that this step has committed.
            scheduler.schedule(after: 0, lifetime: lifetime) { checker.checkDone(request, since: count, by: id) }
            if isOutdated {
                checker.fail(
                    "I12",
                    "leader \(id) accepted a change for configuration \(seen!), although another one was in force: \(request)"
                )
            }
        }
    }

    func hangMachine(nanoseconds: Int64) { if isUp { loops[2].hang(nanoseconds: nanoseconds) } }
    func hangReads(nanoseconds: Int64) { if isUp { loops[3].hang(nanoseconds: nanoseconds) } }

    func crash(atInstallDamaging place: (perMille: Int, bit: Int)) {
        guard isUp, snapshots != nil else { return }
        _ = snapshots?.takeReceived()
        crashAtInstall = place
        // From this moment on the snapshot counts as damaged, even if it arrives later.
        isRotten = true
        checker.rotted(id)
    }

    func endBeforeInstall(_ place: (perMille: Int, bit: Int)) {
        checker.reached(.crashBeforeInstall)
        crash(losingPower: false)
        rot(Self.newestSnapshot, perMille: place.perMille, bit: place.bit)
        start()
    }
}

extension SimulatedNode {
    /// I15: a node that joined must store its incarnation before it stores any data. Otherwise, after the loss of its
    /// disk, the next incarnation could pass for the first.
    func checkJoining(_ status: NodeStatus) {
        let holds = members == nil && !isRecovered && (status.durableIndex > 0 || status.snapshot != nil)
        guard holds, peers?.incarnation(of: id) != status.incarnation else { return }
        checker.fail(
            "I15",
            "node \(id) joined with incarnation \(status.incarnation), but stored data before it stored the incarnation"
        )
    }

    /// The timers in force: those of the cluster's configuration, or the node's own.
    package var timing: ClusterTiming {
        node?.withStatus { $0.configuration?.policy.timing }
            ?? ClusterTiming(
                heartbeatInterval: settings.heartbeatInterval, electionTimeout: settings.electionTimeout)
    }

    /// Whether the disk has had room, and has responded, long enough for the node to notice. The node checks once a
    /// second.
    package var hasHadRoom: Bool {
        let enough: Int64 = 3_000_000_000
        let since = max(roomSince, pausedUntil, hungUntil)
        return !fileSystem.isLimited && !isWriting && scheduler.nanoseconds - since > enough
    }
}
