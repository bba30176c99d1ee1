internal import RaftPlatform

/// A value that a `pthread_mutex` protects.
///
/// Not `Synchronization.Mutex`, because ThreadSanitizer does not recognize it on Linux and reports false races. The
/// cost is the same (5 ns uncontended).
@usableFromInline
package final class Locked<Value>: @unchecked Sendable {
    // @unchecked: `value` is used only while `mutex` is locked.
    /// In the object itself, which saves a cache miss. It must be the first property: Swift promises a stable address only
    /// for the object.
    private var storage = pthread_mutex_t()
    private var mutex: UnsafeMutablePointer<pthread_mutex_t> {
        _getUnsafePointerToStoredProperties(self).assumingMemoryBound(to: pthread_mutex_t.self)
    }
    // Unchecked: the mutex excludes overlapping access, and a thread that locks it twice deadlocks.
    @usableFromInline @exclusivity(unchecked) var value: Value

    /// - Parameter value: The initial value.
    package init(_ value: sending Value) {
        self.value = value
        if !isCompilerTested {
            // Locks exist before any node can refuse to start.
            let assumed = mutex
            precondition(
                withUnsafeMutablePointer(to: &storage) { $0 == assumed }, CompilerCheck.text("the layout of objects"))
        }
        raft_mutex_init(mutex)
    }

    deinit { pthread_mutex_destroy(mutex) }

    @usableFromInline
    func lock() { pthread_mutex_lock(mutex) }

    @usableFromInline
    func unlock() {
        pthread_mutex_unlock(mutex)
        extendLifetime(self)
    }

    /// Runs `body` with exclusive access to the value. Do not nest calls: the lock is not recursive.
    ///
    /// Inlined into every module, because otherwise each call would look up the types of the value and the result.
    @inlinable @inline(__always)
    package func withLock<Result: ~Copyable, Failure: Error>(
        _ body: (inout Value) throws(Failure) -> Result
    ) throws(Failure) -> Result {
        lock()
        defer { unlock() }
        return try body(&value)
    }
}
