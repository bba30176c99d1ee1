internal import RaftPlatform

/// Collects the answers that one thread produces in a row, and wakes each receiving thread only once at the end.
///
/// Otherwise the first of a hundred answers would wake the thread that sends them. The two threads would then compete
/// for a lock, and the answers would leave in several writes, which the receiver reads one by one. With 64 clients that
/// took a quarter of the throughput of puts.
///
/// Only answers are collected, and later work for the same thread. Other code may run between the first and the last
/// answer, and it may wait for anything else. A large answer is sent immediately, with all earlier ones.
package enum WakeupBatch {
    package typealias Work = @Sendable () -> Void

    private final class WakeUps {
        var isOpen = false
        /// Whether only this library's own code still runs in this batch, so that all further work can join it.
        var isClosing = false
        /// The work for each thread.
        var list: [(thread: AnyObject, wake: (@escaping Work) -> Void, work: [Work])] = []

        func add(_ thread: AnyObject, _ wake: @escaping (@escaping Work) -> Void, _ work: @escaping Work) {
            if let place = list.firstIndex(where: { $0.thread === thread }) {
                list[place].work.append(work)
            } else {
                list.append((thread, wake, [work]))
            }
        }

        func wakeAll() {
            for (_, wake, work) in list {
                if work.count == 1 { wake(work[0]) } else { wake { for part in work { part() } } }
            }
            list.removeAll(keepingCapacity: true)
        }
    }

    /// Holds the batch of each thread that has used one.
    private static let key: pthread_key_t = {
        var key = pthread_key_t()
        // The pointer is optional in Glibc, but not in Darwin.
        let failure = pthread_key_create(&key) {
            Unmanaged<WakeUps>.fromOpaque(($0 as UnsafeMutableRawPointer?)!).release()
        }
        precondition(failure == 0, "no thread-local storage is left: error \(failure)")
        return key
    }()

    private static var current: WakeUps? {
        pthread_getspecific(key).map { Unmanaged<WakeUps>.fromOpaque($0).takeUnretainedValue() }
    }

    /// Begins a batch: answers wait for ``end(_:)``.
    package static func begin() {
        if let current {
            current.isOpen = true
            return
        }
        let made = WakeUps()
        made.isOpen = true
        pthread_setspecific(key, Unmanaged.passRetained(made).toOpaque())
    }

    /// Ends the batch and wakes each thread that has work, once.
    ///
    /// - Parameter last: Adds final work to the batch.
    package static func end(_ last: () -> Void = {}) {
        guard let current, current.isOpen else { return last() }
        current.isClosing = true
        last()
        current.isClosing = false
        current.isOpen = false
        current.wakeAll()
    }

    /// Delivers the collected work immediately. The batch continues.
    package static func flush() {
        guard let current, current.isOpen else { return }
        current.wakeAll()
    }

    /// The batch of the calling thread. Async-signal-safe after its first use.
    package static var ofThisThread: UnsafeMutableRawPointer? { pthread_getspecific(key) }

    /// Delivers the collected work of a thread that will never run again.
    package static func flush(abandoned batch: UnsafeMutableRawPointer?) {
        if let batch { Unmanaged<WakeUps>.fromOpaque(batch).takeUnretainedValue().wakeAll() }
    }

    /// Passes work to a thread: at the end of the current batch, or immediately if there is none.
    ///
    /// - Parameters:
    ///   - thread: Identifies the receiving thread.
    ///   - isAnswer: Whether the work is an answer. Nothing that runs during a batch can wait for an answer.
    ///   - wake: Passes work to the thread.
    package static func give(
        _ thread: AnyObject, isAnswer: Bool, by wake: @escaping (@escaping Work) -> Void, _ work: @escaping Work
    ) {
        guard let current, current.isClosing || current.isOpen && isAnswer else { return wake(work) }
        current.add(thread, wake, work)
    }
}
