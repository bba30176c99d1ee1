/// When a node builds a snapshot on its own: as soon as one of these limits is reached. Without any limit, it builds
/// snapshots only on request.
///
/// The default policy also waits ten times as long as the last snapshot took, unless the log grows by another 256 MiB. So
/// a state that is slow to encode does not take the processor from the writes. Any other policy is followed as it is.
public struct SnapshotPolicy: Sendable, Hashable {
    /// The number of entries applied since the last snapshot.
    public var entryCount: Int?
    /// The size in bytes of the entries applied since the last snapshot. It must also be at least the size of the last
    /// snapshot, so that writing snapshots never costs more than writing the log, whatever the size of the state.
    ///
    /// The effective limit is higher by a random amount, up to half. All members' logs grow at the same rate, and they
    /// would otherwise all write their snapshots at the same time.
    public var logBytes: Int?
    /// The time since the last snapshot, if any entry was applied since then.
    public var interval: Duration?

    public init(entryCount: Int? = nil, logBytes: Int? = 64 << 20, interval: Duration? = nil) {
        self.entryCount = entryCount
        self.logBytes = logBytes
        self.interval = interval
    }

    /// Builds snapshots only on request.
    public static let manual = SnapshotPolicy(entryCount: nil, logBytes: nil, interval: nil)

    /// Whether a snapshot should be built now.
    ///
    /// - Parameters:
    ///   - entries: The number of entries applied since the last snapshot, or since the beginning of the log.
    ///   - bytes: The size of these entries, in bytes.
    ///   - stateBytes: The size of the last snapshot in bytes, or 0 if there is none.
    ///   - age: The time since the last snapshot, or since the start.
    ///   - chance: A random number that differs between nodes and changes after each snapshot.
    ///   - buildTime: How long this node's last snapshot took.
    func isDue(entries: Int, bytes: Int, stateBytes: UInt64, age: Duration, chance: UInt64, buildTime: Duration = .zero)
        -> Bool
    {
        guard entries > 0 else { return false }
        if let entryCount, entries >= entryCount { return true }
        if let logBytes {
            let least = min(max(logBytes, Int(clamping: stateBytes)), .max / 2)
            let grace = age < buildTime * 10 && self == SnapshotPolicy() ? 256 << 20 : 0
            if bytes >= least, bytes - least >= least / 512 * Int(chance % 256) + grace { return true }
        }
        if let interval, age >= interval { return true }
        return false
    }
}
