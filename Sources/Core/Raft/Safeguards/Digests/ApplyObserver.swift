/// Sees a state machine after each single entry. For tests of programs.
package protocol ApplyObserver: AnyObject, Sendable {
    /// The state machine was opened, or restored from a snapshot that ends at `index`.
    func began(_ machine: some StateMachine, at index: LogIndex, _ settings: Configuration)
    /// - Parameter output: Nil if the entry is no command.
    func applied<Machine: StateMachine>(
        _ entry: CommandBatch<Machine.Command>, to machine: Machine, output: Machine.Output?, _ settings: Configuration)
}
