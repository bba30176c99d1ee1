internal import Raft

extension ReplicatedApplication {
    /// Runs the migrations up to the program's version, and returns what is wrong with the result. They may change the objects
    /// of this state, so it must not be used afterwards.
    func faultOfMigrations(after version: UInt32, _ settings: Configuration) -> String? {
        func migrated() -> Self {
            var copy = self
            Self.migrations.run(on: &copy, after: version, through: settings.applicationVersion)
            return copy
        }
        let couldBeSaved = snapshotFault == nil
        let result = migrated()
        if couldBeSaved, let fault = result.snapshotFault { return "its result cannot be saved: \(fault)" }
        guard settings.comparesCodableStates, let first = CodedState.of(result), !first.holdsObjects,
            let second = CodedState.of(migrated()),
            (try? CodedDigest(of: first.value).value) != (try? CodedDigest(of: second.value).value)
        else { return nil }
        return "it is not deterministic; two runs differ \(first.difference(from: second) ?? "in the state")"
    }
}
