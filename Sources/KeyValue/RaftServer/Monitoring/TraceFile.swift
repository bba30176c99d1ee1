internal import Logging
internal import Raft
internal import RaftClient
internal import RaftPlatform

/// A file with the spans of traced calls, written on a thread of its own.
///
/// It grows up to a limit. Then it is renamed to `….1`, which replaces the previous one, and begins anew. A failure costs
/// spans, and nothing else.
final class TraceFile: Sendable {
    private struct State {
        var waiting: [RecordedSpan] = []
        var isScheduled = false
    }

    /// Further spans are dropped while the disk is slow.
    private static let maximumWaiting = 4096
    private let maximumBytes: Int
    private let lines: TraceLines
    private let loop: ThreadLoop
    private let file: LineFile
    private let state = Locked(State())

    /// - Throws: ``RaftError/Code/invalidConfiguration`` if the file cannot be written.
    init(
        _ path: String, cluster: String, node: NodeID, maximumBytes: Int = 64 << 20, logger: Logger
    ) throws(RaftError) {
        file = try LineFile(path, of: "traces", logger: logger)
        self.maximumBytes = maximumBytes
        lines = TraceLines(cluster: cluster, node: node)
        loop = ThreadLoop(name: "raft-traces", isBackground: true)
    }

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
        if file.byteCount > 0, file.byteCount + bytes.count > maximumBytes { file.rotate() }
        file.write(bytes)
    }

    /// Continues in the file that has the path now, or in a new one.
    func reopen() {
        loop.post(
            Block { [self] in
                write()
                file.reopen()
            })
    }

    /// Writes what is waiting, closes the file and ends the thread. Nothing may be added afterwards.
    func close() async {
        await withCheckedContinuation { continuation in
            loop.post(
                Block { [self] in
                    write()
                    file.close()
                    loop.stop()
                    continuation.resume()
                })
        }
    }
}
