internal import Synchronization

/// Tells RaftCodable how to write Foundation's `Data`: as bytes from ``ClusterVersion/bytes`` on, and before that as the
/// list of numbers that earlier releases read.
///
/// The protocols for encoding have no parameter for it, so the node sets it around each call.
package final class DataForm: Sendable {
    /// Says whether bytes may be written. A class, because optimized code of Swift 6.3 crashes on a task-local function.
    package final class Permission: Sendable {
        package static let always = Permission { true }

        private let isGiven: @Sendable () -> Bool
        fileprivate init(_ isGiven: @escaping @Sendable () -> Bool) { self.isGiven = isGiven }
        package func callAsFunction() -> Bool { isGiven() }
    }

    /// Nil outside of a node, where they may not.
    @TaskLocal package static var allowsBytes: Permission?

    private let hasMetData = Atomic(false)

    /// Whether this node has met `Data`. Until then nothing needs the version, so an earlier release can still be started.
    var isNeeded: Bool { hasMetData.load(ordering: .relaxed) }

    /// Runs code that encodes or decodes.
    ///
    /// - Parameter version: Returns the version that every reader has. Called only for `Data`.
    func using<Value>(
        _ version: @escaping @Sendable () -> ClusterVersion, _ body: () throws -> Value
    ) rethrows -> Value {
        let allowsBytes = Permission { [self] in
            hasMetData.store(true, ordering: .relaxed)
            return version() >= .bytes
        }
        return try Self.$allowsBytes.withValue(allowsBytes, operation: body)
    }
}
