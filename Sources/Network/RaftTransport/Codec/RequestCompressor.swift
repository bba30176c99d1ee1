package import Raft

/// Encodes the requests on one connection or link, and compresses those that have a long way to go.
package struct RequestCompressor: Sendable {
    /// `isUnderstood` says whether the other end can read compressed entries; nil before its first hello.
    private let state = Locked((isUnderstood: Bool?.none, gauge: CompressionGauge()))

    package init() {}

    package func heard(hello bytes: [UInt8]) {
        state.withLock { $0.isUnderstood = $0.isUnderstood ?? PeerCodec.abilities(hello: bytes).takesCompressed }
    }

    func set(isUnderstood: Bool) { state.withLock { $0.isUnderstood = isUnderstood } }

    package func encode(_ request: PeerRequest, to bytes: inout [UInt8]) {
        let count = request.longWayByteCount
        guard count > 0, let zstandard = Zstandard.shared,
            state.withLock({ $0.isUnderstood == true && $0.gauge.isWorthTrying(count) })
        else { return PeerCodec.encode(request, to: &bytes) }
        PeerCodec.encode(request, to: &bytes) { entries in
            let compressed = zstandard.compressed(entries)
            state.withLock { $0.gauge.note(hasSaved: compressed != nil) }
            return compressed
        }
    }
}

extension PeerRequest {
    /// The size of the entries or the piece of a snapshot, if compressing them saves time; otherwise 0.
    var longWayByteCount: Int {
        switch self {
        case .append(let append) where append.isLongWay: append.byteCount
        case .snapshot(let snapshot) where snapshot.isLongWay: snapshot.bytes.count
        default: 0
        }
    }
}
