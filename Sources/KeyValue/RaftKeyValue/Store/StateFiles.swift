internal import Raft
internal import RaftPlatform

/// The files in the directory of a key-value state.
///
/// Released versions keep their whole state in one LMDB file, under other names. So each version builds its own state from
/// the snapshot and the log, and none mistakes the files of another for its own.
struct StateFiles {
    let directory: String

    var hasState: Bool { access(directory + "/" + IndexFile.name, F_OK) == 0 }
    /// Releases before 0.3.0 wrote `data.mdb` and `mark`, with layout 4.
    var hasOlderState: Bool { access(directory + "/data.mdb", F_OK) == 0 }

    /// Removes the marker first, so that a start never trusts what an interrupted removal leaves.
    func remove() throws(RaftError) {
        try remove([CleanShutdownMarker.name] + IndexFile.allNames + [SpaceReserve.name, Spool.name])
        // Not piece by piece like the others: a snapshot may still read them through their mappings.
        for name in RecordFiles.names(in: directory) where unlink(directory + "/" + name) != 0 && errno != ENOENT {
            throw CleanShutdownMarker.failure("remove", directory + "/" + name)
        }
    }

    func removeOlderState() throws(RaftError) { try remove(["mark", "mark.new", "lock.mdb", "data.mdb"]) }

    private func remove(_ names: [String]) throws(RaftError) {
        for name in names where raft_remove(directory + "/" + name) != 0 && errno != ENOENT {
            throw CleanShutdownMarker.failure("remove", directory + "/" + name)
        }
    }
}
