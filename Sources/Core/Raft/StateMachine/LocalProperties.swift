/// The properties of a state machine that are no part of the replicated state, such as a listener or a setting. The node
/// puts them back after each restore of a snapshot; see ``StateMachine/localProperties()``.
public struct LocalProperties<Machine> {
    /// Lines for the log, about properties that a restore loses.
    package var warnings: [String] = []
    /// Whether the library has chosen them, which does not say that the program means them to be local.
    var isInferred = false
    package let restore: (inout Machine) -> Void

    /// - Parameter restore: Sets the properties of a state machine that has just been restored.
    public init(_ restore: @escaping (inout Machine) -> Void = { _ in }) { self.restore = restore }
}
