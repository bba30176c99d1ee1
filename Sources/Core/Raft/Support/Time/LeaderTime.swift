/// A moment on the wall clock of a leader, to the nanosecond. Arithmetic stops at the years 1677 and 2262.
public struct LeaderTime: InstantProtocol, Codable, CustomStringConvertible {
    package var nanoseconds: Int64

    package init(nanoseconds: Int64) { self.nanoseconds = nanoseconds }

    /// - Parameter sinceEpoch: the time since 1970-01-01 UTC.
    public init(sinceEpoch: Swift.Duration) { self = LeaderTime(nanoseconds: 0).advanced(by: sinceEpoch) }

    /// The time since 1970-01-01 UTC.
    public var sinceEpoch: Swift.Duration { .nanoseconds(nanoseconds) }

    /// Returns a later moment, or an earlier one for a negative duration.
    public func advanced(by duration: Swift.Duration) -> LeaderTime {
        LeaderTime(nanoseconds: Int64(clamping: Int128(nanoseconds) + duration.attoseconds / 1_000_000_000))
    }

    /// Returns the time from this moment to another.
    public func duration(to other: LeaderTime) -> Swift.Duration { other.sinceEpoch - sinceEpoch }

    /// Returns the moment that is `duration` later.
    public static func + (time: LeaderTime, duration: Swift.Duration) -> LeaderTime { time.advanced(by: duration) }

    /// Returns the moment that is `duration` earlier.
    public static func - (time: LeaderTime, duration: Swift.Duration) -> LeaderTime {
        LeaderTime(nanoseconds: Int64(clamping: Int128(time.nanoseconds) - duration.attoseconds / 1_000_000_000))
    }

    /// Makes a moment later.
    public static func += (time: inout LeaderTime, duration: Swift.Duration) { time = time + duration }

    /// Makes a moment earlier.
    public static func -= (time: inout LeaderTime, duration: Swift.Duration) { time = time - duration }

    /// Returns the time between two moments.
    public static func - (a: LeaderTime, b: LeaderTime) -> Swift.Duration { b.duration(to: a) }

    /// Whether the first moment is the earlier one.
    public static func < (a: LeaderTime, b: LeaderTime) -> Bool { a.nanoseconds < b.nanoseconds }

    public var description: String { "\(sinceEpoch) after 1970" }
}
