package import Dispatch

/// What a ``GroupCollector`` needs of whoever writes its backup. Calls may block.
package protocol BackupWriter {
    /// The time between regular backups.
    var interval: Duration { get }
    /// The number of the newest backup among those of one generation.
    func newestIndex(in indexes: ClosedRange<LogIndex>) throws -> LogIndex?
    func checkSpace(for byteCount: UInt64) throws
    /// Throws if the backup is to end.
    func checkProgress() throws
    /// Waits for the signal, but only for a moment.
    func wait(for arrival: DispatchSemaphore)
}

extension BackupJob: BackupWriter {
    package func newestIndex(in indexes: ClosedRange<LogIndex>) throws -> LogIndex? {
        try folder.contents().complete.last { indexes.contains($0.index) }?.index
    }

    package func checkSpace(for byteCount: UInt64) throws { try folder.checkSpace(for: byteCount) }
    package func checkProgress() throws { try progress() }
    package func wait(for arrival: DispatchSemaphore) { _ = arrival.wait(timeout: .now() + .milliseconds(100)) }
}
