/// A lock for something other than a value, such as a file.
package struct CriticalSection: Sendable {
    // Not `Locked(())`: ThreadSanitizer reports false races on an empty value.
    private let lock = Locked(0)

    package init() {}

    /// Runs `body` while no other thread is in this section. Do not nest calls: the lock is not recursive.
    package func withLock<Result, Failure: Error>(_ body: () throws(Failure) -> Result) throws(Failure) -> Result {
        try lock.withLock { _ throws(Failure) in try body() }
    }
}
