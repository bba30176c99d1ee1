internal import RaftPlatform

/// The system's wall clock. Only the edges of a process read it; rules and simulations are given their time.
package enum WallClock {
    /// The nanoseconds since 1970.
    package static var nanoseconds: Int64 {
        var time = timespec()
        clock_gettime(CLOCK_REALTIME, &time)
        return Int64(clamping: Int128(time.tv_sec) * 1_000_000_000 + Int128(time.tv_nsec))
    }

    package static func sinceEpoch() -> Duration { .nanoseconds(nanoseconds) }
}
