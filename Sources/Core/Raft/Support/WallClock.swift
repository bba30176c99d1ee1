internal import RaftPlatform

/// The system's wall clock. Only the edges of a process read it; rules and simulations are given their time.
package enum WallClock {
    /// The nanoseconds since 1970.
    package static var nanoseconds: Int64 { raft_wall_clock() }

    package static func sinceEpoch() -> Duration { .nanoseconds(nanoseconds) }
}
