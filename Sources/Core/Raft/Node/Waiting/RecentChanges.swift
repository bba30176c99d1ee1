internal import Synchronization

/// The topics that have changed recently, so that only their waiters are asked again. It is no part of the replicated state.
///
/// Copies of a state share it, and each reader has its own ``Cursor``. It begins to record when it is read, and stops when
/// it has not been read for ``capacity`` changes. So it costs nothing while nobody waits.
///
/// Invariant: a reader hears of every change after its cursor, or that anything may have changed.
package final class RecentChanges: Sendable {
    struct Cursor {
        fileprivate let source: RecentChanges
        /// The number of the next change.
        fileprivate let next: Int
    }

    private struct State {
        /// The changes since the last read by anybody.
        var topics: [Topic] = []
        /// The number of the first of them.
        var first = 0
    }

    static let capacity = 1 << 14

    private let isRecording = Atomic(false)
    private let state = Locked(State())

    package init() {}

    @inline(__always)
    package func note(_ topic: @autoclosure () -> Topic) {
        if isRecording.load(ordering: .relaxed) { record(topic()) }
    }

    @inline(never)
    private func record(_ topic: Topic) {
        let count = state.withLock { state in
            state.topics.append(topic)
            return state.topics.count
        }
        if count > Self.capacity { noteChangeOfAll() }
    }

    /// Makes every cursor useless.
    package func noteChangeOfAll() {
        state.withLock { state in
            state = State(first: state.first + state.topics.count + 1)
            isRecording.store(false, ordering: .relaxed)
        }
    }

    /// Returns the changes after the cursor, and moves it; nil if anything may have changed.
    func read(after cursor: inout Cursor?) -> [Topic]? {
        let read = state.withLock { state in
            isRecording.store(true, ordering: .relaxed)
            let end = state.first + state.topics.count
            return exchange(&state, with: State(first: end))
        }
        let isComplete = cursor?.source === self && cursor?.next == read.first
        cursor = Cursor(source: self, next: read.first + read.topics.count)
        return isComplete ? read.topics : nil
    }
}
