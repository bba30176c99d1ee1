/// Gives the coding of a large value time in proportion to its size, before it counts as a hang.
///
/// Otherwise a client could have a correct call held, or end a busy host, with a long list in JSON. The time grows by a
/// second for each 8 KiB of JSON.
final class CodingAllowance: BatchProgress {
    /// Enough for a debug build on a busy machine.
    private static let bytesPerLook = 4 << 10

    private let remainingLooks: Locked<Int>

    /// Nil for a small value.
    init?(byteCount: Int) {
        guard byteCount >= Self.bytesPerLook else { return nil }
        remainingLooks = Locked(byteCount / Self.bytesPerLook)
    }

    /// `HangWatch` reads it once in each look, and takes a change for progress.
    var position: Int {
        remainingLooks.withLock { count in
            defer { count = max(count - 1, 0) }
            return count
        }
    }
}
