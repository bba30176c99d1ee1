/// Tells an operator who waits for a snapshot whether the process still works on snapshots, or its disk hangs.
package final class SnapshotProgress: Sendable {
    /// Increased after each step of writing or verifying a file.
    package let steps = Locked<UInt64>(1)
    private let encodingCount = Locked(0)

    package init() {}

    /// A number above 0 that changes between two calls unless the work is stuck.
    ///
    /// A `Codable` state is encoded and verified before its first byte is written. That has no steps, and may take a minute.
    package func measure() -> UInt64 {
        let isEncoding = encodingCount.withLock { $0 > 0 }
        return steps.withLock { steps in
            if isEncoding { steps += 1 }
            return steps
        }
    }

    /// Begins work on a state in memory, which cannot wait for a disk.
    func beginEncoding() { encodingCount.withLock { $0 += 1 } }
    func endEncoding() { encodingCount.withLock { $0 -= 1 } }
}

/// A snapshot store whose process reports its ``SnapshotProgress``.
package protocol ProgressReportingStore {
    var progress: SnapshotProgress { get }
}
