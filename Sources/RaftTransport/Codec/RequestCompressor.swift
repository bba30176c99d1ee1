package import Raft

/// Encodes the requests on one connection between hosts, and compresses those that have a long way to go.
package struct RequestCompressor: Sendable {
    /// Whether the other host can read compressed entries; nil before its first hello.
    private var isUnderstood: Bool?
    private let gauge = Locked(CompressionGauge())

    package init() {}

    package mutating func heard(hello bytes: [UInt8]) {
        isUnderstood = isUnderstood ?? PeerCodec.takesCompressed(hello: bytes)
    }

    package func encode(_ request: PeerRequest, to bytes: inout [UInt8]) {
        let count = request.longWayByteCount
        guard count > 0, isUnderstood == true, let zstandard = Zstandard.shared,
            gauge.withLock({ $0.isWorthTrying(count) })
        else { return PeerCodec.encode(request, to: &bytes) }
        PeerCodec.encode(request, to: &bytes) { entries in
            let compressed = zstandard.compressed(entries)
            gauge.withLock { $0.note(hasSaved: compressed != nil) }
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
