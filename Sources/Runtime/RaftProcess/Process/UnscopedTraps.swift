internal import Raft
internal import Synchronization

/// Tells the next start of each node in this process of a trap outside all scopes, as in a callback or a detached task.
///
/// The signal handler can take no lock, so the marks are in a fixed number of atomic slots. To any further node, such a trap
/// looks like a kill.
struct UnscopedTraps {
    private final class Slot: Sendable {
        let marks = Atomic<Unmanaged<ScopeMarks>?>(nil)
    }

    static let shared = UnscopedTraps()

    private let slots = (0..<64).map { _ in Slot() }

    /// - Returns: what removes the marks again. Call it once.
    func add(_ marks: ScopeMarks) -> @Sendable () -> Void {
        let reference = Unmanaged.passRetained(marks)
        for slot in slots {
            guard slot.marks.compareExchange(expected: nil, desired: reference, ordering: .releasing).exchanged else {
                continue
            }
            return { slot.marks.exchange(nil, ordering: .acquiring)?.release() }
        }
        reference.release()
        return {}
    }

    /// Async-signal-safe. It uses no iterator, which allocates in a debug build.
    func mark() {
        var position = 0
        while position < slots.count {
            slots[position].marks.load(ordering: .acquiring)?.takeUnretainedValue().markUnscopedTrap()
            position += 1
        }
    }
}
