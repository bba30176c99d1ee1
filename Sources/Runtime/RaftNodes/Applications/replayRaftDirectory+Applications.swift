extension RaftReplay where Machine: Application {
    /// The effects that this program would run as leader.
    public var pendingEffects: [(effect: Machine.Effect, id: EffectID)] {
        effects as? [(effect: Machine.Effect, id: EffectID)] ?? []
    }
}

/// Tries an `Application` on a copy of a node's data directory, as for a state machine.
///
/// No effect runs, and only the timers fire that have fired before.
@discardableResult
public func replayRaftDirectory<Machine: Application>(
    _ directory: String, group: String? = nil, configure: (inout Configuration) -> Void = { _ in },
    machine: () -> sending Machine
) throws -> RaftReplay<Machine> {
    let hosted = try withoutActuallyEscaping(machine) { machine in
        try replayDirectory(directory, as: ApplicationNode<Machine>.self, group: group, configure: configure) {
            HostedApplication(machine())
        }
    }
    return RaftReplay(
        state: hosted.state.application, entryCount: hosted.entryCount, comparedEntry: hosted.comparedEntry,
        warnings: hosted.warnings, effects: hosted.state.unfinishedEffects)
}
