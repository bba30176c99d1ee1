/// Limits the history as commands are applied, alike on every member.
///
/// The leader compacts twice a second, and a burst of large writes can fill a small disk in less. Its compaction would then
/// wait behind the entries that lack room. So whenever `limit` bytes were added, all that came before them is compacted.
///
/// Invariant: this leaves at least `limit` bytes of history, and at most twice as much and two commands.
struct HistoryWindow: Equatable {
    /// The last revision before the window.
    var start: UInt64 = 0
    /// What commands have added since. Unlike the size of the rows, it does not depend on how they were batched.
    var byteCount = 0

    /// Call this before the command of a revision.
    mutating func advance(to revision: UInt64, limit: Int, compacted: inout UInt64) {
        guard byteCount >= limit else { return }
        compacted = max(compacted, start)
        self = HistoryWindow(start: revision - 1)
    }
}
