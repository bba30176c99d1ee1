/// Decides at which entries a state machine gets ``StateMachine/applyMembers(_:at:)``.
///
/// The answer depends only on the entry: it is a configuration, and it records a version of the program that has the
/// method. Members with an earlier program accept no such entry. So every replica makes the same calls, whether it began
/// with the whole log, a snapshot or files of its own.
///
/// An entry is not compared with the configuration before it, because a state in files may continue from an entry whose
/// configuration was purged.
struct AppliedMembers: Sendable {
    private let firstVersion: UInt32

    /// Nil if the state machine has not opted in.
    init?<Machine: StateMachine>(of _: Machine.Type) {
        guard let version = Machine.appliesMembersFromVersion else { return nil }
        firstVersion = version
    }

    /// - Throws: If the cluster could never reach the first version.
    func validate(applicationVersion: UInt32) throws(RaftError) {
        guard applicationVersion < firstVersion else { return }
        throw RaftError(
            .invalidConfiguration,
            "appliesMembersFromVersion is \(firstVersion), above the applicationVersion \(applicationVersion); raise applicationVersion"
        )
    }

    func includes(_ configuration: ClusterConfiguration) -> Bool {
        configuration.policy.applicationVersion >= firstVersion
    }

    /// Where a run of these entries must end, at `limit` or earlier, so that each configuration is a run of its own.
    func runEnd(in entries: [EntryBatch], notBeyond limit: LogIndex) -> LogIndex {
        for batch in entries {
            guard let index = batch.prefix(through: limit)?.configurations.first?.id.index else { continue }
            return index == entries[0].firstIndex ? index : index.previous
        }
        return limit
    }

    /// The members that the state machine must get for a run that ends at ``runEnd(in:notBeyond:)``; nil if none.
    func members(in run: [EntryBatch]) -> ClusterConfiguration? {
        guard let entry = run.first?[0], entry.kind == .configuration else { return nil }
        // Configurations that cannot be decoded were rejected when they arrived.
        guard let members = try? ClusterConfiguration(decoding: entry.payload) else { return nil }
        return includes(members) ? members : nil
    }
}

extension StateMachine {
    /// Applies a run that consists of one configuration.
    ///
    /// A program's own state machine does not get the batch as well. With files of its own it would store the entry in two
    /// steps, and a crash between them would lose or repeat the call.
    mutating func applyMembers(_ members: ClusterConfiguration, of run: CommandBatch<Command>) throws {
        // An application learns the versions from its batches, and must migrate its state first.
        if Self.machineHooks != nil {
            var outputs: [Output] = []
            try apply(run, into: &outputs)
        }
        run.notePart { .applyingMembers }
        defer { run.notePart(nil) }
        try applyMembers(members, at: run.through)
    }
}
