internal import Raft

/// A request with a hash instead of its bulk data. Comparing that would be slow in a debug build.
struct HeldRequest: Equatable, Sendable {
    let kind: String
    private let rest: PeerRequest
    private let dataHash: Int

    init(_ request: PeerRequest) {
        var hasher = Hasher()
        switch request {
        case .append(var append):
            // A transport may join or split the batches.
            hasher.combine(append.entries.flatMap(\.entries))
            append.entries = []
            kind = "append"
            rest = .append(append)
        case .snapshot(var piece):
            piece.bytes.withUnsafeBytes { hasher.combine(bytes: $0) }
            piece.bytes = []
            kind = "snapshot"
            rest = .snapshot(piece)
        case .forward(var write):
            write.payload.withUnsafeBytes { hasher.combine(bytes: $0) }
            write.payload = []
            kind = "forward"
            rest = .forward(write)
        case .vote, .heartbeat, .timeoutNow, .readIndex:
            kind = String("\(request)".prefix { $0 != "(" })
            rest = request
        }
        dataHash = hasher.finalize()
    }
}
