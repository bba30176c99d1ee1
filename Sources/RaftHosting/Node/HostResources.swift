internal import Raft
internal import RaftStorage

/// The files and threads of a host. They are closed last, or when the last reference is dropped.
final class HostResources: Sendable {
    struct Files {
        var directory: DataDirectory?
        var log: SegmentedLog?
        var audit: AuditLog?
    }

    let loops = HostLoops()
    /// Makes files ahead of time.
    let preparation = ThreadLoop(name: "raft-files")
    /// Reads and verifies certificates, so that neither a slow disk nor the check of a thousand connections delays
    /// anything else.
    let certificates = ThreadLoop(name: "raft-certificates")
    /// Nil once they are closed.
    private let files = Locked<Files?>(Files())

    func keep(_ change: (inout Files) -> Void) {
        files.withLock {
            if var open = $0 {
                change(&open)
                $0 = open
            }
        }
    }

    /// - Parameter last: runs when the files are closed, before the event loops end.
    func close(_ last: () async -> Void = {}) async {
        guard let closed = closeFiles() else { return }
        await closed.audit?.close()
        await last()
        await loops.shutDown()
    }

    deinit {
        guard let closed = closeFiles() else { return }
        closed.audit?.beginClosing {}
        loops.beginShutdown()
    }

    private func closeFiles() -> Files? {
        guard let open = files.withLock({ $0.take() }) else { return nil }
        open.log?.close()
        open.directory?.close()
        preparation.stop()
        certificates.stop()
        return open
    }
}
