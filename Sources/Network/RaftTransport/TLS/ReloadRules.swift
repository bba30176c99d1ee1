/// Decides when to reload files that change one after another: once per change, after they have stopped changing.
struct ReloadRules {
    /// The state of the files when they were last read.
    private var read: [FileStamp?]
    /// The state of the files at the last check.
    private var seen: [FileStamp?]
    private var failedLooks: Int?
    /// After this many checks, invalid files are read again even if they have not changed: a certificate may have
    /// become valid in the meantime.
    static let looksUntilRetry = 120
    private var unsettledLooks = 0
    /// A file that keeps changing delays the others by at most this many checks.
    static let maximumUnsettledLooks = 10

    init(read: [FileStamp?]) {
        self.read = read
        seen = read
    }

    /// - Returns: whether to read the files now.
    mutating func check(_ now: [FileStamp?]) -> Bool {
        defer { seen = now }
        if now != read {
            // A certificate may be replaced before its key: wait until nothing has changed for a whole interval.
            unsettledLooks += 1
            guard now == seen || unsettledLooks >= Self.maximumUnsettledLooks else { return false }
            unsettledLooks = 0
            read = now
            failedLooks = nil
            return true
        }
        guard let failed = failedLooks else { return false }
        failedLooks = failed + 1
        return failed + 1 >= Self.looksUntilRetry
    }

    /// Records that the files were read in the given state, and whether they were valid.
    mutating func finished(_ stamps: [FileStamp?], isGood: Bool) {
        read = stamps
        unsettledLooks = 0
        failedLooks = isGood ? nil : 0
    }
}
