internal import Raft
internal import RaftPlatform

/// Writes record files to the disk in small steps, while they grow.
///
/// Otherwise Linux writes all of them at once: when they are old, when memory is short, or when any program syncs the file
/// system. The syncs of a log on the same disk would wait for that. This class does not make anything durable.
final class RecordWriteBack: Sendable {
    private struct File {
        let path: String
        let addedAt: Duration
        var unwritten: Range<Int>
    }

    /// The number of bytes written at a time.
    static let step = 1 << 20
    /// After a step, writing pauses for this multiple of the step's duration. On a slow disk, files are then deleted before
    /// their turn.
    private static let rest = 3
    /// The pauses get shorter once a file has waited this long, or too many bytes wait, because Linux would soon write them.
    private static let maximumDelay = Duration.seconds(15)
    private static let maximumWaitingBytes = 256 << 20

    private let loop: any Loop
    private let write: @Sendable (_ path: String, Range<Int>) -> Void
    private let state = Locked<(files: [File], isRunning: Bool)>(([], false))

    /// - Parameter loop: a thread that may block on the disk.
    init(on loop: any Loop, write: @escaping @Sendable (String, Range<Int>) -> Void = RecordWriteBack.writeBack) {
        self.loop = loop
        self.write = write
    }

    /// Reports appended bytes. A step that they leave incomplete waits, or its last page would be written twice.
    func appended(_ range: Range<Int>, to path: @autoclosure () -> String) {
        let steps = Self.startOfStep(range.lowerBound)..<Self.startOfStep(range.upperBound)
        if !steps.isEmpty { add(steps, of: path()) }
    }

    /// Reports that nothing more is appended to a file.
    func completed(_ path: String, byteCount: Int) {
        let rest = Self.startOfStep(byteCount)..<byteCount
        if !rest.isEmpty { add(rest, of: path) }
    }

    func remove(_ path: String) { state.withLock { $0.files.removeAll { $0.path == path } } }

    private static func startOfStep(_ offset: Int) -> Int { offset - offset % step }

    private func add(_ range: Range<Int>, of path: String) {
        let wasRunning = state.withLock { [now = loop.now] state in
            if let at = state.files.lastIndex(where: { $0.unwritten.upperBound == range.lowerBound && $0.path == path })
            {
                state.files[at].unwritten = state.files[at].unwritten.lowerBound..<range.upperBound
            } else {
                state.files.append(File(path: path, addedAt: now, unwritten: range))
            }
            defer { state.isRunning = true }
            return state.isRunning
        }
        if !wasRunning { resume(after: .zero) }
    }

    /// Schedules the next step. It does not run after this object has been released.
    private func resume(after pause: Duration) { loop.after(pause, Block { [weak self] in self?.writeStep() }) }

    private func writeStep() {
        let begun = loop.now
        let next = state.withLock { state -> (file: File, waitingBytes: Int)? in
            state.isRunning = !state.files.isEmpty
            guard let file = state.files.first else { return nil }
            state.files[0].unwritten = file.unwritten.dropFirst(Self.step)
            if state.files[0].unwritten.isEmpty { state.files.removeFirst() }
            return (file, state.files.reduce(0) { $0 + $1.unwritten.count })
        }
        guard let (file, waitingBytes) = next else { return }
        write(file.path, file.unwritten.prefix(Self.step))
        let isUrgent = begun - file.addedAt >= Self.maximumDelay || waitingBytes > Self.maximumWaitingBytes
        resume(after: min((loop.now - begun) * (isUrgent ? 1 : Self.rest), .seconds(1)))
    }

    /// An error is not reported: a record that the disk has lost fails its checksum.
    static func writeBack(_ path: String, _ range: Range<Int>) {
        let descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { return }
        _ = raft_write_back(descriptor, Int64(range.lowerBound), Int64(range.count))
        close(descriptor)
    }
}
