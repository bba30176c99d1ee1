/// A function that is set on one thread and called on others.
///
/// ``Locked`` must not hold a function directly: Swift wraps it in two more thunks with each access, so calls get slower
/// until the stack overflows.
package final class LockedFunction<Argument>: Sendable {
    private struct Box {
        var body: (@Sendable (Argument) -> Void)?
    }
    private let box = Locked(Box())

    package init() {}

    package func set(_ body: (@Sendable (Argument) -> Void)?) { box.withLock { $0.body = body } }

    /// - Returns: false if no function is set.
    @discardableResult
    package func callAsFunction(_ argument: Argument) -> Bool { box.withLock { $0 }.body?(argument) != nil }
}
