internal import Synchronization

/// Tells RaftCodable what every member can read.
///
/// Foundation's `Data` is written as bytes from ``ClusterVersion/bytes`` on, and before that as the list of numbers that
/// earlier releases read. A value that earlier releases cannot decode is refused before ``ClusterVersion/allCodableTypes``.
///
/// The protocols for encoding have no parameter for it, so the node sets it around each call.
package final class DataForm: Sendable {
    /// Says which forms may be written. A class, because optimized code of Swift 6.3 crashes on a task-local function.
    package final class Permission: Sendable {
        package static let always = Permission { _ in true }

        private let isGiven: @Sendable (ClusterVersion) -> Bool
        fileprivate init(_ isGiven: @escaping @Sendable (ClusterVersion) -> Bool) { self.isGiven = isGiven }
        package func callAsFunction() -> Bool { isGiven(.bytes) }
        fileprivate var coversAllTypes: Bool { isGiven(.allCodableTypes) }
    }

    /// Nil outside of a node, where they may not.
    @TaskLocal package static var allowsBytes: Permission?

    /// False while a node tries out a command or a snapshot that 0.5.0 may have to read. What is stored is always decoded.
    package static var allowsAllTypes: Bool { allowsBytes?.coversAllTypes ?? true }

    private let wasAsked = Atomic(false)
    private let needsAllTypes = Atomic(false)

    /// Whether this node has met such a value. Until then nothing needs a version, so an earlier release can still be started.
    var isNeeded: Bool { wasAsked.load(ordering: .relaxed) }

    /// The version above ``ClusterVersion/bytes`` that a value has needed; nil if none has.
    var wantedVersion: ClusterVersion? { needsAllTypes.load(ordering: .relaxed) ? .allCodableTypes : nil }

    /// Runs code that encodes or decodes.
    ///
    /// - Parameter version: Returns the version that every reader has. Called only for a value that depends on it.
    func using<Value>(
        _ version: @escaping @Sendable () -> ClusterVersion, _ body: () throws -> Value
    ) rethrows -> Value {
        try Self.$allowsBytes.withValue(permission(version), operation: body)
    }

    /// The value for ``allowsBytes``.
    func permission(_ version: @escaping @Sendable () -> ClusterVersion) -> Permission {
        Permission { [self] needed in
            wasAsked.store(true, ordering: .relaxed)
            if needed == .allCodableTypes { needsAllTypes.store(true, ordering: .relaxed) }
            return version() >= needed
        }
    }
}

extension ClusterVersion {
    /// Integers of 128 bits, and fields that a type writes although one of its decoders has no key for them.
    package static let allCodableTypes = idempotencyKeys
}
