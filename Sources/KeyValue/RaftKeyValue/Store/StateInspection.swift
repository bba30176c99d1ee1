internal import Raft
internal import RaftPlatform

/// The result of reading the whole key-value state of a stopped node.
package enum StateInspection: Equatable, Sendable {
    /// With a description of its contents.
    case whole(String)
    /// The next start does not use the state, for this reason, which is no damage.
    case unused(String)
    case damaged(String)
    /// This process cannot read any state, for this reason.
    case unchecked(String)

    /// Verifies every page, row and record. Changes nothing. Nil if the directory has no state.
    package init?(directory: String) {
        self.init(directory: directory, mountID: CleanShutdownMarker.currentMountID(of: directory))
    }

    init?(directory: String, mountID: String?, library: LMDBLibrary = .loaded) {
        let (files, marker) = (
            StateFiles(directory: directory), CleanShutdownMarker(directory: directory, mountID: mountID)
        )
        do { if files.hasState { try library.checkIsKnown() } } catch {
            self = .unchecked(error.message)
            return
        }
        if files.hasOlderState {
            self = .unused("the key-value state has the layout of an older version")
        } else if !files.hasState {
            guard !RecordFiles.names(in: directory).isEmpty else { return nil }
            self = .unused("\(IndexFile.name) is missing")
        } else if marker.damagedAt != nil {
            self = .damaged("the node has found damage")
        } else if let reason = marker.refusal(asksKernel: false) {
            self = .unused(reason)
        } else {
            do { self = .whole(try Self.read(marker)) } catch let error as RaftError
                where error.code == .invalidConfiguration
            {
                self = .unchecked(error.message)
            } catch {
                self = .damaged((error as? DamagedState)?.reason ?? RaftError(error, or: .storage).message)
            }
        }
    }

    private static func read(_ marker: CleanShutdownMarker) throws -> String {
        let index = try IndexFile(
            marker: marker, initialMapBytes: 0, DamageAlarm(), background: nil, isInspection: true)
        defer { withExtendedLifetime(index) {} }
        let transaction = Transaction(
            handle: try index.reader(), source: Transaction.Source(index.databases, index.pages))
        _ = try LocationJournal(replaying: transaction)
        let head = StateHead()
        try head.load(transaction)
        for name in RecordFiles.names(in: marker.directory) {
            guard let number = UInt32(name.dropLast(RecordFiles.suffix.count)) else { continue }
            transaction.source.mappings[number] = try map(marker.directory + "/" + name)
        }
        try StateCheck.verifyAll(transaction, head)
        return "\(head.sum.byteCount) bytes of keys and \(head.historyBytes) of history"
            + (head.applied.map { ", through \($0)" } ?? "")
    }

    private static func map(_ path: String) throws -> FileMapping? {
        let file = open(path, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { throw CleanShutdownMarker.failure("open", path) }
        defer { close(file) }
        let byteCount = Int(lseek(file, 0, SEEK_END))
        return byteCount > 0 ? try FileMapping(file, path: path, byteCount: byteCount, isInspection: true) : nil
    }
}
