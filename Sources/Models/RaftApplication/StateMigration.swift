/// A change of a stored state, which every replica makes at the entry that raises the cluster to a version.
///
/// ```swift
/// static let migrations = [StateMigration<Self>(to: 2) { $0.bonus = 20 }]
/// ```
///
/// Replays and new replicas run it again, so it must be deterministic, and must stay in the program unchanged.
public struct StateMigration<State>: Sendable {
    let version: UInt32
    let change: @Sendable (inout State) -> Void

    /// - Parameters:
    ///   - version: above 0, and that of the first release with this migration.
    ///   - change: converts the state.
    public init(to version: UInt32, _ change: @escaping @Sendable (inout State) -> Void) {
        self.version = version
        self.change = change
    }
}

extension Array {
    /// Runs the migrations after one version and through another, in the order of their versions.
    func run<State>(on state: inout State, after old: UInt32, through new: UInt32)
    where Element == StateMigration<State> {
        for migration in filter({ old < $0.version && $0.version <= new }).sorted(by: { $0.version < $1.version }) {
            migration.change(&state)
        }
    }
}
