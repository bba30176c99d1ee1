internal import Logging
internal import Raft
internal import RaftProtocol
internal import RaftTransport

/// Makes this member's regular backups, whenever the leader gives it the turn.
///
/// All file operations run on a loop of their own. If the folder's file system hangs, only that loop waits for it.
final class BackupMaker: Sendable {
    typealias Completion = @Sendable (Result<String, RaftError>) -> Void

    private struct State {
        /// When the work on the loop last made progress; nil while there is none.
        var progress: Instant?
        var isWriting = false
        var complete: [BackupFolder.Backup] = []
        var damaged: [String] = []
        /// Why the folder cannot be used, why the last backup failed, and why the leader gives no turns.
        var folderProblem, writeProblem, turnProblem: String?
        var failure: Instant?
        var isStopped = false
        var audit: (log: AuditLog, node: Principal)?
    }

    private let settings: BackupSettings
    private let folder: BackupFolder
    private let loop: any Loop
    private let logger: Logger
    /// Returns the wall clock, in seconds since 1970-01-01 UTC.
    private let clock: @Sendable () -> Int64
    private let origin: any BackupOrigin
    private let state = Locked(State())

    /// After this time without progress, the work counts as failed, and another member gets the turn.
    private static let maximumPause = Duration.seconds(1800)
    /// How long this member does not ask for the turn after a failure.
    private var failurePause: Duration { min(settings.interval, max(settings.interval / 12, .seconds(60))).bounded }
    /// The interval at which ``check()`` must be called.
    var interval: Duration { BackupTurnRules.pause(settings.interval) }

    /// - Parameter loop: runs everything that may block.
    init(
        _ settings: BackupSettings, folder: BackupFolder, on loop: any Loop, logger: Logger,
        origin: any BackupOrigin, clock: @escaping @Sendable () -> Int64
    ) {
        self.settings = settings
        var folder = folder
        folder.encryption = settings.encrypt
        folder.owner = { origin.owner(of: $0) }
        folder.isCurrent = { origin.isCurrent($0.index, owner: $0.owner) }
        if let upload = settings.upload, let fetch = settings.fetch {
            folder.upload = BackupUpload(upload: upload, fetch: fetch)
        }
        self.folder = folder
        self.loop = loop
        self.logger = logger
        self.clock = clock
        self.origin = origin
    }

    /// Looks into the folder, reports to the leader, and makes a backup if it is this member's turn.
    func check() {
        guard !isDrill else { return state.withLock { $0.folderProblem = Self.drillProblem } }
        guard begin(writing: false) else { return report() }
        loop.post(
            Block { [self] in
                look()
                end()
                report()
            })
    }

    /// A drill may have the folder and the bucket of production.
    private var isDrill: Bool { origin.generation.map(Succession.isDrill) ?? false }
    private static let drillProblem = "it belongs to a drill"

    /// Makes a backup out of turn, after the work that is under way.
    ///
    /// - Parameters:
    ///   - isWanted: whether the caller still waits.
    ///   - done: gets the path of the file.
    func makeNow(while isWanted: @escaping @Sendable () -> Bool, _ done: @escaping Completion) {
        guard !isDrill else { return done(.failure(RaftError(.invalidConfiguration, Self.drillProblem))) }
        guard isWanted(), !state.withLock(\.isStopped) else {
            return done(.failure(RaftError(.unavailable, "another backup is under way, or the process is stopping")))
        }
        // A file is named after the second in which it was begun.
        let isTooSoon = state.withLock { Self.newest($0.complete, clock())?.time } == clock()
        guard !isTooSoon, begin(writing: true) else {
            return loop.after(.milliseconds(200), Block { [self] in makeNow(while: isWanted, done) })
        }
        prepareAndWrite(done)
    }

    func record(in audit: AuditLog, as node: Principal) { state.withLock { $0.audit = (audit, node) } }

    /// Ends a backup in progress soon.
    func stop() { state.withLock { $0.isStopped = true } }

    /// What this member knows about its backups.
    var status: MemberStatus.Backups {
        let (now, time) = (loop.now, clock())
        return state.withLock { state in
            let newest = Self.newest(state.complete, time)
            return MemberStatus.Backups(
                interval: settings.interval, count: UInt64(state.complete.count),
                newest: newest.map { .init(index: $0.index, age: .seconds(max(time - $0.time, 0))) },
                isWriting: state.isWriting && !isStuck(state, now), problem: problem(state, now))
        }
    }

    /// The newest backup by its time. One from the future was made with a wrong clock, and says nothing about its age.
    private static func newest(_ complete: [BackupFolder.Backup], _ time: Int64) -> BackupFolder.Backup? {
        complete.filter { $0.time <= time + 60 }.max { $0.time < $1.time }
    }

    private func isStuck(_ state: State, _ now: Instant) -> Bool {
        state.progress.map { now - $0 > Self.maximumPause } ?? false
    }

    private func problem(_ state: State, _ now: Instant) -> String? {
        if isStuck(state, now) {
            return "\(settings.directory) has not answered for \(Self.maximumPause.components.seconds / 60) minutes"
        }
        // A member that had got another turn would have failed again by now. Others make the backups, and the cause may be gone.
        let isOutdated = state.failure.map { (now - $0) / 3 > settings.interval } ?? false
        return state.folderProblem ?? (isOutdated ? nil : state.writeProblem) ?? state.turnProblem
    }

    // MARK: Turns

    private func report() {
        let (now, status) = (loop.now, status)
        let isReady = state.withLock { state in
            state.progress == nil && state.folderProblem == nil && !state.isStopped
                && state.failure.map { now - $0 >= failurePause } ?? true
        }
        let request = RequestBackupTurnRequest(
            interval: settings.interval, newestAge: status.newest?.age, isWriting: status.isWriting, isReady: isReady)
        origin.requestTurn(request) { [self] result in
            switch result {
            case .success(let hasTurn):
                state.withLock { $0.turnProblem = nil }
                if hasTurn { make() }
            case .failure(let error):
                let isNew = state.withLock { state in
                    defer { state.turnProblem = error.message }
                    return state.turnProblem != error.message
                }
                if isNew { logger.warning("no regular backups: \(error.message)") }
            }
        }
    }

    private func begin(writing: Bool) -> Bool {
        let now = loop.now
        return state.withLock { state in
            guard state.progress == nil, !state.isStopped else { return false }
            state.progress = now
            state.isWriting = writing
            return true
        }
    }

    private func end() {
        state.withLock { state in
            state.progress = nil
            state.isWriting = false
        }
    }

    // MARK: Work on the loop

    private func look() {
        do throws(RaftError) {
            let (complete, damaged) = try folder.contents()
            let counted = complete.filter(folder.counts)
            let new = state.withLock { state in
                defer { (state.complete, state.damaged, state.folderProblem) = (counted, damaged, nil) }
                return damaged.filter { !state.damaged.contains($0) }
            }
            for problem in new { logger.warning("a backup is damaged, and does not count: \(problem)") }
        } catch {
            let isNew = state.withLock { state in
                defer { state.folderProblem = error.message }
                return state.folderProblem != error.message
            }
            if isNew { logger.warning("this member makes no backups: \(error.message)") }
        }
    }

    private func make() {
        guard begin(writing: true) else { return }
        guard let (audit, node) = state.withLock({ $0.audit }) else { return prepareAndWrite { _ in } }
        audit.begin(.backup, by: node, "make a regular backup in \(settings.directory)") { audited in
            self.prepareAndWrite { audited.end(failure: $0.failure) }
        }
    }

    private func prepareAndWrite(_ done: @escaping Completion) {
        origin.prepare { [self] open in
            loop.post(
                Block { [self] in
                    do throws(RaftError) {
                        done(.success(try write(open)))
                    } catch {
                        done(.failure(error))
                        fail(error)
                    }
                    end()
                })
        }
    }

    /// Returns the path of the backup.
    private func write(_ open: BackupJob.Open) throws(RaftError) -> String {
        try folder.removeIncomplete()
        let snapshot: any BackupSource
        let job = BackupJob(folder: folder, interval: settings.interval) { try self.noteProgress() }
        do { snapshot = try open(job) } catch { throw RaftError(error, or: .storage) }
        let written = try folder.write(snapshot, at: clock()) { () throws(RaftError) in try noteProgress() }
        let backup = try folder.send(written) { () throws(RaftError) in try noteProgress() }
        logger.notice(
            "backup \(folder.path)/\(backup.name) is complete and verified, \(snapshot.summary), \(snapshot.manifest.byteCount) bytes"
        )
        state.withLock { ($0.writeProblem, $0.failure) = (nil, nil) }
        do throws(RaftError) { try folder.prune(keeping: settings.maximumCount, and: backup) } catch {
            let problem = "old backups cannot be removed: \(error.message)"
            state.withLock { $0.writeProblem = problem }
            logger.warning("\(problem)")
        }
        look()
        return "\(folder.path)/\(backup.name)"
    }

    private func noteProgress() throws(RaftError) {
        let now = loop.now
        let isStopped = state.withLock { state in
            state.progress = now
            return state.isStopped
        }
        if isStopped { throw RaftError(.stopped, "the node is stopping") }
    }

    private func fail(_ error: RaftError) {
        let now = loop.now
        let isStopped = state.withLock { state in
            (state.writeProblem, state.failure) = (error.message, now)
            return state.isStopped
        }
        guard !isStopped else { return }
        logger.warning(
            "the backup failed: \(error.message). This member tries again in \(failurePause.components.seconds) s, unless another one has made it by then"
        )
    }
}
