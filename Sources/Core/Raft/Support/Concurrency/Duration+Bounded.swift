extension Duration {
    /// The duration, limited to the range from zero to a hundred years.
    ///
    /// Programs pass huge durations to mean "forever". Adding one to a clock's time, or converting it to 64 bits of
    /// nanoseconds, would trap. So a program's timeout or interval is bounded before any arithmetic.
    package var bounded: Duration { min(max(self, .zero), .seconds(100 * 365 * 86_400)) }

    /// The whole seconds, for lifetimes that may exceed ``bounded``. Unlike `components`, this never traps.
    package var clampedSeconds: Int64 { Int64(clamping: attoseconds / 1_000_000_000_000_000_000) }
}
