internal import Raft
internal import RaftStorage

/// Checks that a key-value state can be rebuilt, before it is discarded. Opening the log has verified the entries.
struct RebuildSource {
    private let directory: String
    private let purged: LogIndex
    /// Why there is no usable snapshot, once ``verify(because:)`` has found that.
    private(set) var failure: RaftError?

    init(in directory: String, purged: LogIndex) {
        self.directory = directory
        self.purged = purged
    }

    /// Reads the snapshots, unless the log is complete. Changes nothing.
    mutating func verify(because reason: String) throws(RaftError) {
        guard purged > 0 else { return }
        let found = try SnapshotDirectory.inspect(directory, verifies: true).map(\.manifest)
        guard !found.contains(where: { ((try? $0.get())?.last.index ?? 0) >= purged }) else { return }
        let error =
            found.compactMap(\.failure).first
            ?? RaftError(
                .corrupt, "the log begins after entry \(purged), and there is no snapshot that it continues from")
        failure = error
        throw RaftError(
            error.code,
            "\(reason), and it cannot be rebuilt: \(error.message). Nothing was deleted. Put the snapshot back, or remove this member and add it again with an empty directory"
        )
    }
}
