internal import CFileSteps
internal import Glibc
internal import Raft

/// Writes complete record files to the disk gradually, once it is likely that they stay.
///
/// Linux would write many of them at once, and the syncs of a log on the same disk would wait for seconds. Under heavy
/// load most files are deleted before their turn. This class does not make anything durable.
final class RecordWriteBack: Sendable {
    private struct File {
        let path: String
        let byteCount: Int
        let completedAt: Duration
        var offset = 0
    }

    /// A file waits this long, unless so many bytes wait.
    private static let delay = Duration.seconds(15)
    private static let maximumWaitingBytes = 256 << 20
    /// The number of bytes written at a time. After that, the disk is left to others for as long as it took.
    private static let step = 1 << 20

    private let loop: any Loop
    private let state = Locked<(files: [File], isRunning: Bool)>(([], false))

    /// - Parameter loop: a thread that may block on the disk.
    init(on loop: any Loop) { self.loop = loop }

    func add(_ path: String, byteCount: Int) {
        let wasRunning = state.withLock { [now = loop.now] state in
            state.files.append(File(path: path, byteCount: byteCount, completedAt: now))
            defer { state.isRunning = true }
            return state.isRunning
        }
        if !wasRunning { resume(after: .zero) }
    }

    func remove(_ path: String) { state.withLock { $0.files.removeAll { $0.path == path } } }

    /// Schedules the next step. It does not run after this object has been released.
    private func resume(after pause: Duration) { loop.after(pause, Block { [weak self] in self?.write() }) }

    private func write() {
        let begun = loop.now
        let (file, isRunning) = state.withLock { state -> (File?, Bool) in
            state.isRunning = !state.files.isEmpty
            guard let file = state.files.first else { return (nil, false) }
            let waitingBytes = state.files.reduce(0) { $0 + $1.byteCount }
            guard begun - file.completedAt >= Self.delay || waitingBytes > Self.maximumWaitingBytes else {
                return (nil, true)
            }
            state.files[0].offset += Self.step
            if state.files[0].offset >= file.byteCount { state.files.removeFirst() }
            return (file, true)
        }
        guard let file else { return isRunning ? resume(after: .milliseconds(250)) : () }
        // An error is not reported: a record that the disk has lost fails its checksum.
        let descriptor = open(file.path, O_RDONLY | O_CLOEXEC)
        if descriptor >= 0 {
            _ = raft_write_back(descriptor, Int64(file.offset), Int64(Self.step))
            close(descriptor)
        }
        resume(after: min(loop.now - begun, .seconds(1)))
    }
}
