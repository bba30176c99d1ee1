internal import Raft
internal import RaftPlatform

/// Writes the changes of a memory-mapped file back to the disk gradually, while much of it changes.
///
/// Linux keeps such changes in memory for half a minute and then writes all of them at once. Meanwhile every sync of
/// the log on the same disk has to wait: half a minute after 512 MiB of puts, three members stalled for 3 to 5 seconds.
///
/// This class does not make anything durable.
final class WriteBack: Sendable {
    /// A pass over the file begins when this much of it has changed since the last pass began.
    static let roundBytes = 64 << 20
    /// A smaller file needs no passes: the kernel writes it quickly, and its pages may change many times before that.
    static let leastBytes = 128 << 20
    /// The number of bytes written at a time. After that, the disk is left to others for `rest` times as long as it
    /// took.
    private static let step = 1 << 20
    private static let rest = 2
    /// The time between two passes while the file changes faster than it is written. The next change of each written page
    /// costs a fault: with ten million keys, passes without a pause cost a third of the puts.
    private static let pause = Duration.seconds(10)

    /// The system calls, which tests can replace.
    struct System: Sendable {
        /// Writes a part of a file back, and waits for it. Returns 0 on success, 1 if the system does not support it,
        /// and -1 with errno on failure.
        var writeBack: @Sendable (_ file: Int32, _ offset: Int64, _ length: Int64) -> Int32 = raft_write_back
        /// The number of bytes that this thread has written so far, including through memory maps. A page that changes
        /// several times before it is on the disk counts once.
        var writtenBytes: @Sendable () -> Int = { Int(raft_thread_written_bytes()) }
    }

    private struct State {
        /// How much has changed since the last pass began; nil while the file is small, and changes are not counted.
        var changedBytes: Int?
        var isUnderWay = false
        var failure: RaftError?
    }

    private let state = Locked(State())
    private let loop: any Loop
    private let path: String
    private let system: System
    private let whenLost: @Sendable () -> Void
    /// A separate file descriptor, because the kernel reports a write error only once to each descriptor.
    private let file: Int32

    /// - Parameters:
    ///   - loop: a thread that may block on the disk.
    ///   - whenLost: called on `loop` when a change could not be written. A process that opens the file later would not
    ///     get that error.
    init(
        _ path: String, on loop: any Loop, system: System = System(), whenLost: @escaping @Sendable () -> Void
    ) throws(RaftError) {
        self.path = path
        self.loop = loop
        self.system = system
        self.whenLost = whenLost
        file = open(path, O_RDWR | O_CLOEXEC)
        guard file >= 0 else { throw CleanShutdownMarker.failure("open", path) }
    }

    deinit { close(file) }

    /// Call this before a change, on the thread that makes it.
    ///
    /// Only what this thread writes until ``changed(since:usedBytes:)`` counts. The count of the process includes the
    /// log, for which Linux may count several times the appended bytes.
    func beginChange() -> Int? { state.withLock { $0.changedBytes != nil } ? system.writtenBytes() : nil }

    /// Reports that the file has changed, and how much of it is in use.
    ///
    /// - Parameter start: the result of ``beginChange()``.
    /// - Throws: the error of an earlier change that could not be written. The file may then return older data.
    func changed(since start: Int?, usedBytes: Int) throws(RaftError) {
        guard start != nil || usedBytes >= Self.leastBytes else { return }
        // Before changes were counted, all of the file may have changed.
        let byteCount = start.map { system.writtenBytes() - $0 } ?? usedBytes
        let (failure, begins) = state.withLock { state in
            state.changedBytes = (state.changedBytes ?? 0) + byteCount
            return (state.failure, !state.isUnderWay && beginsRound(&state))
        }
        if let failure { throw failure }
        if begins { resume(at: 0, after: .zero) }
    }

    /// Starts a new pass if enough was written since the last one began.
    private func beginsRound(_ state: inout State) -> Bool {
        state.isUnderWay = state.changedBytes ?? 0 >= Self.roundBytes
        if state.isUnderWay { state.changedBytes = 0 }
        return state.isUnderWay
    }

    /// Schedules the next step. It does not run after this object has been released.
    private func resume(at offset: Int, after pause: Duration) {
        loop.after(pause, Block { [weak self] in self?.write(from: offset) })
    }

    private func write(from start: Int) {
        do throws(RaftError) {
            var offset = start
            let begun = loop.now
            // A step takes only microseconds if nothing has changed there, so do several.
            while loop.now - begun < .milliseconds(1) {
                if try writeStep(at: offset) {
                    offset += Self.step
                } else if state.withLock(beginsRound) {
                    // Start again for the changes made behind this pass, since no later change may trigger another one.
                    return resume(at: 0, after: Self.pause)
                } else {
                    return
                }
            }
            resume(at: offset, after: min((loop.now - begun) * Self.rest, .seconds(1)))
        } catch {
            whenLost()
            state.withLock { $0.failure = error }
        }
    }

    /// Writes one step. Returns false at the end of the file, or if the system does not support this.
    private func writeStep(at offset: Int) throws(RaftError) -> Bool {
        var status = stat()
        guard fstat(file, &status) == 0 else { throw CleanShutdownMarker.failure("measure", path) }
        guard offset < Int(status.st_size) else { return false }
        let result = system.writeBack(file, Int64(offset), Int64(Self.step))
        guard result >= 0 else { throw CleanShutdownMarker.failure("write back", path) }
        return result == 0
    }
}
