/// The results of the applied slices of a run, whose callers are answered together. Waking them after each slice would cost
/// small commands more than applying them. See ``OutputPace``.
///
/// This is a class because each call of a generic struct would look up its type at run time.
final class DelayedAnswers<Output> {
    struct Slice {
        let calls: [(index: LogIndex, call: PendingCall)]
        let entries: [EntryBatch]
        /// Nil if the slice has no entries of sessions.
        let run: SessionRun?
        let outputs: [Output]
    }

    private(set) var slices: [Slice] = []
    private var outputCount = 0
    private var byteCount = 0

    func append(_ slice: Slice) {
        slices.append(slice)
        let count = slice.outputs.count
        let unmeasuredCount = count - (slice.run?.applying.count ?? 0)
        outputCount += count
        byteCount += (slice.run?.replyBytes ?? 0) + unmeasuredCount * OutputPace.assumedBytes
    }

    /// Whether the callers must be answered before another slice is applied.
    func isFull(maximumCount: Int) -> Bool { outputCount >= maximumCount || byteCount >= OutputPace.runBytes }
}
