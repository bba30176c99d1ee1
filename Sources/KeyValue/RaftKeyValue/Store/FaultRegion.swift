internal import RaftPlatform

/// Memory that maps a file of the state. A bad sector or a shortened file raises a signal there, after which no thread can
/// continue. While this object exists, the process then ends with a message, and the next start rebuilds the state.
final class FaultRegion: @unchecked Sendable {
    // @unchecked: only the signal handler reads the region.
    /// An empty file that tells the next start. See ``PageSeals/name`` for its suffix.
    static let flagName = "unreadable" + RecordFiles.suffix

    let handle: OpaquePointer?

    /// - Parameter isInspection: whether the directory must stay as it is.
    init(_ start: UnsafeRawPointer?, byteCount: Int, path: String, isInspection: Bool) {
        let directory = path[..<(path.lastIndex(of: "/") ?? path.startIndex)]
        let advice =
            isInspection
            ? "start the node, which rebuilds a damaged state" : "start the node again; it rebuilds the state"
        let message =
            "error: the key-value state of this node is damaged: \(path) has a bad sector or a damaged page, or was shortened. Check the disk, and \(advice) from the snapshot and the log\n"
        handle = raft_fault_watch(start, byteCount, message, isInspection ? nil : "\(directory)/\(Self.flagName)")
    }

    deinit { raft_fault_forget(handle) }
}
