internal import Raft

/// The first record that a ``SharedLog`` needs. Without its oldest segment, the log would otherwise look whole.
///
/// It is kept as the term in the vote file, which a host has no other use for, and which can be written on a full disk.
enum LogBeginning {
    static func storing(_ first: LogIndex) -> LogOperation { .hardState(HardState(currentTerm: Term(first.rawValue))) }

    /// - Throws: `.corrupt` if the log begins later than it has recorded. That of 0.3.0 records nothing.
    static func check(_ log: RecoveredLog, in path: String) throws(RaftError) {
        let first = log.hardState.currentTerm.rawValue
        guard first > 0, log.purged.index.rawValue >= first else { return }
        throw RaftError(
            .corrupt,
            "\(path): the oldest segment is missing: the log needs record \(first), but begins with \(log.purged.index.next). Put the file back, or start this host with an empty directory and run `raft group replace-host`"
        )
    }
}
