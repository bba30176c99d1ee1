package import Raft

/// Rereads the files of a running node or host slowly, and replaces those that are damaged or missing. Small files are
/// written again from memory; `Scrubber+Repairs.swift` replaces segments and snapshots.
package final class Scrubber: @unchecked Sendable {
    // @unchecked: one step runs at a time, with `isStopped` locked, and posts the next. `counts` has its own lock.

    /// A node whose files are in the directory.
    package struct Member {
        /// Nil if it could not be started.
        let node: (any RepairableNode)?
        let snapshots: SnapshotDirectory

        package init(node: (any RepairableNode)?, snapshots: SnapshotDirectory) {
            (self.node, self.snapshots) = (node, snapshots)
        }
    }

    /// A line for the log.
    package enum Event: Sendable {
        case found(String)
        case repaired(String)
        case delayed(String)
    }

    package struct Counts: Sendable {
        package var passCount = 0, byteCount = 0, foundCount = 0, repairedCount = 0
    }

    private struct Loops {
        let own, disk: any Loop
    }

    let log: SegmentedLog
    let shared: SharedLog?
    let members: @Sendable () -> [Incarnation: Member]
    var repairs = Repairs()
    private let peers: PeerFile?
    private let skipped: Set<LogID>
    private let interval: Duration
    private var report: (Event) -> Void = { _ in }
    private let isStopped = Locked(false)
    private let published = Locked(Counts())
    private var pass: ScrubPass?
    private var smallFilesDue = Instant.zero
    private var unconfirmed: [LogDamage] = []
    private var lastDelay: String?

    private var directory: DataDirectory { log.directory }
    private var pause: Duration { min(interval / 10, .seconds(1)) }
    package var counts: Counts { published.withLock { $0 } }

    /// - Parameter interval: the time for one pass.
    package init(
        _ log: SegmentedLog, _ snapshots: SnapshotDirectory, _ peers: PeerFile, of node: any RepairableNode,
        interval: Duration
    ) {
        (self.log, self.peers, self.interval, shared) = (log, peers, interval, nil)
        skipped = (try? log.directory.skippedEntries()) ?? []
        members = { [log.directory.identity.incarnation: Member(node: node, snapshots: snapshots)] }
    }

    /// - Parameter members: returns the replicas, without those that are still to be started.
    package init(_ shared: SharedLog, interval: Duration, members: @escaping @Sendable () -> [Incarnation: Member]) {
        (log, self.shared, self.interval, self.members) = (shared.log, shared, interval, members)
        (peers, skipped) = (nil, [])
    }

    /// - Parameters:
    ///   - loop: reads the files.
    ///   - disk: the loop that writes the log.
    package func start(on loop: any Loop, disk: any Loop, report: @escaping @Sendable (Event) -> Void) {
        self.report = report
        noteLogDamage()
        rest(Loops(own: loop, disk: disk))
    }

    /// Waits for the current step. No file is touched afterwards.
    package func stop() { isStopped.withLock { $0 = true } }

    private func step(_ body: @escaping @Sendable (Scrubber) -> Void) -> Block {
        Block { [weak self] in
            guard let self else { return }
            isStopped.withLock { if !$0 { body(self) } }
        }
    }

    private func rest(_ loops: Loops) { loops.own.after(pause, step { $0.wake(loops) }) }

    private func wake(_ loops: Loops) {
        let now = loops.own.now
        let beginsPass = pass.map { $0.isDone && now - $0.began >= interval } ?? true
        let checksSmallFiles = beginsPass || now >= smallFilesDue
        guard checksSmallFiles || !unconfirmed.isEmpty || log.damage != nil || repairs.logDamage != nil else {
            repair(logThrough: [:], at: now)
            return read(loops, until: now + pause)
        }
        loops.disk.post(
            step {
                guard let needs = $0.tendLog(checksVote: checksSmallFiles), let layout = $0.log.layout else { return }
                loops.own.post(
                    $0.step {
                        if checksSmallFiles { $0.restoreSmallFiles(at: now) }
                        if beginsPass { $0.beginPass(layout.segments, written: layout.end, at: now) }
                        $0.repair(logThrough: needs, at: now)
                        $0.read(loops, until: loops.own.now + $0.pause)
                    })
            })
    }

    // MARK: On the disk loop

    /// Returns the entries through which members must purge; nil if the log has ended.
    private func tendLog(checksVote: Bool) -> [Incarnation: LogIndex]? {
        guard log.layout != nil else { return nil }
        do throws(RaftError) {
            try checkOwner()
            // The disk may be unmounted, so nothing is written in its place.
            guard try directory.fileSystem.kind(of: directory.logPath) != nil else {
                let error = RaftError.damaged("\(directory.logPath) is missing", remark: "")
                let isMounted = try directory.fileSystem.kind(of: directory.votePath) != nil
                throw isMounted ? error.asLoss : error
            }
            log.confirm(unconfirmed)
            unconfirmed = []
            noteLogDamage()
            if checksVote, try log.restoreVote() { noteRestored("vote") }
            guard log.damage != nil else { return [:] }
            try log.leaveDamage()
            guard let shared else { return try log.removeDamage().map { [directory.identity.incarnation: $0] } ?? [:] }
            let members = members()
            return try shared.removeDamage {
                members[$0].map { $0.node == nil || $0.node?.status.stopReason != nil } ?? false
            }
        } catch {
            guard error.code == .corrupt || error.code == .wrongDirectory || log.layout == nil else {
                noteDelay(error)
                return [:]
            }
            if let shared { shared.note(error) } else { members().first?.value.node?.stop(forDamage: error) }
            return nil
        }
    }

    /// Repairs go by name. After a late mount, the names are those of another directory, and all of it looks damaged.
    private func checkOwner() throws(RaftError) {
        let path = DataDirectory.identityPath(directory.path)
        guard let bytes = try directory.fileSystem.reread(path, upTo: 4096),
            let found = try? Identity(decoding: bytes, path: path), found.incarnation != directory.identity.incarnation
        else { return }
        throw RaftError(
            .wrongDirectory,
            "\(directory.path) was mounted or replaced while in use: it holds incarnation \(found.incarnation) of node \(found.node), not \(directory.identity.incarnation). Start again to use that data"
        )
    }

    // MARK: Reading

    private func restoreSmallFiles(at now: Instant) {
        smallFilesDue = now + .seconds(60)
        let (path, fileSystem) = (directory.path, directory.fileSystem)
        do throws(RaftError) {
            try checkOwner()
            if try fileSystem.restore(DataDirectory.identityPath(path), to: directory.identity.encoded) {
                noteRestored("identity")
            }
            if try peers?.restore() == true { noteRestored("peers") }
            if try SkippedEntries.restore(skipped, path, fileSystem) { noteRestored("skipped") }
        } catch {
            noteDelay(error)
        }
    }

    private func beginPass(_ segments: ClosedRange<UInt64>, written: LogPosition, at now: Instant) {
        let snapshots = members().flatMap { owner, member in
            member.snapshots.current.map { SnapshotScan(of: $0, in: member.snapshots, owner: owner) }
        }
        pass = ScrubPass(
            began: now, snapshots: snapshots.sorted { $0.owner.rawValue < $1.owner.rawValue },
            segments: segments.map { SegmentScan(of: $0, in: directory, written: written) },
            byteCount: snapshots.reduce((try? directory.logBytes()) ?? 0) { $0 + Int($1.manifest.byteCount) })
        lastDelay = nil
    }

    private func read(_ loops: Loops, until end: Instant) {
        let now = loops.own.now
        guard now < end else { return loops.own.post(step { $0.wake(loops) }) }
        if !repairs.unverified.isEmpty {
            if let done = readLast(of: &repairs.unverified) { noteReplacement(done) }
        } else if var current = pass.take() {
            defer { pass = current }
            // A paused scan would keep the space of a snapshot that was removed meanwhile.
            guard current.isBehind(at: now, interval: interval) || current.snapshots.last?.isInUse == false else {
                return rest(loops)
            }
            let before = counts.byteCount
            // Snapshots first: a process that restarts often has its log checked by each start.
            if current.snapshots.isEmpty {
                readLast(of: &current.segments)
            } else if let done = readLast(of: &current.snapshots) {
                noteSnapshot(done)
            }
            current.readBytes += counts.byteCount - before
            if current.isDone { published.withLock { $0.passCount += 1 } }
        }
        loops.own.post(step { $0.read(loops, until: end) })
    }

    /// Does one step, and returns the scan if that has completed it.
    private func readLast(of scans: inout [SnapshotScan]) -> SnapshotScan? {
        guard var scan = scans.popLast(), scan.isInUse else { return nil }
        let before = scan.offset
        do { try scan.step() } catch {
            if scan.isInUse { noteDelay(error) }
            return nil
        }
        published.withLock { $0.byteCount += scan.offset - before }
        if !scan.isDone { scans.append(scan) }
        return scan.isDone && scan.isInUse ? scan : nil
    }

    private func readLast(of scans: inout [SegmentScan]) {
        guard var scan = scans.popLast() else { return }
        let before = scan.offset
        do { try scan.step() } catch { noteDelay(error) }
        published.withLock { $0.byteCount += scan.offset - before }
        if !scan.isDone { scans.append(scan) } else if let damage = scan.damage { unconfirmed.append(damage) }
    }

    // MARK: Reporting

    func noteFound(_ text: String) {
        report(.found("found damage: \(text)"))
        published.withLock { $0.foundCount += 1 }
    }

    func noteRepaired(_ text: String) {
        report(.repaired("repaired damage: \(text)"))
        published.withLock { $0.repairedCount += 1 }
    }

    func noteDelay(_ error: RaftError) {
        if error.message != lastDelay { report(.delayed("scrubbing will try again: \(error.message)")) }
        lastDelay = error.message
    }

    private func noteRestored(_ name: String) {
        noteFound("\(directory.path)/\(name) is missing, or differs from what was written")
        noteRepaired("wrote \(directory.path)/\(name) again")
    }
}
