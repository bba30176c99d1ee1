package import Raft
package import RaftProtocol

/// Serves snapshots to operators, piece by piece.
///
/// A snapshot can be read to its end even if the node replaces and removes it meanwhile, because its file stays open
/// until it has not been requested for a while. The number of open snapshots is therefore limited. One that was read
/// to its end stays open only for a repeated request, and gives way to another.
///
/// Reads run on the given loop, which may block.
package final class SnapshotReads: Sendable {
    static let maximumOpenCount = 4
    static let maximumPause = Duration.seconds(60)
    package static let pieceBytes = 1 << 20

    private struct Reading {
        let reader: any SnapshotReader
        var lastAsked: Instant
        /// How many readers have begun, and have not reached the end.
        var readerCount = 0
    }

    /// Nil if it serves only the snapshot that it was given.
    private let store: (any SnapshotStore)?
    private let loop: any Loop
    private let readings = Locked<[SnapshotID: Reading]>([:])

    /// - Parameter store: a store that is open before the first call of ``read(_:at:done:)``.
    package init(_ store: any SnapshotStore, on loop: any Loop) {
        self.store = store
        self.loop = loop
    }

    /// Serves a snapshot that is open already, and that its store may have removed since.
    package init(_ reader: any SnapshotReader, on loop: any Loop) {
        store = nil
        self.loop = loop
        readings.withLock { $0[reader.manifest.id] = Reading(reader: reader, lastAsked: loop.now) }
        watch(reader.manifest.id)
    }

    /// The number of open snapshot files.
    package var openCount: Int { readings.withLock { $0.count } }

    /// Opens a snapshot that is about to be read. Two newer ones could remove it before its first piece is requested.
    func keepOpen(_ id: SnapshotID) { loop.post(Block { [self] in _ = try? reader(of: id) }) }

    /// Reads one piece of up to ``pieceBytes`` bytes. At or after the end of the snapshot, the piece is empty.
    ///
    /// - Parameter done: called on the loop, with nil if the snapshot does not exist; its errors are `.overloaded`,
    ///   `.corrupt` and `.storage`. Never called if the loop has ended.
    package func read(
        _ id: SnapshotID, at offset: UInt64, done: @escaping @Sendable (Result<SnapshotPiece, RaftError>?) -> Void
    ) {
        loop.post(
            Block { [self] in
                do throws(RaftError) {
                    guard let reader = try reader(of: id) else { return done(nil) }
                    let piece = try Self.piece(of: reader, at: offset)
                    countReaders(of: id, piece)
                    done(.success(piece))
                } catch {
                    done(.failure(error))
                }
            })
    }

    private func countReaders(of id: SnapshotID, _ piece: SnapshotPiece) {
        let size = piece.manifest.byteCount
        guard piece.offset < size else { return }
        readings.withLock { readings in
            let count = max((readings[id]?.readerCount ?? 0) + (piece.offset == 0 ? 1 : 0), 1)
            readings[id]?.readerCount = piece.end < size ? count : count - 1
        }
    }

    private static func piece(of reader: any SnapshotReader, at offset: UInt64) throws(RaftError) -> SnapshotPiece {
        do {
            let bytes = try reader.read(at: offset, maximumBytes: pieceBytes)
            return SnapshotPiece(manifest: reader.manifest, offset: offset, bytes: bytes)
        } catch {
            throw RaftError(error, or: .storage)
        }
    }

    private func reader(of id: SnapshotID) throws(RaftError) -> (any SnapshotReader)? {
        closeIdle()
        let now = loop.now
        let known = readings.withLock { readings in
            readings[id]?.lastAsked = now
            return readings[id]?.reader
        }
        if let known { return known }
        if openCount >= Self.maximumOpenCount { closeOldestFinished() }
        guard openCount < Self.maximumOpenCount else {
            throw RaftError(
                .overloaded,
                "\(openCount) snapshots are being read from this node, which is the limit; try again later")
        }
        guard let reader = try opened(id) else { return nil }
        readings.withLock { $0[id] = Reading(reader: reader, lastAsked: now) }
        watch(id)
        return reader
    }

    /// Opens a snapshot. Returns nil if it does not exist.
    private func opened(_ id: SnapshotID) throws(RaftError) -> (any SnapshotReader)? {
        do {
            return try store?.reader(of: id)
        } catch {
            if let error = error as? RaftError, error.code == .corrupt { throw error }
            return nil
        }
    }

    /// Schedules checks that close the snapshot when it has been idle for ``maximumPause``.
    private func watch(_ id: SnapshotID) {
        loop.after(
            Self.maximumPause,
            Block { [weak self] in
                guard let self else { return }
                self.closeIdle()
                if self.readings.withLock({ $0[id] != nil }) { self.watch(id) }
            })
    }

    private func closeOldestFinished() {
        readings.withLock { readings in
            let finished = readings.filter { $0.value.readerCount == 0 }
            if let oldest = finished.min(by: { $0.value.lastAsked < $1.value.lastAsked }) { readings[oldest.key] = nil }
        }
    }

    private func closeIdle() {
        let now = loop.now
        readings.withLock { readings in
            readings = readings.filter { now - $0.value.lastAsked < Self.maximumPause }
        }
    }
}
