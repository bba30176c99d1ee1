/// A snapshot store that also keeps the last state that a repair has replaced, for an operator to examine.
package protocol ReplacedStateStore: Sendable {
    var replacedStatePath: String { get }

    /// Begins a snapshot that the node never uses. Its commit overwrites the previous one. It must not run beside a build.
    func beginReplacedState() throws -> any SnapshotWriter
}
