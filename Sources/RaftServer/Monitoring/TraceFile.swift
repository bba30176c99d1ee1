internal import Glibc
internal import Logging
internal import Raft
internal import RaftClient

/// A file with the spans of traced calls, written on a thread of its own.
///
/// It grows up to a limit. Then it is renamed to `….1`, which replaces the previous one, and begins anew. A failure costs
/// spans, and nothing else.
final class TraceFile: Sendable {
    private struct State {
        var waiting: [RecordedSpan] = []
        var isScheduled = false
    }
    /// Owned by the thread.
    private final class Output: @unchecked Sendable {
        // @unchecked: only the thread of `loop` uses it, apart from `init`, before the thread does.
        var file: CInt
        var size = 0
        var hasFailed = false
        init(_ file: CInt) { self.file = file }
    }

    /// Further spans are dropped while the disk is slow.
    private static let maximumWaiting = 4096
    private let maximumBytes: Int
    private let path: String
    private let lines: TraceLines
    private let logger: Logger
    private let loop: ThreadLoop
    private let output: Output
    private let state = Locked(State())

    /// - Throws: ``RaftError/Code/invalidConfiguration`` if the file cannot be written.
    init(
        _ path: String, cluster: String, node: NodeID, maximumBytes: Int = 64 << 20, logger: Logger
    ) throws(RaftError) {
        let file = try Self.open(path)
        self.path = path
        self.logger = logger
        self.maximumBytes = maximumBytes
        lines = TraceLines(cluster: cluster, node: node)
        output = Output(file)
        output.size = Int(lseek(file, 0, SEEK_END))
        loop = ThreadLoop(name: "raft-traces", isBackground: true)
    }

    private static func open(_ path: String) throws(RaftError) -> CInt {
        let file = Glibc.open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0o640)
        guard file >= 0 else {
            throw RaftError(
                .invalidConfiguration, "cannot write traces to \(path): \(String(cString: strerror(errno)))")
        }
        return file
    }

    /// Checks that the file can be written. A start does so before it creates a data directory.
    static func check(_ path: String) throws(RaftError) { Glibc.close(try open(path)) }

    /// Adds a span. Can be called from any thread, and never blocks.
    func add(_ span: RecordedSpan) {
        let isFirst = state.withLock { state in
            guard state.waiting.count < Self.maximumWaiting else { return false }
            state.waiting.append(span)
            defer { state.isScheduled = true }
            return !state.isScheduled
        }
        if isFirst { loop.post(Block { [self] in write() }) }
    }

    private func write() {
        let spans = state.withLock { state in
            defer { (state.waiting, state.isScheduled) = ([], false) }
            return state.waiting
        }
        guard !spans.isEmpty else { return }
        var time = timespec()
        clock_gettime(CLOCK_REALTIME, &time)
        let wallClock = Duration.seconds(Int64(time.tv_sec)) + .nanoseconds(Int64(time.tv_nsec))
        let bytes = Array(lines.line(spans, clockOffset: wallClock - loop.now).utf8)
        if output.size > 0, output.size + bytes.count > maximumBytes { begin() }
        let count = bytes.withUnsafeBytes { Glibc.write(output.file, $0.baseAddress, $0.count) }
        output.size += max(count, 0)
        let hasFailed = count < bytes.count
        if hasFailed, !output.hasFailed {
            let reason = count < 0 ? String(cString: strerror(errno)) : "the disk is full"
            logger.warning("cannot write traces to \(path): \(reason); spans are lost until it works again")
        }
        output.hasFailed = hasFailed
    }

    /// Continues in a new file.
    private func begin() {
        // The file may have been moved away.
        if rename(path, path + ".1") == 0 || errno == ENOENT { try? openAgain() }
    }

    private func openAgain() throws(RaftError) {
        let file = try Self.open(path)
        Glibc.close(output.file)
        (output.file, output.size) = (file, Int(lseek(file, 0, SEEK_END)))
    }

    /// Continues in the file that has the path now, or in a new one.
    func reopen() {
        loop.post(
            Block { [self] in
                write()
                do throws(RaftError) { try openAgain() } catch { logger.warning("\(error.message)") }
            })
    }

    /// Writes what is waiting, closes the file and ends the thread. Nothing may be added afterwards.
    func close() async {
        await withCheckedContinuation { continuation in
            loop.post(
                Block { [self] in
                    write()
                    Glibc.close(output.file)
                    loop.stop()
                    continuation.resume()
                })
        }
    }
}
