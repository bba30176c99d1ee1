package import Raft
internal import RaftKeyValue
package import RaftStorage
internal import RaftTransport

/// Recovers the data directory of a key-value node, or creates one from a saved snapshot.
package enum KeyValueRecovery {
    /// Applies a recovery. The state is rebuilt in a temporary directory inside the new one.
    ///
    /// `path` becomes the data directory, and must not exist or be empty. `progress` is called from time to time.
    /// - Throws: the errors of `OfflineRecovery.apply(into:settings:machine:progress:)`.
    package static func apply(
        _ recovery: OfflineRecovery, into path: String,
        progress: @escaping @Sendable (OfflineRecovery.Progress) -> Void = { _ in }
    ) throws(RaftError) {
        var settings = Configuration(id: recovery.plan.survivor.node, cluster: recovery.plan.survivor.cluster)
        settings.maximumCommandBytes = ServerConfiguration.maximumCommandBytes
        let plan = recovery.plan
        var takeover = StateTakeover(
            start: plan.id.index.rawValue, last: plan.survivor.last.index.rawValue,
            committedThrough: plan.survivor.snapshot?.index.rawValue ?? 0)
        takeover.floor = recovery.succession?.revisionFloor ?? 0
        takeover.microseconds = UInt64(clamping: WallClock.nanoseconds / 1000)
        let configuration = try plan.configuration.recording(
            GenerationStart(index: plan.id.index, isRestore: false),
            applicationVersion: KeyValueCommand.versionOfRequests)
        try withState(in: path) { state throws(RaftError) in
            try recovery.apply(
                into: path, as: configuration, settings: settings, machine: { try machine(in: state, takeover) },
                progress: progress)
        }
    }

    /// Creates the data directory of a member that begins with a saved snapshot. The node itself builds the key-value
    /// state when it starts.
    ///
    /// `path` becomes the data directory, and must not exist or be empty. `progress` is called from time to time.
    /// - Throws: the errors of `OfflineRestore.apply(into:machine:progress:)`.
    package static func apply(
        _ restore: OfflineRestore, into path: String,
        progress: @escaping @Sendable (OfflineRestore.Progress) -> Void = { _ in }
    ) throws(RaftError) {
        let last = restore.plan.source.last.index.rawValue
        var takeover = StateTakeover(start: restore.plan.id.index.rawValue, last: last, committedThrough: last)
        takeover.floor = restore.succession.revisionFloor
        let configuration = try restore.plan.configuration.recording(
            GenerationStart(index: restore.plan.id.index, isRestore: true),
            applicationVersion: KeyValueCommand.versionOfRequests)
        try withState(in: path) { state throws(RaftError) in
            try restore.apply(
                into: path, as: configuration, rewriting: true, machine: { try machine(in: state, takeover) },
                progress: progress)
        }
    }

    /// Runs `body` with a path for a temporary key-value state inside the new directory, and removes that state
    /// afterwards.
    private static func withState(in path: String, _ body: (String) throws(RaftError) -> Void) throws(RaftError) {
        let state = path + "/replay.tmp"
        do throws(RaftError) { try body(state) } catch {
            // With `.wrongDirectory`, the directory belongs to something else, and this call has created nothing in it.
            if error.code != .wrongDirectory { try? KeyValueMachine.erase(directory: state) }
            throw error
        }
        // The work is complete, so a failure to remove the temporary state does not matter: it only takes space.
        try? KeyValueMachine.erase(directory: state)
    }

    private static func machine(in directory: String, _ takeover: StateTakeover) throws -> KeyValueMachine {
        // An interrupted recovery may have left a state from other data.
        try KeyValueMachine.erase(directory: directory)
        let machine = try KeyValueMachine(directory: directory)
        machine.takeover = takeover
        return machine
    }
}
