internal import Dispatch
internal import RaftStorage

/// Produces a ``HostBackup``: lists the groups of all hosts, and then fetches one snapshot after the other. It holds one piece
/// in memory, and fails unless it gets every group.
package final class GroupCollector<Machine: StateMachine>: BackupSource {
    private static var callTimeout: Duration { .seconds(30) }
    private static var buildTimeout: Duration { .seconds(600) }

    package private(set) var manifest: SnapshotManifest
    package var summary: String {
        "with \(saved.count) groups" + (gaps.isEmpty ? "" : " (since a recovery, \(gaps.joined(separator: "; ")))")
    }

    private let service: HostBackupService<Machine>
    private let writer: any BackupWriter
    /// How long a step is repeated, as during an election or a move.
    private let patience: Duration
    /// Nil before the hosts were asked.
    private var remaining: ArraySlice<String>?
    private var hasLayout = false
    private var roll: [NodeID]?
    /// The hosts that keep each group's snapshot of one moment; empty if the groups do not depend on each other.
    private var cut: [String: (host: NodeID, marks: DeliveryProgress)] = [:]
    /// The harm of earlier recoveries that the snapshots show.
    package private(set) var gaps: [String] = []
    private var saved: [String] = []
    private var deleted: [String] = []
    /// The last piece of an incomplete snapshot, and the checksum up to its end.
    private var reading: (host: NodeID, piece: SnapshotPiece, checksum: UInt32)?
    private var host: GroupHost<Machine> { service.host }

    package init(_ service: HostBackupService<Machine>, _ writer: any BackupWriter, id: UInt64) throws {
        self.service = service
        self.writer = writer
        patience = min(writer.interval, .seconds(60))
        let generation = service.host.generation
        let indexes = generation.backupIndexes
        let last = try writer.newestIndex(in: indexes)
        manifest = try HostBackup.manifest(
            id: id,
            index: last.map { min($0, indexes.upperBound.previous).next } ?? indexes.lowerBound,
            generation: generation.id, service: service.backupOwner, by: service.host.id)
    }

    package func next() throws -> [UInt8]? {
        guard let bytes = try nextPart() else {
            // Such a backup would push out those of hosts that have since been wiped.
            guard !saved.isEmpty else { throw RaftError(.unavailable, "the hosts have no group") }
            guard manifest.bootstrap == host.generation.id else {
                throw RaftError(.unavailable, "this host has joined restored hosts meanwhile")
            }
            try onHostLoop { [host, saved, deleted, roll] in
                $0(host.remember(saved: saved, deleted: deleted, roll: roll))
            }
            return nil
        }
        manifest.byteCount += UInt64(bytes.count)
        manifest.checksum = SnapshotChecksum.of(bytes[...], continuing: manifest.checksum)
        return bytes
    }

    private func nextPart() throws -> [UInt8]? {
        guard remaining != nil else {
            let record = try repeating("the groups cannot be listed") { _ in try list() }
            if hasLayout { try repeating("the groups of the actors are not ready") { _ in try makeCut() } }
            return record
        }
        if let (source, last, checksum) = reading {
            let request = BackupStep(read: ReadSnapshotRequest(id: last.manifest.id, offset: last.end))
            return try repeating("group \(saved.last ?? "") cannot be read") { _ in
                let answer = try call(source, HostMethods.readSnapshot, request)
                let bytes = try SnapshotPiece(decoding: answer, at: last.end).bytes
                return try take(
                    SnapshotPiece(manifest: last.manifest, offset: last.end, bytes: bytes), from: source,
                    after: checksum)
            }
        }
        guard let name = remaining?.popFirst() else { return nil }
        if let (source, marks) = cut[name] {
            let request = BackupStep(group: name, marks: marks.encoded)
            do { return try begin(name, at: source, call(source, HostMethods.openSnapshot, request)) } catch {
                let error = RaftError(error, or: .transport)
                throw RaftError(error.code, "group \(name) cannot be read: \(error.message)")
            }
        }
        return try repeating("group \(name) cannot be saved") { try begin(name, attempt: $0) }
    }

    private func list() throws -> [UInt8] {
        let survey: BackupSurvey = try onHostLoop { [host] in $0(host.backupSurvey) }
        let answering = [host.id] + survey.reachable
        var (names, hosts) = (Set(survey.layout ?? []), Set<NodeID>())
        for other in answering where survey.layout == nil {
            var after = ""
            while true {
                let page = try KnownGroups(decoding: call(other, HostMethods.listGroups, BackupStep(group: after)))
                names.formUnion(page.names)
                hosts.formUnion(page.hosts)
                guard let last = page.names.last, last > after else { break }
                after = last
            }
        }
        let silent = hosts.subtracting(answering).sorted()
        guard BackupRules.knowAllGroups(without: silent, roll: survey.roll) else {
            throw RaftError(
                .unavailable,
                "the hosts \(silent) do not answer host \(host.id), and may have groups of their own; start them, or run `raft group forget-host`"
            )
        }
        (remaining, hasLayout) = (names.sorted()[...], survey.layout != nil)
        if silent.isEmpty, !hasLayout { roll = answering }
        return HostBackup.record(lineage: survey.lineage)
    }

    /// If actors send each other messages, has all their groups make snapshots that fit together.
    private func makeCut() throws {
        var leaders: [(group: String, host: NodeID)] = []
        for name in remaining ?? [] {
            let found: BackupRules.Source = try onHostLoop { [host] in host.findSource(of: name, $0) }
            if case .missing(let reason) = found {
                throw RaftError(.unavailable, "group \(name) cannot be saved: \(reason)")
            }
            guard case .hosts(let hosts) = found, let leader = hosts.last else {
                throw RaftError(.unavailable, "group \(name) cannot be saved: it is being created")
            }
            leaders.append((name, leader))
        }
        // A group that cannot answer must not keep the others paused through attempt after attempt.
        guard try !marks(of: leaders, after: HostMethods.readMarks, within: Self.callTimeout).allSatisfy(\.isEmpty)
        else { return }
        let earlier = try marks(of: leaders, after: HostMethods.pauseMessages, within: Self.callTimeout)
        let marks = try marks(of: leaders, after: HostMethods.keepSnapshot, within: Self.buildTimeout)
        guard let gaps = DeliveryProgress.gaps(in: marks, after: earlier) else {
            throw RaftError(.unavailable, "messages between actors have arrived meanwhile, as after an election")
        }
        for (leader, own) in zip(leaders, marks) { cut[leader.group] = (leader.host, own) }
        self.gaps = gaps
    }

    /// Has all leaders take a step at once, and returns their marks in order.
    private func marks(
        of leaders: [(group: String, host: NodeID)], after step: RaftTransport.Method, within timeout: Duration
    ) throws -> [DeliveryProgress] {
        typealias Answers = [Int: Result<[UInt8], RPCStatus>]
        let answers: Answers = try onHostLoop(within: timeout) { [service] done in
            let all = Locked<Answers>([:])
            for (place, (name, leader)) in leaders.enumerated() {
                service.call(leader, step, BackupStep(group: name), within: timeout) { answer in
                    let known = all.withLock { all in
                        all[place] = answer
                        return all
                    }
                    if known.count == leaders.count { done(known) }
                }
            }
        }
        return try answers.sorted { $0.key < $1.key }.map { place, answer in
            let (name, leader) = leaders[place]
            let bytes = try answer.mapError {
                RaftError(.unavailable, "group \(name) on host \(leader): \($0.message)")
            }
            .get()
            return try DeliveryProgress(decoding: MarksResponse(decoding: bytes).marks[...])
        }
    }

    private func begin(_ name: String, attempt: Int) throws -> [UInt8] {
        let found: BackupRules.Source = try onHostLoop { [host] in host.findSource(of: name, $0) }
        switch found {
        case .missing(let reason): throw RaftError(.unavailable, reason)
        case .unborn:
            guard hasLayout else { return [] }
            throw RaftError(.unavailable, "it is being created")
        case .deleted: return noteDeleted(name)
        case .hosts(let hosts):
            // Only the leader has the effects of actors with the keys that it is about to log.
            let source = hasLayout ? hosts[hosts.count - 1] : hosts[attempt % hosts.count]
            return try begin(
                name, at: source,
                call(source, HostMethods.buildSnapshot, BackupStep(group: name), within: Self.buildTimeout))
        }
    }

    private func begin(_ name: String, at source: NodeID, _ firstPiece: [UInt8]) throws -> [UInt8] {
        let piece = try SnapshotPiece(decoding: firstPiece, at: 0)
        guard !piece.manifest.configuration.contains(ClusterConfiguration.endMark) else { return noteDeleted(name) }
        try writer.checkSpace(for: piece.manifest.byteCount)
        let bytes = try take(piece, from: source, after: 0)
        saved.append(name)
        return HostBackup.record(of: name, piece.manifest) + bytes
    }

    private func noteDeleted(_ name: String) -> [UInt8] {
        deleted.append(name)
        return HostBackup.record(of: name, nil)
    }

    /// Verifies the snapshot at its last piece, because an encrypted backup cannot be read back.
    private func take(_ piece: SnapshotPiece, from source: NodeID, after checksum: UInt32) throws -> [UInt8] {
        let checksum = SnapshotChecksum.of(piece.bytes[...], continuing: checksum)
        let isLast = piece.bytes.isEmpty || piece.end >= piece.manifest.byteCount
        if isLast { try piece.manifest.check(byteCount: piece.end, checksum: checksum) }
        reading = isLast ? nil : (source, piece, checksum)
        return piece.bytes
    }

    // MARK: Waiting

    /// Makes at least two attempts, so that the leader is asked even if the local replica has used up the time.
    private func repeating<Value>(_ failure: String, _ step: (_ attempt: Int) throws -> Value) throws -> Value {
        let end = host.loop.now + patience
        var attempt = 0
        while true {
            do { return try step(attempt) } catch {
                let error = RaftError(error, or: .transport)
                guard attempt == 0 || host.loop.now < end, error.code != .outOfSpace else {
                    throw RaftError(error.code, "\(failure): \(error.message)")
                }
            }
            attempt += 1
            try onHostLoop { [host] done in host.loop.after(host.template.heartbeatInterval, Block { done(()) }) }
        }
    }

    private func call(
        _ other: NodeID, _ method: RaftTransport.Method, _ request: BackupStep, within timeout: Duration = callTimeout
    )
        throws
        -> [UInt8]
    {
        let result: Result<[UInt8], RPCStatus> = try onHostLoop(within: timeout) { [service] in
            service.call(other, method, request, within: timeout, $0)
        }
        return try result.mapError { RaftError(.unavailable, "host \(other): \($0.message)") }.get()
    }

    /// Blocks until `work` has passed on its result, or the backup is stopped.
    private func onHostLoop<Value: Sendable>(
        within timeout: Duration = callTimeout,
        _ work: @escaping @Sendable (@escaping @Sendable (Value) -> Void) -> Void
    ) throws -> Value {
        try writer.checkProgress()
        let (result, arrival, end) = (Locked<Value?>(nil), DispatchSemaphore(value: 0), host.loop.now + timeout)
        host.loop.post(
            Block {
                work { value in
                    result.withLock { $0 = value }
                    arrival.signal()
                }
            })
        repeat {
            writer.wait(for: arrival)
            try writer.checkProgress()
            if let value = result.withLock({ $0 }) { return value }
        } while host.loop.now < end
        throw RaftError(.deadlineExceeded, "there was no answer in \(timeout.components.seconds) s")
    }
}
