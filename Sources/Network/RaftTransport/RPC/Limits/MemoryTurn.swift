internal import Synchronization

/// The permission to allocate one message after a wait. No other waiting work resumes until it has ended.
package final class MemoryTurn: Sendable {
    private let pool: MemoryPool
    private let hasEnded = Atomic<Bool>(false)

    init(_ pool: MemoryPool) { self.pool = pool }

    deinit { end() }

    /// Call it once the message is counted. Only the first call has an effect.
    package func end() {
        if !hasEnded.exchange(true, ordering: .relaxed) { pool.endTurn() }
    }
}
