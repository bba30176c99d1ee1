internal import Raft

/// Everything that is intact in the directory of a stopped node. The directory is locked, and is not changed.
struct SalvagedDirectory {
    /// Consecutive entries that the node once held.
    struct Run: Sendable {
        let shape: LogShape
        let index: ExtentIndex
        let configurations: [(id: LogID, payload: [UInt8])]
        /// Whether the entry before the first is only assumed to have the same term. An intact copy of it proves that: one
        /// leader then wrote both.
        var isBeginningAssumed = false
    }

    let log: OfflineLog
    private(set) var runs: [Run] = []
    /// The verified snapshots, newest first.
    private(set) var snapshots: [(file: String, manifest: SnapshotManifest)] = []
    /// The entries at which a recovery can end, the best first. There are several only if the end is damaged.
    private(set) var ends: [LogID] = []
    /// Whether the node may have held more than is known.
    private(set) var isEndDamaged = false
    private(set) var canStart = false
    let hardState: HardState?
    let peers: PeerFile?

    var node: NodeID { log.identity.node }
    /// Whether its state differed from that of most members, so that its snapshots may be wrong.
    var isOutvoted: Bool { ServingMarks(in: log.path, fileSystem: log.fileSystem).doubtAboutSnapshots != nil }
    var last: LogID { ends.first ?? .zero }

    init(_ path: String, fileSystem: any StorageFileSystem) throws(RaftError) {
        log = try OfflineLog(path, fileSystem: fileSystem)
        try log.identity.checkIsOfNode(log.path, advice: "Start the host, and use `raft group recover`.")
        let vote = log.path + "/vote"
        hardState = try? VoteFile.inspect(vote, incarnation: log.identity.incarnation, fileSystem: fileSystem).state
        peers = try? PeerFile(directory: log.path, fileSystem: fileSystem)
        var rest = LogShape()
        for stretch in try log.newReplay.stretches() {
            let replay = stretch.replay
            rest = replay.shape
            let loose = stretch.damage == nil ? [] : try Self.intactRecords(after: replay)
            runs += [Run(shape: rest, index: replay.index, configurations: replay.configurations)] + loose
            ends = loose.reversed().map(\.shape.last) + [rest.last]
            isEndDamaged =
                stretch.damage != nil
                || (try? VoteFile.check(vote, lastSegment: replay.segments.last, fileSystem: fileSystem)) == nil
        }
        for (file, manifest) in try SnapshotDirectory.inspect(log.path, verifies: true, fileSystem: fileSystem) {
            do throws(RaftError) { snapshots.append((file, try manifest.get())) } catch {
                guard error.code == .corrupt else { throw error }
            }
            // A snapshot that the log does not hold has replaced it.
            if let end = SnapshotFile.last(in: file),
                end > last
                    || (end.index > rest.purged.index && !isEndDamaged && !rest.holds(end) && ends == [rest.last])
            {
                ends = [end]
            }
        }
        let covered = snapshots.first?.manifest.last.index ?? 0
        canStart = !isEndDamaged && hardState != nil && peers != nil && covered >= rest.purged.index
    }

    /// Returns the intact records of the damaged frames at which a replay has stopped.
    private static func intactRecords(after replay: LogRecovery) throws(RaftError) -> [Run] {
        guard let segment = replay.segments.first(where: { $0.number == replay.reached.segment }) else { return [] }
        var (window, offset, runs) = (SegmentWindow(segment), replay.reached.offset, [Run]())
        while case (let header?, _?) = try window.frame(at: offset) {
            let frame = offset..<(offset + header.frameSize)
            runs += try window.withBytes(frame.dropFirst(FrameHeader.size).prefix(header.payloadLength)) { bytes in
                var (walk, expected, intact) = (RecordWalk(bytes), header.keep.index, [RecordWalk.Record?]())
                while let record = walk.next() {
                    expected = expected.next
                    intact.append(record.id.index == expected && walk.isIntact(record) ? record : nil)
                }
                return intact.split { $0 == nil }.map { part in
                    run(
                        of: part.compactMap { $0 }, in: bytes, frame, of: segment,
                        after: part.startIndex == 0 ? header.keep : nil)
                }
            }
            offset = frame.upperBound
        }
        return runs
    }

    private static func run(
        of records: [RecordWalk.Record], in payload: UnsafeRawBufferPointer, _ frame: Range<Int>, of segment: Segment,
        after before: LogID?
    ) -> Run {
        var shape = LogShape(purged: before ?? LogID(term: records[0].id.term, index: records[0].id.index.previous))
        var (index, pieces) = (ExtentIndex(), [Piece]())
        for record in records {
            shape.append(record.id, through: record.id)
            pieces.add(record.id.index, through: record.id.index, at: record.range, extentBytes: index.extentBytes)
        }
        index.append(frame: frame, in: segment, pieces: pieces, isDamaged: true)
        let configurations = records.filter { $0.kind == EntryKind.configuration.rawValue }
        return Run(
            shape: shape, index: index,
            configurations: configurations.map { ($0.id, Array(payload.slice($0.payload))) },
            isBeginningAssumed: before == nil)
    }

    var configurations: [ClusterConfiguration] {
        snapshots.map(\.manifest.configuration)
            + runs.flatMap(\.configurations).compactMap { try? ClusterConfiguration(decoding: $0.payload) }
    }

    /// Whether equal ids mean equal entries in both directories. They do not in two histories of a cluster, and a witness
    /// has ids without their commands.
    ///
    /// - Parameter all: every directory, because damage may have left only one that knows the witness.
    func canFill(_ other: SalvagedDirectory, among all: [SalvagedDirectory]) -> Bool {
        let isWitness = all.flatMap(\.configurations).compactMap { $0.member(node) }.contains {
            $0.isWitness && $0.incarnation ?? log.identity.incarnation == log.identity.incarnation
        }
        guard snapshots.allSatisfy({ $0.manifest.unfitnessAsBackup == nil }) else { return false }
        guard peers?.incarnation(of: .witnessKey) != log.identity.incarnation else { return false }
        guard !isWitness, log.identity.cluster == other.log.identity.cluster else { return false }
        return sharesHistory(with: other) ?? (knows(other.log.identity) || other.knows(log.identity))
    }

    /// Nil if what is intact does not say.
    func sharesHistory(with other: SalvagedDirectory) -> Bool? {
        if let own = snapshots.first?.manifest.bootstrap, let theirs = other.snapshots.first?.manifest.bootstrap,
            own != theirs
        {
            return false
        }
        guard let own = peers?.incarnation(of: 0), let theirs = other.peers?.incarnation(of: 0) else { return nil }
        return own == theirs
    }

    private func knows(_ member: Identity) -> Bool {
        peers?.incarnation(of: member.node) == member.incarnation
            || configurations.contains { $0.member(member.node)?.incarnation == member.incarnation }
    }
}
