package import Logging
package import Raft
package import RaftStorage
package import RaftTransport

/// The services of a process that need no socket: those of ``SharedServices``, or of the simulator.
package protocol ProcessServices: AnyObject, Sendable {
    var settings: ProcessSettings { get }
    var directory: DataDirectory { get }
    var principal: Principal { get }
    var audit: AuditLog { get }
    var callers: CallerCheck { get }
    var logger: Logger { get }
    /// Runs all nodes of the process.
    var nodeLoop: any Loop { get }
    /// For work on files that nobody waits for.
    var fileLoop: any Loop { get }
    /// Nil until ``watchProgram(_:hasGroups:)``.
    var traps: Locked<TrapLedger?> { get }

    /// The thread with this name starts when the result is first called.
    func lazyThread(named name: String) -> @Sendable () -> any Loop
    /// Repeats work on the nodes' loop until ``stopTasks()``.
    func every(_ interval: Duration, atOnce: Bool, _ body: @escaping @Sendable () -> Void)
    func stopTasks()
    func onClose(_ step: @escaping @Sendable () -> Void)
    func serve(clients: ServiceTable)

    /// The memory that outlasts this process; nil if there is no room for it.
    func openMarks(build: String) -> ProcessMarks?
    /// Returns what makes the calling thread able to handle a trap.
    func listenForTraps() -> @Sendable () -> Void
    /// Swaps reports about holds with the other members from now on.
    func carry(_ holds: HoldExchange)
    func endProcess(after delay: Duration)
}

extension ProcessServices {
    /// Makes the process name the traps and hangs of its program, and hold what has trapped in earlier runs.
    package func watchProgram(_ configuration: inout Configuration, hasGroups: Bool) throws(RaftError) {
        let file = TrapFile(in: directory.path, fileSystem: settings.system.fileSystem)
        let traps: [Trap]
        do { traps = try file.read() } catch {
            throw RaftError(
                .wrongDirectory,
                "\(file.path) cannot be read: \(error.message). It may hold this member's promise not to apply an entry. Remove the file if `raft held list` shows no waiting entry on the other members; otherwise replace this member"
            )
        }
        let build = "\(settings.system.build) \(configuration.applicationVersion)"
        let marks = openMarks(build: build)
        let prepareThread = settings.changesProcess ? listenForTraps() : { @Sendable in }
        marks?.logSuspects(hasGroups: hasGroups, to: logger)
        onClose { marks?.scopes.explainEnd() }
        let ledger = TrapLedger(
            traps, build: build, applied: marks?.applied, scopes: marks?.scopes,
            lastEnd: marks?.lastEnd ?? ProcessEnd(),
            seed: settings.system.randomNumber(), prepareThread: prepareThread,
            save: { (try? file.write($0)) != nil })
        configuration.environment.applyMarks = marks?.applying
        configuration.environment.traps = ledger
        self.traps.withLock { $0 = ledger }
        for trap in ledger.listed { logger.error("\(Self.place(trap.cluster))\(trap.summary); see `raft held list`") }
        let isEnding = Locked(false)
        every(HangWatch.interval, atOnce: false) {
            [weak self, logger, fileLoop, endsAfterHang = settings.endsAfterHang] in
            for hang in ledger.hangs.look() { logger.error("\(Self.place(hang.cluster))\(hang.text)") }
            fileLoop.post(
                Block {
                    ledger.tick()
                    for report in ledger.recordDivergences() {
                        logger.error("\(Self.place(report.cluster))\(report.summary)")
                    }
                })
            guard endsAfterHang, let hang = ledger.hangs.endless, !isEnding.withLock({ exchange(&$0, with: true) })
            else { return }
            logger.error("\(Self.place(hang.cluster))\(hang.text); this process ends, so that it can be restarted")
            marks?.scopes.explainEnd()
            ledger.onTrap(())
            self?.endProcess(after: .seconds(1))
        }
    }

    /// Begins to learn the holds of the other members. Call it before the first connection, whose first call brings them.
    ///
    /// - Parameter cluster: called on the nodes' loop; returns nil while the members are not known.
    /// - Returns: what begins this process's own reports. Call it once the replicas have started.
    package func learnQuarantines(in cluster: @escaping @Sendable () -> HoldExchange.Cluster?) -> () -> Void {
        guard let holds = traps.withLock({ $0 }).map(HoldExchange.init) else { return {} }
        holds.onNews.set { [weak holds, nodeLoop, fileLoop] in
            guard let holds else { return }
            nodeLoop.post(
                Block {
                    if let cluster = cluster() { fileLoop.post(Block { holds.learn(in: cluster) }) }
                })
        }
        carry(holds)
        return { [self] in
            every(HoldExchange.interval, atOnce: true) { [fileLoop] in
                if let cluster = cluster() { fileLoop.post(Block { holds.update(cluster) }) }
            }
        }
    }

    private static func place(_ cluster: String) -> String {
        let group = Trap.group(of: cluster)
        return group.isEmpty ? "" : "group \(MemberText.escaped(group)): "
    }
}
