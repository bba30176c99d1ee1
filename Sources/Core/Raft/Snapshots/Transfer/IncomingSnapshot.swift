/// How much a follower has received of a snapshot. This is part of the node's state; SnapshotTransfers has the bytes.
///
/// Invariant: pieces are accepted in order and without gaps, and of one snapshot at a time.
struct IncomingSnapshot: Sendable {
    private struct Receipt: Sendable {
        var manifest: SnapshotManifest
        /// The term of the leader that last sent a piece.
        var term: Term
        /// The end of the last accepted piece.
        var offset: UInt64
        /// Whether a relay sends it for the leader.
        var isRelayed: Bool
    }
    private var receipt: Receipt?
    /// When the distant leader was last told that a relay's transfer goes on.
    private var reportedAt: Instant?

    var id: SnapshotID? { receipt?.manifest.id }

    enum Step: Equatable {
        /// Write this piece. If `begins` is true, it is the first one, and everything received before is discarded.
        case write(begins: Bool)
        /// This is not the next piece: ask the leader for the one at this offset.
        case ask(from: UInt64)
        /// The piece belongs to a snapshot that is older than the current one.
        case drop
    }

    /// Decides what to do with a piece. Only the snapshot with the highest (term, index) continues (etcd #18055). But a
    /// leader that sends a snapshot itself has given up the relay that was to send one, even if that one was newer.
    mutating func take(_ request: SnapshotRequest) -> Step {
        let length = UInt64(request.bytes.count)
        if let current = receipt, current.manifest == request.manifest {
            receipt?.term = max(current.term, request.term)
            guard request.offset == current.offset else { return .ask(from: current.offset) }
            receipt?.offset += length
            return .write(begins: request.offset == 0)
        }
        let isRelayed = request.relay != nil
        if let current = receipt,
            (request.term, request.manifest.last.index) < (current.term, current.manifest.last.index),
            isRelayed || !current.isRelayed || request.term < current.term
        {
            return .drop
        }
        guard request.offset == 0 else { return .ask(from: 0) }
        receipt = Receipt(manifest: request.manifest, term: request.term, offset: length, isRelayed: isRelayed)
        return .write(begins: true)
    }

    /// Whether to tell a distant leader now that a relay's transfer goes on: once a second, not for every piece.
    mutating func isReportDue(now: Instant) -> Bool {
        if let reportedAt, now - reportedAt < .seconds(1) { return false }
        reportedAt = now
        return true
    }

    /// Ends the transfer of `id`, which is complete, has failed, or is no longer needed. Another transfer continues.
    mutating func end(_ id: SnapshotID) {
        if receipt?.manifest.id == id { receipt = nil }
    }
}
