/// Keeps the last state of an application that a repair has replaced, for an operator to examine.
public protocol ReplacedStateStore: Sendable {
    /// Where an operator finds the state. The node only logs it.
    var replacedStatePath: String { get }

    /// Begins a snapshot that the node never uses. Its commit overwrites the previous one. It never runs beside a build.
    func beginReplacedState() throws -> any SnapshotWriter
}
